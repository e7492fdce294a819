/* tell.h - what a query (proto/query.h) is answered with: records of what is there, made a part at a time while
 * entries go on being applied, and read by who has asked. Any state will do: a replica's, or a client's copy.
 *
 * A record is framed as in a snapshot (snapshot.h). Its payload: u8 how many numbers, these as varints in the order of
 * the tables of tell_record.c, then texts, and of a znode with its content last the data. Who reads it leaves out
 * numbers that it does not know: later versions may add some at the end of a table. */
#ifndef PACT_TELL_H
#define PACT_TELL_H

#include "proto/query.h"
#include "replica/state/principal.h"
#include "replica/state/room.h"

struct telling;

/* To a principal, what it may see: principal.h. NULL: there is nothing to tell, and *code says why, as state_find does,
 * or ACCESS. It ends before the state does. */
struct telling *tell_begin(struct state *state, uint64_t principal, const struct query *query, int *code);
/* The same of a QUERY_PAST: the znode that it names is looked for in the state of `now`, and what stood at its path is
 * told from the state of `then`. A principal sees what it may read now and might read then, as it was; of what has
 * gone since, the directory where it was counts; and if it acts as a user, nothing that the modes of then close to him,
 * or those of what has the same path now. With query->way_from, a path that led nowhere is no error: the answer then
 * has the TOLD_WAY records alone.
 * One that may read the whole tree now sees all. TOO_BIG: the answer would be longer than the query allows; tell_read
 * says so as well. */
struct telling *tell_begin_past(struct state *then, struct state *now, uint64_t principal, const struct query *query,
                                int *code);
/* Returns the path from the root that such a query is about, which the caller frees. *code is ERR_OK, or what
 * tell_begin_past would say before it looks into the past. */
struct bytes tell_past_path(struct state *now, uint64_t principal, const struct query *query, int *code);
/* The next bytes, cap at most. It may be none before the end: what takes long is done in several calls. ERR_OK, or
 * ERR_BUSY: what was asked for was deleted meanwhile; the answer is not whole, and can be begun again. */
int tell_read(struct telling *telling, void *to, size_t cap, size_t *len, bool *last);
void tell_end(struct telling *telling);

enum told_kind {
    TOLD_NODE = 1,
    TOLD_SESSION = 2,
    TOLD_LOCKED = 3,
    TOLD_LOCK = 4,
    TOLD_STATE = 5,
    TOLD_ACCESS = 6,
    TOLD_PRINCIPAL = 7,
    TOLD_GRANT = 8,
    TOLD_MEMBERS = 9,
    TOLD_WAY = 16
};

/* What a principal may do with a znode, or in the directory where it would be. */
struct told_access {
    bool read, write;
    bool all;   /* it may do everything, everywhere */
    bool fixed; /* it acts as this user: */
    uint32_t uid, gid;
    bool has_room;    /* It may write, and the replica is new enough to tell … */
    struct room room; /* … the room for a znode at that path, without the quota that the znode has itself. */
};

/* What `pactctl principals` shows of a principal. */
struct told_principal {
    uint32_t granted_keys; /* those that a grant or a rekey made */
    bool has_mount_key;    /* mount.key is valid for it as well */
    bool whole;            /* it has all of the tree without a grant */
    bool fixed;            /* it acts as this user: */
    uint32_t uid, gid;
};

/* A record, read. Texts are NUL-terminated; all borrows from the answer. */
struct told {
    enum told_kind kind;
    union {
        struct {
            struct node_stat stat; /* TELL_LISTED: id, parent, names, kind, version, size and unborn_of alone */
            struct bytes name;
            bool has_content;                       /* it was asked for, and may be read: */
            struct bytes policy, xattrs, acl, data; /* TELL_CONTENT; xattrs: see told_xattr */
        } node;
        struct directory_place way;  /* of a directory above what a QUERY_PAST tells: its mode, uid and gid */
        struct session_info session; /* without nonce and secret */
        struct {
            uint64_t id;
            struct bytes path; /* from the root; empty: the znode was deleted */
        } locked;              /* before the locks of each znode */
        struct {
            struct lock_info info;
            char host[LIMIT_HOST_BYTES + 1]; /* of its session */
        } lock;
        struct {
            uint64_t zxid, digest;
        } state;
        struct {
            struct told_access may;
            struct bytes name;  /* of the principal */
            struct bytes grant; /* the path of the granted directory by which it may; empty: none */
        } access;
        struct {
            struct told_principal is;
            struct bytes name;
        } principal;
        struct {
            bool write;
            struct bytes path; /* from the root; empty: the directory was removed */
        } grant;               /* of the principal before it */
        struct bytes members;  /* the text of membership.h; empty: no list was logged */
    };
};

/* Takes the first record off. False: there is none, or if anything is left in *from, it is malformed. */
bool told_next(struct bytes *from, struct told *told);
/* A znode that was told with TELL_CONTENT, and all below it, as a view (view.h), which is the caller's. It stands in
 * the root, unless it is that. What may not be read is withheld there, and of a directory only the name is known.
 * ERR_OK or ERR_CORRUPT. */
int told_view(struct bytes records, uint64_t zxid, struct state **view);
/* Takes the first attribute off told.node.xattrs; false at the end. */
bool told_xattr(struct bytes *xattrs, struct bytes *name, struct bytes *value);

#endif
