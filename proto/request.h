/* request.h - what can be asked of the replicated state machine, as plain structs.
 *
 * A request is what a client asks; an entry is a request as the leader stamped and logged it (the log
 * holds requests, not effects). proto/codec turns both into bytes and back.
 *
 * Ownership: `struct bytes` and the arrays borrow. A decoded request borrows from its codec arena; a request that a
 * caller builds borrows from the caller. state_apply copies what it keeps. */
#ifndef PACT_REQUEST_H
#define PACT_REQUEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/bytes.h"
#include "proto/little_endian.h"

enum { ROOT_ID = 1 };           /* the root's znode id; others count up from 2 and are never reused */
enum { NO_VERSION_CHECK = -1 }; /* an expected version that accepts any */

enum node_kind { KIND_DIRECTORY = 1, KIND_FILE = 2, KIND_SYMLINK = 3 };

/* A znode: `path` relative to the znode `id`, as components separated by single '/', no leading or trailing '/',
 * no "." or "..". An empty path is the znode itself. Symlinks are not followed. */
struct where {
    uint64_t id;
    struct bytes path;
};

/* How a created (or renamed-to) znode lives; what the tokens in names say. With `sequential` the last component may be
 * what no other name may: empty ("q/", or an empty path), "." or "..". */
struct lifetime {
    bool sequential;      /* insert the parent's next counter value, ten digits, at `sequence_at` of the name; numbers
                             whose name is taken are passed over */
    uint32_t sequence_at; /* bytes from the start of the last component */
    bool ephemeral;       /* goes when the entry's session ends; has no children */
    bool container;       /* goes when its last child has gone (directories; not with ephemeral) */
    uint64_t ttl_ms;      /* 0: none; else goes this long after its last change, its children's coming and going
                             included, if it has no children */
};

enum op_kind {
    OP_NOOP = 0, /* takes a number and nothing else: an abandoned request */
    OP_CREATE = 1,
    OP_DELETE = 2,
    OP_WRITE = 3,
    OP_SET_ATTR = 4,
    OP_RENAME = 5,
    OP_SET_XATTR = 6,
    OP_REMOVE_XATTR = 7,
    OP_SET_POLICY = 8,
    OP_SET_QUOTA = 9,
    OP_CHECK = 10, /* only a condition, for multi */
    OP_MULTI = 11, /* all or nothing; no multi, noop or session operation inside */
    OP_CREATE_SESSION = 12,
    OP_CLOSE_SESSION = 13,
    OP_SET_STATE_VERSION = 14,
    OP_SET_CLUSTER = 15, /* the first entry of a new cluster: its random id */
    OP_SET_MEMBER = 16,  /* the data directory that speaks for a replica (state version 2) */
    OP_LOCK = 17,        /* this and the next: advisory locks (state version 3); not in a multi */
    OP_UNLOCK = 18,
    OP_LINK = 19,    /* a further name of a file (state version 6) */
    OP_SET_ACL = 20, /* this and all that follow: what ZooKeeper's clients need (state version 7) */
    OP_RESTORE = 21,
    OP_TAKE_SESSION = 22, /* the replicas' own */
    OP_ADD_ID = 23,       /* not in a multi, nor is OP_TAKE_SESSION */
    OP_GRANT = 24,        /* this and the next two: principals (state version 8); not in a multi */
    OP_REVOKE = 25,
    OP_REKEY = 26,
    OP_SET_MEMBERS = 27, /* who the members of the ensemble are (state version 8); not in a multi */
    OP_SET_LIMITS = 28,  /* the limits of the whole tree (state version 12); not in a multi */
};

/* ZooKeeper's clients (state version 7)
 *
 * A session that was created with ids is a client's, any other a mount's. Requests of a client's session are judged by
 * access_allows (state.h), those of a mount and of the replicas are not: there the kernel has checked the modes.
 * `ids` is a list of who a client is, `acl` one of who may do what: acl.h packs and reads both. */

/* `at` names the new znode: all but the last component exist. A file or symlink may get further names by OP_LINK: all
 * that asks for a znode by a path means the same one by each of them, and OP_DELETE, OP_RENAME and the existing end of
 * an OP_CREATE mean the one name that the path leads to. */
