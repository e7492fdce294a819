/*
 * query_result.h - writes and reads the results of queries (proto/query.h).
 *
 * A result is a sequence of records. It is produced in parts, and entries may be applied between the parts. The state
 * may be a replica's or a client's copy.
 *
 * A record is framed as in a snapshot (snapshot.h). Its payload has a u8 count, then that many varints in the order of
 * the tables in query_record.c, then texts. If a znode is sent with its content, the data comes last. Readers ignore
 * numbers that they do not know, so later versions may append fields to a table.
 */
#ifndef PACT_QUERY_RESULT_H
#define PACT_QUERY_RESULT_H

#include "proto/query.h"
#include "replica/state/access/credentials.h"
#include "replica/state/access/room.h"
#include "replica/state/principal.h"

struct query_cursor;

/*
 * Begins the result of a query, limited to what the principal may see (principal.h). On failure, returns NULL and sets
 * *code to an error of state_find or to ERR_ACCESS. Call query_end before the state is freed.
 */
struct query_cursor *query_begin(struct state *state, uint64_t principal, const struct query *query, int *code);
/* Begins the result of a QUERY_OWN_KEY for the key with this name. `replicas_key` is the replicas' newest public key.
 */
struct query_cursor *query_begin_own_key(struct state *state, uint64_t principal, uint64_t key_name,
                                         const uint8_t replicas_key[PRINCIPAL_KEY_BYTES]);
/*
 * Works like query_begin for a QUERY_PAST. The queried znode is looked up in `now`, and the result describes what was
 * at its path in `then`.
 *
 * A principal that may read the whole tree now sees everything. Any other principal sees the znodes that it may read
 * now and could read then. For a znode that was deleted since, the directory that contained it decides. If the
 * principal acts as a fixed user, both the old modes and the modes of the znode now at the same path must allow
 * reading.
 *
 * With query->way_from, a path that did not exist is no error, and the result has only ITEM_WAY records. If the result
 * would be longer than the query allows, this function or query_read fails with ERR_TOO_BIG.
 */
struct query_cursor *query_begin_past(struct state *then, struct state *now, uint64_t principal,
                                      const struct query *query, int *code);
/*
 * Returns the path from the root that a QUERY_PAST refers to. The caller frees it. *code is ERR_OK, or the error that
 * query_begin_past would give before it reads the earlier state.
 */
struct bytes query_past_path(struct state *now, uint64_t principal, const struct query *query, int *code);
/*
 * Reads the next bytes of the result, at most `cap`. *len may be 0 before the end, because long work is spread over
 * several calls. Returns ERR_OK, ERR_TOO_BIG above query->max_bytes, or ERR_BUSY if the queried znode was deleted
 * meanwhile. After ERR_BUSY the result is incomplete, and the query can be repeated.
 */
int query_read(struct query_cursor *cursor, void *to, size_t cap, size_t *len, bool *last);
void query_end(struct query_cursor *cursor);

enum item_kind {
    ITEM_NODE = 1,
    ITEM_SESSION = 2,
    ITEM_LOCKED = 3,
    ITEM_LOCK = 4,
    ITEM_STATE = 5,
    ITEM_ACCESS = 6,
    ITEM_PRINCIPAL = 7,
    ITEM_GRANT = 8,
    ITEM_MEMBERS = 9,
    ITEM_CREDENTIAL = 10,
    ITEM_OWN_KEY = 11,
    ITEM_WAY = 16
};

/* What a principal may do with a znode, or in the directory where it would be. */
struct item_access {
    bool read, write;
    bool all;   /* The principal has full access. */
    bool fixed; /* The principal acts as the user `uid` and `gid`. */
    uint32_t uid, gid;
    bool has_room;    /* `room` is set only if the principal may write and the replica is new enough. */
    struct room room; /* The room for a znode at that path. The znode's own quota is not counted. */
};

/* What `pactctl principals` shows of a principal. */
struct item_principal {
    uint32_t granted_keys; /* the number of keys that a grant or a rekey added */
    bool has_mount_key;    /* mount.key is valid for the principal too. */
    bool whole;            /* The principal may access the whole tree without a grant. */
    bool fixed;            /* The principal acts as the user `uid` and `gid`. */
    uint32_t uid, gid;
    uint64_t id; /* A replica that does not know QUERY_CREDENTIALS sends neither this field nor the next. */
    bool has_full_access;
};

/* A host or an invitation. */
struct item_credential {
    struct credential is; /* In an ITEM_OWN_KEY, the id is 0 if the key is a shared one. */
    char principal[LIMIT_PRINCIPAL_BYTES + 1];
    bool has_full_access;
    bool is_open;                              /* The invitation has not expired. */
    uint8_t replicas_key[PRINCIPAL_KEY_BYTES]; /* only in an ITEM_OWN_KEY */
};

/* A decoded record. Texts are NUL-terminated. All pointers borrow from the bytes of the result. */
struct query_item {
    enum item_kind kind;
    union {
        struct {
            struct node_stat stat; /* TELL_LISTED sets only id, parent, names, kind, version, size and unborn_of. */
            struct bytes name;
            bool has_content; /* The content was requested and may be read, so the next four are set. */
            struct bytes policy, xattrs, acl, data; /* Read `xattrs` with item_next_xattr. */
        } node;
        struct directory_place way;  /* mode, uid and gid of a directory above the path of a QUERY_PAST */
        struct session_info session; /* without nonce and secret */
        struct {
            uint64_t id;
            struct bytes path; /* from the root; empty: the znode was deleted */
        } locked;              /* This record precedes the locks of each znode. */
        struct {
            struct lock_info info;
            char host[LIMIT_HOST_BYTES + 1]; /* of its session */
        } lock;
        struct {
            uint64_t zxid, digest;
        } state;
        struct {
            struct item_access may;
            struct bytes name;  /* of the principal */
            struct bytes grant; /* the path of the granted directory that gives the access, or empty */
        } access;
        struct {
            struct item_principal is;
            struct bytes name;
        } principal;
        struct {
            bool write;
            struct bytes path;             /* from the root; empty: the directory was removed */
        } grant;                           /* It belongs to the preceding ITEM_PRINCIPAL. */
        struct item_credential credential; /* Only a host's ITEM_OWN_KEY has the seal; other seals are zeros. */
        struct bytes members;              /* the text of membership.h; empty: no list was logged */
    };
};

/*
 * Decodes the first record and removes it from *from. Returns false at the end, or at a malformed record, in which case
 * *from is not empty.
 */
bool query_next_item(struct bytes *from, struct query_item *item);
/*
 * Builds a view (view.h) from the TELL_CONTENT result for a znode and its subtree. The caller owns the view. The znode
 * becomes a child of the view's root, unless it is the root itself. An unreadable file is marked as withheld, and an
 * unreadable directory has only its name. Returns ERR_OK or ERR_CORRUPT.
 */
int query_view(struct bytes records, uint64_t zxid, struct state **view);
/* Decodes the first attribute of item.node.xattrs and removes it. Returns false at the end. */
bool item_next_xattr(struct bytes *xattrs, struct bytes *name, struct bytes *value);

#endif
