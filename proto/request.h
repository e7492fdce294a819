/*
 * request.h - the requests to the replicated state machine, as plain structs.
 *
 * A client sends a request. An entry is a request that the leader has stamped and logged, so the log contains requests
 * and not their effects. proto/codec encodes and decodes both.
 *
 * Ownership: `struct bytes` and the arrays borrow. A decoded request borrows from its codec arena, and a request that a
 * caller builds borrows from the caller. state_apply copies what it keeps.
 */
#ifndef PACT_REQUEST_H
#define PACT_REQUEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/limits.h"
#include "proto/base/little_endian.h"
#include "proto/request_credential.h"

enum { ROOT_ID = 1 };           /* the root's znode id; others count up from 2 and are never reused */
enum { NO_VERSION_CHECK = -1 }; /* an expected version that accepts any */

enum node_kind { KIND_DIRECTORY = 1, KIND_FILE = 2, KIND_SYMLINK = 3 };

/* A znode: `path` relative to the znode `id`, as components separated by single '/', no leading or trailing '/',
 * no "." or "..". An empty path is the znode itself. Symlinks are not followed. */
struct where {
    uint64_t id;
    struct bytes path;
};

/*
 * The lifetime of a znode that is created or renamed, as the tokens in its name request it. With `sequential`, the last
 * component may be empty ("q/", or an empty path), "." or "..", which is otherwise forbidden.
 */
struct lifetime {
    /*
     * Inserts the parent's next counter value, as ten digits, at `sequence_at` of the name. A number is skipped if the
     * resulting name exists. From state version 13 on, the number for a ZooKeeper client is at least the count of
     * children that were ever created in the parent.
     */
    bool sequential;
    uint32_t sequence_at; /* bytes from the start of the last component */
    bool ephemeral;       /* The znode is deleted when the entry's session ends. It cannot have children. */
    bool container;       /* The directory is deleted after its last child is. It cannot also be ephemeral. */
    /*
     * If this is not 0, a znode without children is deleted this long after its last change. Creating or deleting a
     * child counts as a change.
     */
    uint64_t ttl_ms;
};

enum op_kind {
    OP_NOOP = 0, /* uses up the number of an abandoned request, or announces a reload */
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
    OP_SET_MEMBER = 16,  /* records a replica's data directory (state version 2) */
    OP_LOCK = 17,        /* this and the next: advisory locks (state version 3); not in a multi */
    OP_UNLOCK = 18,
    OP_LINK = 19,    /* a hard link (state version 6) */
    OP_SET_ACL = 20, /* this and the next three: for ZooKeeper clients (state version 7) */
    OP_RESTORE = 21,
    OP_TAKE_SESSION = 22, /* Only replicas submit it. */
    OP_ADD_ID = 23,       /* not in a multi, nor is OP_TAKE_SESSION */
    OP_GRANT = 24,        /* this and the next two: principals (state version 8); not in a multi */
    OP_REVOKE = 25,
    OP_REKEY = 26,
    OP_SET_MEMBERS = 27, /* changes the list of members (state version 8); not in a multi */
    OP_SET_LIMITS = 28,  /* the limits of the whole tree (state version 12); not in a multi */
    OP_DRAFT = 29,       /* a part of a large request (state version 13); not in a multi */
    OP_RESULT = 30,      /* in place of a request that changes nothing (state version 14); not in a multi */
    OP_CREDENTIAL = 31,  /* hosts and invitations (state version 14); not in a multi */
};

/*
 * ZooKeeper's clients (state version 7)
 *
 * A session that was created with ids belongs to a ZooKeeper client, and any other session belongs to a mount. A
 * client's requests are checked against ACL lists, as access_allows (state.h) describes. The requests of mounts and
 * replicas are not, since a mount's kernel has checked the modes. `ids` lists a client's identities, and `acl` lists
 * the permissions of identities. acl.h packs and reads both.
 */