struct op_create {
    struct where at;
    enum node_kind kind;
    uint32_t mode; /* permission bits, 07777 */
    uint32_t uid, gid;
    struct lifetime lifetime;
    bool unborn;        /* files: hidden from other sessions until the first OP_WRITE */
    bool open_existing; /* files: a file of that name is no error: the result names it, nothing changes, but that an
                           unborn file goes over to this session. A directory: IS_DIR; a symlink: EXISTS */
    struct bytes data;  /* a file's or directory's data, a symlink's target (1..4095 bytes) */
    /* State version 7: */
    bool any_kind;    /* ZooKeeper's znode, which is file and directory at once. `kind` is KIND_DIRECTORY and `mode` a
                         directory's. It begins as a file if it has data or is ephemeral, unless it is a container, and
                         changes its kind when a client's use asks for it (state.h, "Znodes of any kind") */
    bool no_data;     /* it has no data, which for ZooKeeper differs from empty data; `data` is empty */
    struct bytes acl; /* who may do what with it; empty: no list, its mode decides */
    /* State version 12: */
    uint64_t backup_id; /* 0, or the znode that an editor has just renamed away from this name. The new file inherits
                           from that znode as in op_rename, if it is still in the directory and could be removed */
    bool for_lock;      /* it is made to be locked, or to hold a lock's file, so it may use a full tree's reserve */
};

enum delete_type {
    DELETE_ANY = 0,
    DELETE_NOT_DIRECTORY = 1, /* unlink */
    DELETE_DIRECTORY = 2,     /* rmdir */
    DELETE_OWNED = 3          /* only what the entry's session owns, else NO_NODE; state version 12 */
};

/* Takes away a name, and the znode with its last one. An empty path takes away the znode `id` with all its names.
 * From state version 12 on that needs the right to remove each name, and a session needs no right to remove what it
 * owns: its ephemerals and its unborn files. */
struct op_delete {
    struct where at;
    enum delete_type type;
    int64_t version;      /* expected version or NO_VERSION_CHECK */
    uint64_t expect_id;   /* 0, or the id the name must be bound to, else NO_NODE */
    uint64_t expect_zxid; /* 0, or the zxid of the last change to the znode or its list of children, else BAD_VERSION:
                             the larger of node_stat.change_zxid and .pzxid (TTL, container) */
};

enum edit_kind {
    EDIT_PUT = 1,
    EDIT_TRUNCATE = 2,
    EDIT_APPEND = 3,
    EDIT_DROP = 4 /* the last one only: as TRUNCATE 0, and then there is no data (op_create.no_data); state version 7 */
};

/* One step of a write; they are carried out in order on the current data. A hole reads as zeros. */
struct edit {
    enum edit_kind kind;
    uint64_t offset;   /* PUT: where; TRUNCATE: the new size; bytes */
    struct bytes data; /* PUT, APPEND */
};

/* What the writer does with the file after a write. The state is the same in each case, but watchers are told. */
enum write_end {
    WRITE_WHOLE = 0,      /* the write stands alone: if it changes anything, the file counts as closed */
    WRITE_STAYS_OPEN = 1, /* the writer keeps the file open; state version 11 */
    WRITE_CLOSES = 2      /* as WRITE_WHOLE, but the close is reported even if nothing changes. A multi has at most one.
                             State version 11 */
};

/* Data of a file or directory. Replacing it whole is TRUNCATE 0, PUT 0. No edits is allowed: it gives an unborn file
 * birth, and otherwise only checks the version. With edits `version` and mtime move. */
struct op_write {
    struct where at;
    int64_t version;
    const struct edit *edits;
    size_t count;
    enum write_end end;
};

enum attr_mask {
    ATTR_MODE = 1,
    ATTR_UID = 2,
    ATTR_GID = 4,
    ATTR_ATIME = 8,
    ATTR_MTIME = 16,
    ATTR_ATIME_NOW = 32,
    ATTR_MTIME_NOW = 64
};

struct op_set_attr {
    struct where at;
    int64_t aversion;
    uint32_t mask; /* enum attr_mask; the _NOW bits take the entry's stamp */
    uint32_t mode, uid, gid;
    int64_t atime_ns, mtime_ns; /* since the epoch */
};

enum rename_flag { RENAME_PLAIN = 0, RENAME_NO_REPLACE = 1, RENAME_SWAP = 2 };

/* The user for whom a mount asks. A kernel judges only the names that a call mentions, so the replicas judge the others
 * by the modes. State version 12. */
struct host_user {
    uint64_t root; /* the directory that is mounted; 0: no user is given */
    uint32_t uid, gid;
    struct bytes
        groups; /* supplementary groups in ascending order, four little-endian bytes each; at most LIMIT_USER_GROUPS */
};

