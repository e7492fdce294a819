/* tar.h - a tree of znodes as a tar archive in the pax format, which GNU tar, bsdtar and Python unpack alike.
 *
 * Members are named relative to the exported directory, which is called the top: "./", "./a", "./a/b". Properties that
 * only znodes have are stored in extended attributes, which other programs ignore by default:
 *
 *   user.pact.stat    NAME=NUMBER for each field in tar_stat.c that is not 0, separated by blanks
 *   user.pact.policy  a directory's policy, as text
 *   user.pact.acl     the ACL that a ZooKeeper client has set (replica/state/base/acl.h)
 *   user.pact.data    a directory's data, up to TAR_PIECE_BYTES
 *   user.pact.more    the next piece of that data, in another member of the same name
 *
 * A program that cannot set an attribute fails. So the attributes of a symlink, and the data of a directory if it is
 * large, are in records "comment=NAME=VALUE" instead, which all programs ignore.
 *
 * The top also stores the number of members, so that a truncated archive is detected. */
#ifndef PACT_TAR_H
#define PACT_TAR_H

#include <stdio.h>

#include "fs/pactctl/tar/tar_input.h"
#include "replica/state/state.h"

enum { TAR_PIECE_BYTES = 512 * 1024, TAR_STAT_BYTES = 512 };

#define TAR_STAT   "user.pact.stat"
#define TAR_POLICY "user.pact.policy"
#define TAR_ACL    "user.pact.acl"
#define TAR_DATA   "user.pact.data"
#define TAR_MORE   "user.pact.more"

struct tar_xattr {
    char *name;
    struct bytes value;
    bool is_comment; /* The archive stores this property as a comment. */
};
/* Frees a list that owns its names and values. */
void tar_free_xattrs(struct tar_xattr *xattrs, size_t count);

/* One name in an archive. It owns everything that it points to. */
struct tar_znode {
    struct node_stat stat; /* The fields that requests can set. In the top, subtree_nodes is the number of members. */
    bool is_plain;         /* Another program wrote it: it has no user.pact.stat. */
    char *path;            /* Relative to the top, whose path is "". */
    char *link;            /* For a hard link, the path of the file's first name. Otherwise NULL. */
    bool has_links;        /* A hard link points to this name. */
    uint32_t counted;      /* For a directory, how many of its names increase its cversion when they are created. */
    char *place;           /* Its path from the root, which tar_place sets. */
    struct where at;       /* How requests address it, which tar_make sets. */
    uint64_t id;           /* A directory's id if tar_make has had to look it up, or 0. */
    struct bytes data, policy, acl; /* For a symlink, `data` is the target. */
    struct tar_xattr *xattrs;
    size_t xattr_count;
};

/* --- tar_stat.c --- */

void tar_stat_write(const struct node_stat *stat, char text[TAR_STAT_BYTES]);
/* Returns false for an unknown name or an invalid number. */
bool tar_stat_read(const char *text, struct node_stat *stat);

/* --- tar_write.c --- */

struct tar_written {
    uint64_t members, left_out; /* `left_out` counts the skipped ephemerals. */
};
/* Writes a znode with its subtree. On failure, returns false with a message in `text`. */
bool tar_write(const struct node *top, FILE *to, struct tar_written *written, char *text, size_t text_len);
struct tar;
/* Works like tar_write followed by tar_read, except that the top has the path "" even if it is a file. */
bool tar_of_tree(const struct node *top, struct tar *tar, char *text, size_t text_len);

/* --- tar_read.c --- */

struct tar {
    struct tar_znode *list; /* Each directory precedes its content, except that the top can be anywhere or missing. */
    size_t count, capacity;
    struct tar_place *places; /* An index by path. */
    const char *below;        /* The destination that was given to tar_place. */
};
/* Reads a whole archive, which may be compressed or come from another program. On failure, returns false, and `text`
 * says what is wrong and where. Call tar_free even then. */
bool tar_read(struct tar_input *input, struct tar *tar, char *text, size_t text_len);
struct tar_member;
/* Adds a copy of one member. The top may be a file. Fails as tar_read does. */
bool tar_add(struct tar *tar, const struct tar_member *member, char *text, size_t text_len);
void tar_free(struct tar *tar);
/* Returns the znode with this path, or NULL. */
struct tar_znode *tar_find(const struct tar *tar, const char *path, size_t len);
/* For a hard link, returns the name that has the file's content. Otherwise returns `znode`. */
const struct tar_znode *tar_first_name(const struct tar *tar, const struct tar_znode *znode);
const struct tar_xattr *tar_xattr_named(const struct tar_znode *znode, struct bytes name); /* NULL if there is none */
/* A key that may not change an ACL reads its entries as "digest:USER:x", which no password matches. */
bool tar_lacks_digests(const struct tar_znode *znode);

/* --- tar_requests.c --- */

/* The receiver of tar_make's requests. If a callback returns a code other than 0, tar_make stops and returns that
 * code. */
struct tar_maker {
    bool top_is_there, replace; /* The top gets the archive's attributes if it is new, or if `replace` is set. */
    uint64_t top_max_bytes, top_max_nodes; /* The quota that the top already has. */
    /* Takes a request, which points into the archive. `place` is the path that the request is about. `bytes` is the
     * size of its payload, paths included. */
    int (*take)(void *arg, const char *place, const struct request *request, size_t bytes);
    /* Gives the id of a directory, after all requests so far. It is called only where a path from the root would be too
     * long for a request. */
    int (*find)(void *arg, const char *place, struct where at, uint64_t *id);
    void *arg;
};
/* Returns the operation that creates the znode. A directory's mode lets the owner fill the directory. */
struct op_create tar_create_operation(const struct tar_znode *znode, struct where at);
/* Returns the request that gives a znode the mode, owner and times of `stat`. */
struct request tar_attributes_request(struct where at, const struct node_stat *stat);
/* Sets each znode's destination below `below`, which is "" for the root or a path like "/a/b". The archive borrows
 * `below`. */
void tar_place(struct tar *tar, const char *below);
/* Passes `maker` the requests that create the znodes at their destinations, in order. A missing top is created too. */
int tar_make(struct tar *tar, const struct tar_maker *maker);

#endif