/*
 * `at` names the new znode, and all but its last component must exist. OP_LINK can give a file or symlink more names.
 * Most operations act on the same znode whichever name the path uses. OP_DELETE, OP_RENAME, and an OP_CREATE that finds
 * an existing name act only on the name that the path leads to.
 */
struct op_create {
    struct where at;
    enum node_kind kind;
    uint32_t mode; /* permission bits, 07777 */
    uint32_t uid, gid;
    struct lifetime lifetime;
    bool unborn; /* A file stays uncommitted, and hidden from other sessions, until the first OP_WRITE. */
    /*
     * For files: an existing file of that name is no error, and the result names it. Nothing changes, except that an
     * uncommitted file passes to this session. An existing directory gives IS_DIR, and a symlink gives EXISTS.
     */
    bool open_existing;
    struct bytes data; /* a file's or directory's data, a symlink's target (1..4095 bytes) */
    /* State version 7: */
    /*
     * A ZooKeeper znode, which acts as both file and directory. `kind` must be KIND_DIRECTORY, and `mode` is a
     * directory's mode. The znode begins as a file if it has data or is ephemeral, unless it is a container. It changes
     * its kind when a client's use requires that (state.h, "znodes of any kind").
     */
    bool any_kind;
    bool no_data;     /* The data is null, which ZooKeeper distinguishes from empty. `data` must be empty. */
    struct bytes acl; /* the ACL list; if it is empty, the mode decides */
    /* State version 12: */
    /*
     * 0, or the znode that an editor has just renamed away from this name. The new file inherits from that znode as in
     * op_rename, if that znode is still in the directory and the session may remove it.
     */
    uint64_t backup_id;
    bool for_lock; /* The znode is a lock file or its directory, so it may use the reserve of a full tree. */
    /*
     * Empty, or the full name of which `at` has the shortened form (replica/state/apply/long_name.h). A sequential
     * znode's number is appended to it. A symlink cannot have one. State version 13.
     */
    struct bytes long_name;
};

enum delete_type {
    DELETE_ANY = 0,
    DELETE_NOT_DIRECTORY = 1, /* unlink */
    DELETE_DIRECTORY = 2,     /* rmdir */
    DELETE_OWNED = 3,         /* only what the entry's session owns, else NO_NODE; state version 12 */
    DELETE_UNBORN = 4,        /* only an uncommitted file of the entry's session, else NO_NODE; state version 14 */
    DELETE_UNUSED = 5         /* only a znode without a grant or a held lock, else BUSY; state version 15 */
};

/*
 * Removes a name, and deletes the znode when its last name is removed. An empty path deletes the znode `id` with all
 * its names. From state version 12 on, that needs permission to remove each name. From that version on, a session also
 * needs no permission to remove its own ephemerals and uncommitted files.
 */
struct op_delete {
    struct where at;
    enum delete_type type;
    int64_t version;    /* expected version or NO_VERSION_CHECK */
    uint64_t expect_id; /* 0, or the id the name must be bound to, else NO_NODE */
    /*
     * 0, or the expected zxid of the last change to the znode or its list of children, which is the larger of
     * node_stat.change_zxid and .pzxid. A mismatch gives BAD_VERSION. The expiry of TTLs and containers uses this.
     */
    uint64_t expect_zxid;
};

enum edit_kind {
    EDIT_PUT = 1,
    EDIT_TRUNCATE = 2,
    EDIT_APPEND = 3,
    EDIT_DROP = 4, /* Only as the last edit: removes the data and makes it null (op_create.no_data). State version 7. */
    EDIT_GROW = 5, /* Adds zeros if the data is shorter than `offset`. State version 15. */
    /*
     * Only as the first edit: removes the first `offset` bytes, so that only later appends remain. The edit's data is
     * what data_head_mark gives for a version of the file. The write fails with BASE_CHANGED if a later write has
     * changed or removed existing bytes. State version 15.
     */
    EDIT_REMOVE_HEAD = 6,
};
enum { HEAD_MARK_BYTES = 8 };