/* POSIX rename: a file may replace a file, a directory an empty directory. Onto itself, also by another of its names,
 * it does nothing. What comes into the place of another znode has a higher version than that one from then on (state
 * version 10).
 *
 * From state version 12 on two more rules hold. A lifetime ends all names of a file, so it needs the right to remove
 * each of them, else ACCESS. A file without an ACL list and with one name that takes the place of a znode with a list
 * becomes that znode to ZooKeeper's clients: it gets the list, is of any kind if the other was, and gets the client's
 * lifetime unless it has its own. That needs a `user` who owns the file or is root. */
struct op_rename {
    struct where from, to;
    enum rename_flag flag;
    struct lifetime lifetime; /* added to what the moved znode has (PLAIN and NO_REPLACE only) */
    uint64_t expect_from_id;  /* as op_delete.expect_id */
    struct host_user user;    /* who renames; the groups count only for a lifetime */
    uint64_t backup_id;       /* as in op_create, if the new name is free */
};

enum xattr_flag { XATTR_ANY = 0, XATTR_MUST_CREATE = 1, XATTR_MUST_REPLACE = 2 };

struct op_xattr {
    struct where at;
    struct bytes name; /* with its prefix "user.", not "user.pact." */
    struct bytes value;
    enum xattr_flag flag;
};

/* The tokens each child made by an ordinary program gets, as text; empty removes the policy. */
struct op_set_policy {
    struct where at;
    struct bytes policy;
};

/* Maxima for everything below a directory, itself and its own data not counted; 0 lifts one. Below what is used: QUOTA
 * (before state version 3 it was allowed, and stopped growth). */
struct op_set_quota {
    struct where at;
    uint64_t max_bytes, max_nodes;
};

enum { SESSION_NONCE_BYTES = 16, SESSION_SECRET_BYTES = 16, SESSION_HASH_BYTES = 32, CLUSTER_ID_BYTES = 16 };
enum { INCARNATION_BYTES = 16 };

/* A further name for a file or symlink; the name must be free. EXISTS; NOT_PERMITTED for a directory; NO_NODE for an
 * unborn file; TOO_MANY_NAMES. The znode's lifetime, ids and data stay with its oldest name, at which the data counts
 * for quotas; each further name counts as one znode where it is. When the oldest name goes, the next oldest takes its
 * place, even over a quota. */
struct op_link {
    struct where of; /* the file, by any of its names or its id */
    struct where at; /* the new name: all but the last component exist */
};

/* Replaces a znode's ACL list; `aversion` moves. */
struct op_set_acl {
    struct where at;
    int64_t aversion; /* expected, or NO_VERSION_CHECK */
    struct bytes acl; /* empty takes the list away, which a client may not: INVALID */
    uint32_t others; /* 0 … 07, of requests of clients: the others' permission bits from now on if the znode is of any
                        kind, so that mounts follow the list; execute counts for directories only */
};

/* Makes a znode as it was in another ensemble: an import. It has the given versions, counter and times, and does not
 * count in the cversion of a parent that is of any kind; nor, if it is not of any kind itself (state version 8), in
 * that of any parent. */
struct op_restore {
    struct op_create create; /* not ephemeral, unborn, sequential or open_existing */
    bool replace;            /* one that is there, and is of any kind, gets data, ACL list, versions and times in its
                                place; else EXISTS. The root, too; and from state version 8 on a directory, if
                                `create` is one and not of any kind */
    uint32_t version, aversion, cversion;
    uint64_t sequence;               /* the counter's next value */
    int64_t btime_ns, data_mtime_ns; /* ZooKeeper's ctime and mtime */
};

struct op_check {
    struct where at;
    int64_t version; /* NO_VERSION_CHECK: only that it exists */
    bool must_not_exist;
    uint64_t expect_id; /* 0, or the znode that `at` must lead to, else BAD_VERSION. It stands alone: without a version
                           and without must_not_exist. State version 11 */
};

/* Idempotent by nonce: a second request with one known nonce gives the same session (ACCESS if the secret's hash is
 * another). */
struct op_create_session {
    uint8_t nonce[SESSION_NONCE_BYTES];
    uint8_t secret_hash[SESSION_HASH_BYTES]; /* of the secret the mount keeps: each mount sees the tree */
    uint32_t timeout_ms;
    struct bytes host; /* for people: where the mount is */
    uint32_t pid;
    struct bytes ids;   /* who the client is; empty: a mount (state version 7) */
    uint64_t principal; /* whose key its link was made with; 0: PRINCIPAL_MOUNT (state version 8) */
};

