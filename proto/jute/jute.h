/*
 * jute.h - encodes and decodes the records of ZooKeeper's client protocol (3.4 to 3.9) as plain structs.
 *
 * Servers and clients both use these functions. One table, jute_fields.c, lists the fields of each record for reading
 * and for writing. A connection carries frames. Each frame has a length of four bytes, followed by one of these:
 *
 *     client: zk_connect                                 server: zk_connected
 *             zk_request_header, the request's fields            zk_reply_header, the reply's fields if error is 0
 *
 * Numbers are big-endian. Nothing is allocated or copied, so a decoded record borrows from its input. Texts are not
 * checked for valid UTF-8, and paths are not validated. The functions are pure.
 */
#ifndef PACT_JUTE_H
#define PACT_JUTE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/jute/jute_opcodes.h"

/* Text or data. ZooKeeper distinguishes null from empty, and preserves the difference. */
struct jute_bytes {
    const void *at;
    int32_t len; /* bytes; -1: null */
};

/*
 * The items of a vector, still encoded: texts (jute_next_text), ACL entries (jute_next_acl) or ids. In a list that a
 * reader has returned, every item is known to be well formed.
 */
struct jute_list {
    int32_t count; /* the number of items, or -1 for a null list */
    const uint8_t *at;
    size_t len; /* bytes */
};

struct zk_id {
    struct jute_bytes scheme, id; /* "world" and "anyone" */
};

struct zk_acl {
    int32_t perms; /* of enum zk_perm */
    struct zk_id who;
};

struct zk_stat {
    int64_t czxid, mzxid;
    int64_t ctime_ms, mtime_ms; /* since 1970 */
    int32_t version, cversion, aversion;
    int64_t owner; /* the session of an ephemeral, else 0 */
    int32_t data_bytes, children;
    int64_t pzxid;
};

/* --- numbers --- */

enum zk_op {
    ZK_OP_ERROR = -1, /* only in a multi's results */
#define X(name, number, ...) ZK_OP_##name = number,
    ZK_OPCODE_TABLE(X)
#undef X
};

/* X(name, number): KeeperException.Code. */
#define ZK_ERROR_TABLE(X)                                                                                              \
    X(OK, 0)                                                                                                           \
    X(SYSTEMERROR, -1)                                                                                                 \
    X(RUNTIMEINCONSISTENCY, -2)                                                                                        \
    X(DATAINCONSISTENCY, -3)                                                                                           \
    X(CONNECTIONLOSS, -4)                                                                                              \
    X(MARSHALLINGERROR, -5)                                                                                            \
    X(UNIMPLEMENTED, -6)                                                                                               \
    X(OPERATIONTIMEOUT, -7)                                                                                            \
    X(BADARGUMENTS, -8)                                                                                                \
    X(UNKNOWNSESSION, -12)                                                                                             \
    X(NEWCONFIGNOQUORUM, -13)                                                                                          \
    X(RECONFIGINPROGRESS, -14)                                                                                         \
    X(APIERROR, -100)                                                                                                  \
    X(NONODE, -101)                                                                                                    \
    X(NOAUTH, -102)                                                                                                    \
    X(BADVERSION, -103)                                                                                                \
    X(NOCHILDRENFOREPHEMERALS, -108)                                                                                   \
    X(NODEEXISTS, -110)                                                                                                \
    X(NOTEMPTY, -111)                                                                                                  \
    X(SESSIONEXPIRED, -112)                                                                                            \
    X(INVALIDCALLBACK, -113)                                                                                           \
    X(INVALIDACL, -114)                                                                                                \
    X(AUTHFAILED, -115)                                                                                                \
    X(SESSIONMOVED, -118)                                                                                              \
    X(NOTREADONLY, -119)                                                                                               \
    X(EPHEMERALONLOCALSESSION, -120)                                                                                   \
    X(NOWATCHER, -121)                                                                                                 \
    X(REQUESTTIMEOUT, -122)                                                                                            \
    X(RECONFIGDISABLED, -123)                                                                                          \
    X(SESSIONCLOSEDREQUIRESASLAUTH, -124)                                                                              \
    X(QUOTAEXCEEDED, -125)                                                                                             \
    X(THROTTLEDOP, -127)

enum zk_error {
#define X(name, number) ZK_##name = number,
    ZK_ERROR_TABLE(X)
#undef X
};

/* Returns a static name such as "NONODE", or "UNKNOWN" for a number that is not in the table. */
const char *zk_error_name(int32_t error);

/* The special xids of events, and of requests that may be answered out of order. */
enum zk_xid { ZK_XID_EVENT = -1, ZK_XID_PING = -2, ZK_XID_AUTH = -4, ZK_XID_SET_WATCHES = -8 };

enum zk_perm { ZK_READ = 1, ZK_WRITE = 2, ZK_CREATE = 4, ZK_DELETE = 8, ZK_ADMIN = 16, ZK_ALL = 31 };