/* One step of a write; they are carried out in order on the current data. A hole reads as zeros. */
struct edit {
    enum edit_kind kind;
    uint64_t offset;   /* in bytes: the position for PUT, and otherwise a size */
    struct bytes data; /* PUT, APPEND, REMOVE_HEAD */
};

/* What the writer does with the file after a write. It affects only the events that watchers get, and not the state.
 * A multi has at most one write that ends with WRITE_CLOSES or WRITE_REOPENS. */
enum write_end {
    WRITE_WHOLE = 0,      /* the write stands alone: if it changes anything, the file counts as closed */
    WRITE_STAYS_OPEN = 1, /* the writer keeps the file open; state version 11 */
    WRITE_CLOSES = 2,     /* as WRITE_WHOLE, but the close is reported even if nothing changes; state version 11 */
    WRITE_REOPENS = 3     /* as WRITE_STAYS_OPEN, after the report of an earlier writer's close; state version 14 */
};

/* One content of one znode. */
struct write_base {
    uint64_t id, mzxid;
};

/*
 * Edits the data of a file or directory. TRUNCATE 0 followed by PUT 0 replaces all data. Edits advance `version` and
 * mtime. A write without edits commits an uncommitted file, and otherwise only checks the version.
 */
struct op_write {
    struct where at;
    int64_t version;
    const struct edit *edits;
    size_t count;
    enum write_end end;
    /*
     * The times that the writer has shown for the file, since the epoch; 0 means the entry's date. They apply if the
     * write has edits or commits an uncommitted file. If edits come with the mtime that the file has already, that
     * mtime is raised by 1 ns. The entry's date replaces a time for a directory, and a time that is more than
     * LIMIT_TIME_AGE_MS before that date or more than LIMIT_TIME_AHEAD_MS after it. State version 14.
     */
    int64_t mtime_ns, ctime_ns;
    /*
     * Unless its id is 0, the edits are a rewrite of the whole file that leaves out what this content has already. The
     * write then fails with BASE_CHANGED if the file has any other content. State version 14.
     */
    struct write_base base;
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
    int64_t ctime_ns;           /* as in op_write; it applies unless `mask` is 0 */
};

enum rename_flag { RENAME_PLAIN = 0, RENAME_NO_REPLACE = 1, RENAME_SWAP = 2 };

/*
 * The user on whose behalf a mount sends a request. A kernel checks only the names that a system call mentions, so the
 * replicas check the modes for a file's other names. State version 12.
 */
struct host_user {
    uint64_t root; /* the directory that the host has mounted; 0 means that the request names no user */
    uint32_t uid, gid;
    struct bytes
        groups; /* supplementary groups in ascending order, four little-endian bytes each; at most LIMIT_USER_GROUPS */
};

/*
 * POSIX rename: a file may replace a file, and a directory may replace an empty directory. Renaming a znode onto any of
 * its own names does nothing. From state version 10 on, a znode that replaces another gets a higher version than the
 * replaced one had.
 *
 * From state version 12 on, two more rules apply:
 *  - A lifetime deletes all names of a file, so adding one needs permission to remove each name, else ACCESS.
 *  - A file with one name and no ACL list that replaces a znode with a list looks like that znode to ZooKeeper
 *    clients. It inherits the list and any_kind, and also the client's lifetime unless it has its own. This needs a
 *    `user` who owns the file or is root.
 */
struct op_rename {
    struct where from, to;
    enum rename_flag flag;
    struct lifetime lifetime; /* added to what the moved znode has (PLAIN and NO_REPLACE only) */
    uint64_t expect_from_id;  /* as op_delete.expect_id */
    struct host_user user;    /* the renaming user; the groups are used only with a lifetime */
    uint64_t backup_id;       /* as in op_create, if the new name is free */
};