/* A client's session goes on over another connection. Whatever the old connection has under way is void: last_number
 * rises to the next multiple of 2^32 (session_number_taken), and the kept results go. NO_SESSION; NOT_PERMITTED for a
 * mount's session. */
struct op_take_session {
    uint64_t session;
    uint32_t timeout_ms; /* the session's from now on */
    struct bytes ids;    /* in place of those it had; not empty */
    uint64_t taker;      /* who took it: random, and not kept; it tells a replica its own entry from another's */
};

/* Adds to the ids of the entry's own session, which is a client's, else NOT_PERMITTED. One that it has is no error. */
struct op_add_id {
    struct bytes ids; /* not empty */
};

enum close_reason { CLOSE_BY_OWNER = 1, CLOSE_EXPIRED = 2 };

struct op_close_session {
    uint64_t session;
    enum close_reason reason;
};

struct op_set_cluster {
    uint8_t id[CLUSTER_ID_BYTES];
};

/* Names the incarnation (the data directory's identity) whose votes count as those of a replica: one that lost its
 * disk may vote again once this has committed without it. Naming the same one again is OK and changes nothing. */
struct op_set_member {
    uint32_t id;                            /* of the replica: 1 … LIMIT_REPLICA_ID */
    uint8_t incarnation[INCARNATION_BYTES]; /* not all zero */
};

/* Principals (replica/state/principal.h): who holds a key, and what he may do with it. Only a principal that may do
 * everything changes them, else NOT_PERMITTED, and none takes away its own rights: BUSY. */

enum { PRINCIPAL_KEY_BYTES = 32 };

/* A public key goes by its first bytes, as a number. */
static inline uint64_t principal_key_name(const uint8_t key[PRINCIPAL_KEY_BYTES])
{
    return le_get(key, sizeof(uint64_t));
}

/* Lets a principal read, or read and change, a directory and all below it, in place of what it was allowed there. A new
 * principal needs a key, else NO_NODE; one that is there has its keys, else EXISTS. */
struct op_grant {
    struct bytes name; /* letters, digits and any of "-_." */
    struct where at;
    bool write;
    bool fixed; /* all that comes through its keys acts as this user from now on; else that stays as it is */
    uint32_t uid, gid;
    struct bytes key; /* public, PRINCIPAL_KEY_BYTES; or empty */
};

/* Takes a directory away from a principal (NO_NODE: it was not granted), or all, which ends it and its keys. */
struct op_revoke {
    struct bytes name;
    struct where at; /* id 0: all */
};

/* Gives a principal another key beside the one that it has, TOO_MANY if it has two; or ends all but the newest. */
struct op_rekey {
    struct bytes name;
    struct bytes key; /* as in op_grant; empty: end the older ones */
    /* Only in the leader's own entry, without a session, which does nothing else: the value for
     * principal_info.ended_under. */
    uint64_t ended_under[2];
};

enum member_change { MEMBER_ADD = 1, MEMBER_REMOVE = 2, MEMBER_REPLACE = 3 };

/* Changes the list of members. A session says what it wants. The leader judges that; if it can be it logs an entry of
 * its own, without a session and a `change`, with the whole list as it is from there on (replica/state/membership.h),
 * which needs a majority of the old list and of the new; and then the request with its `code`. */
struct op_set_members {
    enum member_change change;
    uint32_t id;
    struct bytes place; /* HOST:PEERPORT:CLIENTPORT; REMOVE: none */
    bool observes;      /* ADD: it never votes */
    uint32_t code;      /* enum error: the leader's answer */
    struct bytes list;  /* the leader's own */
};

enum limits_mask { LIMITS_TREE = 1, LIMITS_TREE_DEFAULT = 2, LIMITS_ALL = 3 };

/* Sets the limits that `mask` names (replica/state/tree_limit.h). A field that it does not name is 0, else INVALID.
 * LIMITS_TREE needs a key with full access, and only the replicas set LIMITS_TREE_DEFAULT: else NOT_PERMITTED. */
struct op_set_limits {
    uint32_t mask;               /* enum limits_mask; not 0 */
    uint64_t tree_bytes;         /* at most LIMIT_TREE_BYTES, as the next; 0 returns to the default */
    uint64_t tree_default_bytes; /* what the member with the least memory has room for; not 0 */
};

/* flock(2) and fcntl(2) locks do not see each other. */
enum lock_space { LOCK_FLOCK = 1, LOCK_POSIX = 2 };