/* The flags of a create. They are an enumeration and cannot be combined as bits. */
enum zk_create_mode {
    ZK_PERSISTENT = 0,
    ZK_EPHEMERAL = 1,
    ZK_PERSISTENT_SEQUENTIAL = 2,
    ZK_EPHEMERAL_SEQUENTIAL = 3,
    ZK_CONTAINER = 4,
    ZK_PERSISTENT_TTL = 5,
    ZK_PERSISTENT_SEQUENTIAL_TTL = 6,
};

enum zk_event_type {
    ZK_EVENT_CREATED = 1,
    ZK_EVENT_DELETED = 2,
    ZK_EVENT_DATA_CHANGED = 3,
    ZK_EVENT_CHILDREN_CHANGED = 4,
};

enum zk_event_state { ZK_STATE_CONNECTED = 3 };

/* The values of zk_request.kind: first for addWatch, then for checkWatches and removeWatches. */
enum zk_add_watch_mode { ZK_ADD_PERSISTENT = 0, ZK_ADD_PERSISTENT_RECURSIVE = 1 };
enum zk_watcher_type {
    ZK_WATCHER_CHILDREN = 1,
    ZK_WATCHER_DATA = 2,
    ZK_WATCHER_ANY = 3,
    ZK_WATCHER_PERSISTENT = 4,
    ZK_WATCHER_PERSISTENT_RECURSIVE = 5,
};

/* --- records --- */

enum { ZK_PASSWORD_BYTES = 16, ZK_STAT_BYTES = 68, ZK_REQUEST_HEADER_BYTES = 8 };

struct zk_connect {
    int32_t protocol; /* any value is accepted */
    int64_t seen_zxid;
    int32_t timeout_ms;
    int64_t session;            /* 0 requests a new session. */
    struct jute_bytes password; /* The length is not checked here. */
    bool has_read_only; /* Clients before 3.4 and the Go client omit read_only. The reply must then omit it too. */
    bool read_only;
};

struct zk_connected {
    int32_t protocol;   /* 0 */
    int32_t timeout_ms; /* 0: the session has expired */
    int64_t session;
    struct jute_bytes password;
    bool has_read_only, read_only;
};

struct zk_request_header {
    int32_t xid;
    int32_t op; /* a value of enum zk_op, or an unknown number */
};

struct zk_reply_header {
    int32_t xid;
    int64_t zxid;
    int32_t error; /* enum zk_error; if it is not 0, no fields follow */
};

/* An event's header has xid ZK_XID_EVENT. */
struct zk_event {
    int32_t type, state; /* of enum zk_event_type, zk_event_state */
    struct jute_bytes path;
};

/* The lists of setWatches (the first three) and setWatches2. */
enum zk_watch_list {
    ZK_LIST_DATA,
    ZK_LIST_EXIST,
    ZK_LIST_CHILD,
    ZK_LIST_PERSISTENT,
    ZK_LIST_PERSISTENT_RECURSIVE,
    ZK_WATCH_LISTS
};

/* The fields of all requests. ping, closeSession and whoAmI have none. For multi and multiRead, see jute_next_op. */
struct zk_request {
    int32_t op;
    struct jute_bytes path;                      /* getEphemerals: a prefix */
    struct jute_bytes data;                      /* create*, setData; auth: the credentials; sasl: the token */
    struct jute_list acl;                        /* create*, setACL */
    int32_t flags;                               /* create*: enum zk_create_mode, or unknown */
    int64_t ttl_ms;                              /* createTTL */
    int32_t version;                             /* delete, setData, setACL, check; -1: any */
    bool watch;                                  /* exists, getData, getChildren, getChildren2 */
    int32_t kind;                                /* addWatch, checkWatches, removeWatches; auth: always 0 */
    struct jute_bytes scheme;                    /* auth */
    int64_t seen_zxid;                           /* setWatches* */
    struct jute_list watches[ZK_WATCH_LISTS];    /* setWatches*: texts */
    struct jute_bytes joining, leaving, members; /* reconfig */
    int64_t config;                              /* reconfig: the version it is meant for */
};

/*
 * The fields of all replies. delete, ping, closeSession, auth, setWatches*, checkWatches and removeWatches have none.
 */
struct zk_reply {
    int32_t op;                /* of the request */
    struct jute_bytes path;    /* create*, sync */
    struct jute_bytes data;    /* getData, reconfig, sasl */
    struct jute_list texts;    /* getChildren, getChildren2: names; getEphemerals: paths */
    struct jute_list acl;      /* getACL */
    struct jute_list ids;      /* whoAmI */
    struct zk_stat stat;       /* create2, createContainer, createTTL, exists, getData, setData, getACL, setACL,
                                  getChildren2, check, reconfig */
    int32_t number;            /* getAllChildrenNumber; addWatch: 0 */
    struct jute_bytes results; /* multiRead: the encoded results, for writing only. */
};