enum xattr_flag { XATTR_ANY = 0, XATTR_MUST_CREATE = 1, XATTR_MUST_REPLACE = 2 };

struct op_xattr {
    struct where at;
    struct bytes name; /* with its prefix "user.", not "user.pact." */
    struct bytes value;
    enum xattr_flag flag;
};

/* Sets the tokens, as text, that each child created by an ordinary program gets. An empty text removes the policy. */
struct op_set_policy {
    struct where at;
    struct bytes policy;
};

/*
 * Limits everything below a directory, not counting the directory and its own data. 0 removes a limit. A limit below
 * the current usage gives QUOTA. Before state version 3 such a limit was accepted, and stopped growth.
 */
struct op_set_quota {
    struct where at;
    uint64_t max_bytes, max_nodes;
};

enum { SESSION_NONCE_BYTES = 16, SESSION_SECRET_BYTES = 16, SESSION_HASH_BYTES = 32, CLUSTER_ID_BYTES = 16 };
enum { INCARNATION_BYTES = 16 };

/*
 * Creates a hard link to a file or symlink. The errors are EXISTS if the name is taken, NOT_PERMITTED for a directory,
 * NO_NODE for an uncommitted file, and TOO_MANY_NAMES. The znode's lifetime, ids and data stay with its oldest name,
 * and quotas count the data there. Each other name counts as one znode in its own directory. When the oldest name is
 * removed, the next oldest takes over, even if that exceeds a quota.
 */
struct op_link {
    struct where of; /* the file, by any of its names or its id */
    struct where at; /* the new name: all but the last component exist */
};

/* Replaces a znode's ACL list, and increments its `aversion`. */
struct op_set_acl {
    struct where at;
    int64_t aversion; /* expected, or NO_VERSION_CHECK */
    struct bytes acl; /* An empty list removes the list. A ZooKeeper client gets INVALID for that. */
    /*
     * 0 … 07, in requests of ZooKeeper clients. A znode with any_kind gets these mode bits for "others", so that mounts
     * follow the list. The execute bit applies only to directories.
     */
    uint32_t others;
};

/*
 * Imports a znode as it was in another ensemble, with the given versions, counter and times. The import does not
 * increment the cversion of a parent with any_kind. If the znode itself lacks any_kind (state version 8), the import
 * increments no parent's cversion.
 */
struct op_restore {
    struct op_create create; /* not ephemeral, unborn, sequential or open_existing */
    /*
     * An existing znode with any_kind, or the root, gets the data, ACL list, versions and times. From state version 8
     * on, so does a directory, if `create` is a directory without any_kind. Any other existing znode gives EXISTS.
     */
    bool replace;
    uint32_t version, aversion, cversion;
    uint64_t sequence;               /* the counter's next value */
    int64_t btime_ns, data_mtime_ns; /* ZooKeeper's ctime and mtime */
};

struct op_check {
    struct where at;
    int64_t version; /* NO_VERSION_CHECK: only that it exists */
    bool must_not_exist;
    /*
     * 0, or the znode that `at` must lead to, else BAD_VERSION. It cannot be combined with a version or with
     * must_not_exist. State version 11.
     */
    uint64_t expect_id;
    /*
     * 0, or a zxid after which no znode of `unchanged` has been changed, moved or deleted, else BAD_VERSION. It needs
     * `expect_id`. The list has ids of eight little-endian bytes. An id with CHECK_NAMES also stands for the names in
     * that directory. State version 16.
     */
    uint64_t since_zxid;
    struct bytes unchanged;
};
#define CHECK_NAMES (UINT64_C(1) << 63)

/*
 * The nonce makes this idempotent: a second request with a known nonce gives the same session, or ACCESS if the hash of
 * the secret differs.
 */