/* Locks a file or directory, or a range of it, for (session, space, owner); first come, first served. The
 * result's code: OK, it is held; LOCK_WAITS, it waits in the queue (`wait`), and a CHANGE_LOCK tells of the grant;
 * LOCKED, somebody else has it or was first; DEADLOCK (POSIX only); NO_LOCKS, too many; NO_NODE. A lock is named by the
 * zxid of the entry that asked for it (result.zxid). A znode that was deleted is locked like any other (state version
 * 6; before: NO_NODE): programs lock a file that they have open, then look whether the name still is this file.
 * The owner's own locks never stand in its way: in a range that is locked already the new kind takes the place of the
 * old; a flock that changes its kind and has to wait gives up the old one first, as flock(2) does. */
struct op_lock {
    uint64_t id; /* the znode */
    enum lock_space space;
    bool exclusive; /* else shared */
    bool wait;
    uint64_t owner;  /* FLOCK: the open description; POSIX: the process's file table; numbers of the session's own */
    uint64_t handle; /* the open description through which it was asked for */
    uint64_t start, end;  /* bytes, both included, start <= end; FLOCK: 0, UINT64_MAX */
    uint32_t pid;         /* this and the next for people: who asks */
    struct bytes command; /* at most LIMIT_COMMAND_BYTES, no NUL */
};

enum unlock_scope {
    UNLOCK_RANGE = 1,  /* what `owner` holds of the range; locks are cut where need be. No waiter ends */
    UNLOCK_OWNER = 2,  /* all that `owner` holds or waits for on the znode, in this space */
    UNLOCK_HANDLE = 3, /* all that was acquired, or is waited for, through `handle`, in both spaces, on the znode */
    UNLOCK_WAITER = 4, /* the waiter named `lock`; NO_NODE if it waits no more (it may have been granted) */
};

/* Gives up locks of the entry's session: OK, also if there are none, but for UNLOCK_WAITER. Works for a znode that was
 * deleted, too: its locks live until they are given up. */
struct op_unlock {
    uint64_t id; /* the znode */
    enum unlock_scope scope;
    enum lock_space space; /* RANGE, OWNER */
    uint64_t owner;        /* RANGE, OWNER */
    uint64_t handle;       /* HANDLE */
    uint64_t start, end;   /* RANGE: as in op_lock */
    uint64_t lock;         /* WAITER */
};

struct request;

/* The result's id and name are those of the last operation; all of them are in the changes. */
struct op_multi {
    const struct request *ops;
    size_t count;
};

struct request {
    enum op_kind kind;
    union {
        struct op_create create;
        struct op_delete delete;
        struct op_write write;
        struct op_set_attr set_attr;
        struct op_rename rename;
        struct op_xattr xattr;
        struct op_set_policy set_policy;
        struct op_set_quota set_quota;
        struct op_check check;
        struct op_link link;
        struct op_set_acl set_acl;
        struct op_restore restore;
        struct op_multi multi;
        struct op_create_session create_session;
        struct op_close_session close_session;
        struct op_take_session take_session;
        struct op_add_id add_id;
        struct op_grant grant;
        struct op_revoke revoke;
        struct op_rekey rekey;
        uint32_t state_version;
        struct op_set_cluster set_cluster;
        struct op_set_member set_member;
        struct op_set_members set_members;
        struct op_set_limits set_limits;
        struct op_lock lock;
        struct op_unlock unlock;
    };
};

/* How the stamps of entries relate to clocks. replica/runtime/timekeeper.h has the rules. */
struct time_base {
    int64_t offset_ns;     /* an entry's date is its stamp plus this */
    uint64_t boot;         /* names the boot of the leader's host; 0: not known */
    int64_t boot_stamp_ns; /* the stamp of the moment at which that host booted */
};

/* A request in the log. Entries of a session are numbered 1, 2, 3…; those of the replicas themselves (session
 * creation, expiry, TTL, cluster id) have session 0 and number 0: no window. CREATE_SESSION, TAKE_SESSION,
 * SET_STATE_VERSION, SET_CLUSTER and SET_MEMBER are theirs alone; a session may close only itself: else NOT_PERMITTED.
 */
struct entry {
    uint64_t zxid;    /* epoch << 32 | counter */
    int64_t stamp_ns; /* elapsed time: it never goes back, and equals the date until a clock jumps */
    uint64_t session; /* 0: none */
    uint64_t number;
    uint64_t awaited; /* the lowest number whose result this session still waits for */
    struct request request;
    bool has_base; /* `base` holds from this entry on; never before state version 12 */
    struct time_base base;
};

#endif