/* --- reading --- */

/*
 * The input that is left to read. After a read past the end, `bad` stays true and all further reads give zero or null.
 * The caller can therefore read a whole record and check `bad` once.
 */
struct jute_reader {
    const uint8_t *at;
    size_t left; /* bytes */
    bool bad;
};

/*
 * Decodes the four-byte length of a frame. The caller must close the connection if the length is negative or too large.
 */
int32_t jute_frame_length(const void *at);

/* These return false if the record is malformed. As in ZooKeeper, bytes after the record are ignored. */
bool jute_read_connect(struct jute_reader *reader, struct zk_connect *connect);
bool jute_read_connected(struct jute_reader *reader, struct zk_connected *connected);
bool jute_read_request_header(struct jute_reader *reader, struct zk_request_header *header);
bool jute_read_reply_header(struct jute_reader *reader, struct zk_reply_header *header);

/*
 * These two read the fields of the request or reply of operation `op`, and set all other fields to 0, false or null.
 * They return ZK_OK, ZK_MARSHALLINGERROR, or ZK_UNIMPLEMENTED for an unknown operation.
 */
enum zk_error jute_read_request(struct jute_reader *reader, int32_t op, struct zk_request *request);
enum zk_error jute_read_reply(struct jute_reader *reader, int32_t op, struct zk_reply *reply);

/*
 * Reads the next operation. `multi` is ZK_OP_MULTI or ZK_OP_MULTI_READ, and jute_opcodes.h says what each may contain.
 * Returns false at the end. For a malformed or forbidden operation, it returns false and sets `reader->bad`.
 */
bool jute_next_op(struct jute_reader *reader, int32_t multi, struct zk_request *request);

/* These two remove the next item from a list and return it. They return false at the end. */
bool jute_next_text(struct jute_list *list, struct jute_bytes *text);
bool jute_next_acl(struct jute_list *list, struct zk_acl *acl);

/* These read single fields, for records outside the client protocol, such as those in ZooKeeper's data files. */
int32_t jute_read_int(struct jute_reader *reader);
int64_t jute_read_long(struct jute_reader *reader);
bool jute_read_flag(struct jute_reader *reader);
struct jute_bytes jute_read_bytes(struct jute_reader *reader);
struct jute_list jute_read_texts(struct jute_reader *reader);
struct jute_list jute_read_acls(struct jute_reader *reader);
struct jute_list jute_read_ids(struct jute_reader *reader);
struct zk_stat jute_read_stat(struct jute_reader *reader);

/* --- writing --- */

/*
 * Writes into the caller's buffer. When the buffer is full, nothing more is written but `len` keeps counting. A writer
 * with size 0 therefore measures a record.
 */
struct jute_writer {
    uint8_t *at;
    size_t size; /* bytes */
    size_t len;  /* bytes written or needed; the caller compares it with `size` */
};

/* These two put a frame around what is written between them. Pass the result of the first to the second. */
size_t jute_begin_frame(struct jute_writer *writer);
void jute_end_frame(struct jute_writer *writer, size_t begun);

void jute_write_connect(struct jute_writer *writer, const struct zk_connect *connect);
void jute_write_connected(struct jute_writer *writer, const struct zk_connected *connected);
void jute_write_request_header(struct jute_writer *writer, const struct zk_request_header *header);
void jute_write_reply_header(struct jute_writer *writer, const struct zk_reply_header *header);
void jute_write_event(struct jute_writer *writer, const struct zk_event *event);

/* These two write the fields that belong to the operation in `op`. */
void jute_write_request(struct jute_writer *writer, const struct zk_request *request);
void jute_write_reply(struct jute_writer *writer, const struct zk_reply *reply);

/*
 * Write the reply to a multi or multiRead as its results, followed by jute_write_multi_end.
 */
void jute_write_result(struct jute_writer *writer, const struct zk_reply *reply);
void jute_write_failure(struct jute_writer *writer, int32_t error); /* `error` may be 0. */
void jute_write_multi_end(struct jute_writer *writer);

/* These write one item of a list, as jute_write_bytes does for a list of texts. */
void jute_write_acl(struct jute_writer *writer, const struct zk_acl *acl);
void jute_write_id(struct jute_writer *writer, const struct zk_id *id);

void jute_write_int(struct jute_writer *writer, int32_t number);
void jute_write_long(struct jute_writer *writer, int64_t number);
void jute_write_flag(struct jute_writer *writer, bool flag);
void jute_write_bytes(struct jute_writer *writer, struct jute_bytes bytes);
void jute_write_encoded(struct jute_writer *writer, struct jute_bytes bytes); /* without a length */
void jute_write_list(struct jute_writer *writer, const struct jute_list *list);
void jute_write_stat(struct jute_writer *writer, const struct zk_stat *stat);

#endif