struct op_create_session {
    uint8_t nonce[SESSION_NONCE_BYTES];
    /* Only the mount has the secret, since other clients can read the state. */
    uint8_t secret_hash[SESSION_HASH_BYTES];
    uint32_t timeout_ms;
    struct bytes host; /* the mount's host, for display */
    uint32_t pid;
    struct bytes ids;   /* a ZooKeeper client's ids, or empty for a mount (state version 7) */
    uint64_t principal; /* the owner of the link's key; 0 is PRINCIPAL_MOUNT (state version 8) */
    uint64_t host_id;   /* the host whose own key that is, or 0; the host's name replaces `host` (state version 14) */
    uint64_t least_id;  /* Lower ids are skipped. It is at most SESSION_LEAST_ID_MAX (state version 17). */
};
#define SESSION_LEAST_ID_MAX (UINT64_C(1) << 60)

/*
 * Moves a ZooKeeper client's session to another connection. The old connection's requests in flight become void:
 * last_number rises to the next multiple of 2^32 (session_number_taken), and the kept results are dropped. The errors
 * are NO_SESSION, and NOT_PERMITTED for a mount's session.
 */
struct op_take_session {
    uint64_t session;
    uint32_t timeout_ms; /* the session's new timeout */
    struct bytes ids;    /* replace the session's ids; not empty */
    uint64_t taker;      /* a random number by which a replica recognizes its own entry; the state does not keep it */
    uint64_t principal;  /* the new principal of a session from ZooKeeper; otherwise 0 (state version 17) */
};

/*
 * Adds ids to the entry's own session. A mount's session gives NOT_PERMITTED. An id that is already there is no error.
 */
struct op_add_id {
    struct bytes ids;   /* not empty */
    uint64_t principal; /* The session acts for this principal from now on. 0 leaves it unchanged (state version 13). */
};

enum close_reason { CLOSE_BY_OWNER = 1, CLOSE_EXPIRED = 2 };

struct op_close_session {
    uint64_t session;
    enum close_reason reason;
};

struct op_set_cluster {
    uint8_t id[CLUSTER_ID_BYTES];
};

/*
 * Records the incarnation (the identity of the data directory) whose votes count for a replica. A replica that lost its
 * disk may vote again once the others have committed this entry without it. Recording the same incarnation again
 * succeeds and changes nothing.
 */
struct op_set_member {
    uint32_t id;                            /* of the replica: 1 … LIMIT_REPLICA_ID */
    uint8_t incarnation[INCARNATION_BYTES]; /* not all zero */
};

/*
 * Principals (replica/state/principal.h) are the owners of keys. Changing a principal needs full access, else
 * NOT_PERMITTED. A principal that tries to remove its own permissions gets BUSY.
 */

enum { PRINCIPAL_KEY_BYTES = 32 };

/* Returns the name of a public key, which is its first eight bytes read as a number. */
static inline uint64_t principal_key_name(const uint8_t key[PRINCIPAL_KEY_BYTES])
{
    return le_get(key, sizeof(uint64_t));
}

/*
 * Gives a principal read or read-write access to a directory and everything below it, replacing its earlier grant for
 * that directory. A new principal needs `key`, else NO_NODE. A `key` for a principal that has one gives EXISTS.
 */
struct op_grant {
    struct bytes name; /* letters, digits and any of "-_." */
    struct where at;
    bool write;
    bool fixed; /* If this is set, the principal acts as `uid` and `gid` from now on. Otherwise that setting is kept. */
    uint32_t uid, gid;
    struct bytes key; /* public, PRINCIPAL_KEY_BYTES; or empty */
};

/*
 * Removes one grant of a principal, or gives NO_NODE if there is no such grant. It can also delete the whole principal
 * with its keys.
 */
struct op_revoke {
    struct bytes name;
    struct where at; /* An id of 0 deletes the principal. */
};

/* Adds a second key to a principal, or gives TOO_MANY if it has two. Without `key`, revokes all keys but the newest. */
struct op_rekey {
    struct bytes name;
    struct bytes key; /* as in op_grant, or empty */
    /*
     * The value for principal_info.ended_under. It is used only in an entry of the leader, which has no session and
     * does nothing else.
     */
    uint64_t ended_under[2];
};

