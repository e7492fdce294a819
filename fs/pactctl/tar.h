/* tar.h - a tree of znodes as a tar archive in the pax format, which GNU tar, bsdtar and Python unpack alike.
 *
 * Members are named from the top of what was written: "./", "./a", "./a/b". What no other filesystem has is in extended
 * attributes, which other programs pass over unless they are asked for them:
 *
 *   user.pact.stat    NAME=NUMBER for each of the fields in tar_stat.c that is not 0, with blanks between
 *   user.pact.policy  of a directory, as text
 *   user.pact.acl     a ZooKeeper client's list (replica/state/acl.h)
 *   user.pact.data    of a directory. Beyond TAR_PIECE_BYTES it goes on in further members of that name, each with
 *                     nothing but user.pact.more
 *
 * A program that cannot set an attribute fails. So the attributes of a symlink, and the data of a directory if it is
 * large, are in records "comment=NAME=VALUE" instead, which all programs ignore.
 *
 * The top also says how many members there are, so that an archive of which the end is missing is known by that. */
#ifndef PACT_TAR_H
#define PACT_TAR_H

#include <stdio.h>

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
    bool is_comment; /* In the archive it is a comment. */
};
/* Frees a list that owns its names and values. */
void tar_free_xattrs(struct tar_xattr *xattrs, size_t count);

/* One name in an archive. All it points to is its own. */
struct tar_znode {
    struct node_stat stat;          /* what requests can set; of a top, subtree_nodes is the number of all members */
    bool is_plain;                  /* there was no user.pact.stat: another program wrote it */
    char *path;                     /* from the top, which is "" */
    char *link;                     /* a further name of the file with this path; NULL: it is the first one */
    bool has_links;                 /* A further name has led here. */
    uint32_t counted;               /* of a directory: names in it that move its cversion when they are made */
    char *place;                    /* its path from the root, once tar_place was called */
    struct where at;                /* its place in requests, once tar_make has come to it */
    uint64_t id;                    /* of a directory, once tar_make has had to ask for it; else 0 */
    struct bytes data, policy, acl; /* data: a symlink's target, too */
    struct tar_xattr *xattrs;
    size_t xattr_count;
};

/* --- tar_stat.c --- */

void tar_stat_write(const struct node_stat *stat, char text[TAR_STAT_BYTES]);
bool tar_stat_read(const char *text, struct node_stat *stat); /* false: a name or a number that is none */

/* --- tar_write.c --- */

struct tar_written {
    uint64_t members, left_out; /* left_out: ephemerals */
};
/* Writes a znode with all below it. False: `text` says why. */
bool tar_write(const struct node *top, FILE *to, struct tar_written *written, char *text, size_t text_len);

/* --- tar_input.c --- */

/* Returns whether a file begins as a tar archive does, after decompression. It reads, so it is not for a pipe. */
bool tar_is_archive(const char *path);

/* --- tar_read.c --- */

struct tar {
    struct tar_znode *list; /* a directory before what is in it; only the top can be anywhere, or missing */
    size_t count, capacity;
    struct tar_place *places; /* by path */
    const char *below;        /* as given to tar_place */
};
/* Reads all of an archive, also one that other programs have written or compressed. False: `text` says what is wrong,
 * and where. tar_free in any case. */
bool tar_read(const char *path, struct tar *tar, char *text, size_t text_len);
void tar_free(struct tar *tar);
/* NULL: there is none. */
struct tar_znode *tar_find(const struct tar *tar, const char *path, size_t len);
/* Of a file with several names the one that has its content. */
const struct tar_znode *tar_first_name(const struct tar *tar, const struct tar_znode *znode);

/* --- tar_requests.c --- */

/* Who takes the requests. Each function returns 0, or else none is called again and tar_make returns that code. */
struct tar_maker {
    bool top_is_there, replace; /* the top's own attributes are taken over if it is not there, or to be replaced */
    uint64_t top_max_bytes, top_max_nodes; /* the quota that the top has already */
    /* The request borrows from the archive. `place` is the path that it is about; `bytes` is what it carries, paths
     * included. */
    int (*take)(void *arg, const char *place, const struct request *request, size_t bytes);
    /* Gives the id of a directory, after all requests so far. It is called only where a path from the root would be too
     * long for a request. */
    int (*find)(void *arg, const char *place, struct where at, uint64_t *id);
    void *arg;
};
/* Returns the request that gives a znode the mode, owner and times of `stat`. */
struct request tar_attributes_request(struct where at, const struct node_stat *stat);
/* Sets where each znode goes: below "", the root, or "/a/b". The archive borrows `below`. */
void tar_place(struct tar *tar, const char *below);
/* Gives the requests that make the znodes where they were placed, in their order, and the top if it is not there. */
int tar_make(struct tar *tar, const struct tar_maker *maker);

#endif