enum member_change { MEMBER_ADD = 1, MEMBER_REMOVE = 2, MEMBER_REPLACE = 3 };

/*
 * Changes the list of members. A session requests a `change`, and the leader checks it. If the change is possible, the
 * leader first logs an entry of its own, which has the whole new list (replica/state/base/membership.h) but no session
 * and no `change`. That entry needs a majority of both the old and the new list. The leader then logs the request with
 * its result in `code`.
 */
struct op_set_members {
    enum member_change change;
    uint32_t id;
    struct bytes place; /* HOST:PEERPORT:CLIENTPORT; empty for REMOVE */
    bool observes;      /* for ADD: the member never votes */
    uint32_t code;      /* enum error: the leader's answer */
    struct bytes list;  /* only in the leader's own entry */
};

enum limits_mask { LIMITS_TREE = 1, LIMITS_TREE_DEFAULT = 2, LIMITS_FILE = 4, LIMITS_ALL = 7 };

/*
 * Sets the limits that `mask` selects (replica/state/tree_limit.h). The other fields must be 0, else INVALID.
 * The request needs a key with full access, and only replicas may set LIMITS_TREE_DEFAULT, else NOT_PERMITTED.
 */
struct op_set_limits {
    uint32_t mask;               /* enum limits_mask; not 0 */
    uint64_t tree_bytes;         /* 0 restores the default. Both sizes are at most LIMIT_TREE_BYTES. */
    uint64_t tree_default_bytes; /* what the member with the least memory has room for; not 0 */
    /* LIMIT_FILE_MIN_BYTES … LIMIT_FILE_BYTES; 0 restores the default, which is the latter. State version 13. */
    uint64_t file_bytes;
};

/*
 * Adds bytes to the session's draft (replica/state/state.h). An offset of 0 begins a new draft. Any other part must
 * continue the draft, else INVALID.
 */
struct op_draft {
    uint32_t size;     /* bytes of the whole draft; at most LIMIT_DRAFT_BYTES */
    uint32_t offset;   /* bytes of the parts before this one */
    struct bytes data; /* not empty */
};

/*
 * The result of a session's request that changes nothing. The leader logs this in place of the request, so that the
 * request's bytes take no room from the history. A client cannot submit it.
 */
struct op_result {
    uint32_t code;       /* enum error */
    uint32_t failed;     /* as result.failed */
    uint64_t id;         /* as result.id */
    uint32_t draft_size; /* If this is not 0, the request was a part of a draft, and the rest is refused as well. */
};

/* flock(2) and fcntl(2) locks do not see each other. */
enum lock_space { LOCK_FLOCK = 1, LOCK_POSIX = 2 };

/*
 * Locks a file or directory, or a range of it, for (session, space, owner). Locks are granted in the order of the
 * requests. The result's code is one of these:
 *
 *     OK          The lock is held.
 *     LOCK_WAITS  The lock waits in the queue (`wait`). A CHANGE_LOCK reports the grant.
 *     LOCKED      Another owner holds the lock or asked first.
 *     DEADLOCK    Waiting would cause a deadlock (POSIX only).
 *     NO_LOCKS    There are too many locks.
 *     NO_NODE     The znode is unknown.
 *
 * A lock is named by the zxid of the entry that requested it (result.zxid). From state version 6 on, a deleted znode
 * can be locked too, where older versions give NO_NODE. Programs need that: they lock an open file, and then check
 * whether the name still leads to it.
 *
 * An owner's own locks never block it. In a range that it has already locked, the new kind replaces the old. A flock
 * that changes its kind and has to wait releases the old lock first, as flock(2) does.
 */
struct op_lock {
    uint64_t id; /* the znode */
    enum lock_space space;
    bool exclusive; /* else shared */
    bool wait;
    /* The asker works under another owner's shared lock, for which the waiters may be waiting. So only holders can keep
     * this request out. It is ignored for an exclusive lock. State version 18. */
    bool nested;
    /* a number that the session chooses: of the open file description (FLOCK) or the file table (POSIX) */
    uint64_t owner;
    uint64_t handle;      /* the open file description through which the lock was requested */
    uint64_t start, end;  /* bytes, both included, start <= end; FLOCK: 0, UINT64_MAX */
    uint32_t pid;         /* `pid` and `command` identify the process, for display. */
    struct bytes command; /* at most LIMIT_COMMAND_BYTES, no NUL */
};

enum unlock_scope {
    UNLOCK_RANGE = 1,  /* releases what `owner` holds in the range, splitting locks if necessary; waiters stay */
    UNLOCK_OWNER = 2,  /* all that `owner` holds or waits for on the znode, in this space */
    UNLOCK_HANDLE = 3, /* all that was acquired, or is waited for, through `handle`, in both spaces, on the znode */
    UNLOCK_WAITER = 4, /* the waiter named `lock`; NO_NODE if it no longer waits (it may have been granted) */
};

/*
 * Releases locks of the entry's session. It succeeds even if there are none, except with UNLOCK_WAITER. It also works
 * for a deleted znode, whose locks last until they are released.
 */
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

/* The result's id and name are those of the last operation. The changes report all operations. */
struct op_multi {
    const struct request *ops;
    size_t count;
};

struct request {
    enum op_kind kind;
    /*
     * If this is not 0, the request's data, paths and ACL lists are in the session's draft, and this many bytes at the
     * draft's end describe them. It is ignored in the operations of a multi. State version 13.
     */
    uint32_t drafted;
    /* The request does not end the session's draft. It is ignored in the operations of a multi. State version 14. */
    bool beside_draft;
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
        struct op_draft draft;
        struct op_result result;
        struct op_credential credential;
        struct op_lock lock;
        struct op_unlock unlock;
    };
};

/* How the stamps of entries relate to clocks. replica/runtime/loop/timekeeper.h has the rules. */
struct time_base {
    int64_t offset_ns;     /* an entry's date is its stamp plus this */
    uint64_t boot;         /* identifies the current boot of the leader's host; 0 if unknown */
    int64_t boot_stamp_ns; /* the stamp of the moment at which that host booted */
};

#define AUTHOR_PID_UNKNOWN UINT32_MAX /* Only the uid is known, as of a process in another pid namespace. */

/*
 * The process that made a request, as its mount or pactctl reports it. The author is shown by `pactctl log` and decides
 * nothing. The host and the principal are those of the entry's session.
 */
struct author {
    uint32_t uid;
    uint32_t pid;                          /* 0 if there is no author, and then the other fields are ignored */
    char command[LIMIT_COMMAND_BYTES + 1]; /* NUL-terminated; only LIMIT_AUTHOR_COMMAND_BYTES of it are encoded */
};

/*
 * A request in the log. The entries of a session are numbered 1, 2, 3… The replicas' own entries (session creation,
 * expiry, TTL, cluster id) have session 0 and number 0, and their results are not kept. Only replicas may submit
 * CREATE_SESSION, TAKE_SESSION, SET_STATE_VERSION, SET_CLUSTER and SET_MEMBER, and a session may close only itself.
 * Anything else gives NOT_PERMITTED.
 */
struct entry {
    uint64_t zxid;    /* epoch << 32 | counter */
    int64_t stamp_ns; /* elapsed time: it never goes back, and equals the date until a clock jumps */
    uint64_t session; /* 0: none */
    uint64_t number;
    uint64_t awaited; /* the lowest number whose result this session still waits for */
    struct request request;
    bool has_base; /* `base` applies from this entry on (only from state version 12) */
    struct time_base base;
    struct author author; /* only from state version 13 */
};

#endif
