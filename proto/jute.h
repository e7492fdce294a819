/* jute.h - the records of ZooKeeper's client protocol (3.4 to 3.9) as plain structs, read from memory and written to
 * it.
 *
 * It serves both ends: a server reads requests and writes replies, a client the reverse. One table, jute_fields.c,
 * names the fields of each record, for reading and for writing. A connection carries frames: four bytes of length, then
 *
 *   client: zk_connect                                    server: zk_connected
 *           zk_request_header, the request's fields               zk_reply_header, the reply's fields if error is 0
 *
 * Numbers are big-endian. Nothing is allocated and nothing is copied: what was read borrows from the bytes it was read
 * from. No text is checked for being UTF-8, nor a path for being one. The functions are pure. */
#ifndef PACT_JUTE_H
#define PACT_JUTE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Text or data. ZooKeeper tells "null" from "empty" and gives each back as it came. */
struct jute_bytes {
    const void *at;
    int32_t len; /* bytes; -1: null */
};

/* The items of a vector, still encoded: texts (jute_next_text), ACL entries (jute_next_acl) or ids. What
 * was read is sound to its last item. */
struct jute_list {
    int32_t count; /* items; -1: null, which has none */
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
    ZK_OP_CREATE = 1,
    ZK_OP_DELETE = 2,
    ZK_OP_EXISTS = 3,
    ZK_OP_GET_DATA = 4,
    ZK_OP_SET_DATA = 5,
    ZK_OP_GET_ACL = 6,
    ZK_OP_SET_ACL = 7,
    ZK_OP_GET_CHILDREN = 8,
    ZK_OP_SYNC = 9,
    ZK_OP_PING = 11,
    ZK_OP_GET_CHILDREN2 = 12,
    ZK_OP_CHECK = 13,
    ZK_OP_MULTI = 14,
    ZK_OP_CREATE2 = 15,
    ZK_OP_RECONFIG = 16,
    ZK_OP_CHECK_WATCHES = 17,
    ZK_OP_REMOVE_WATCHES = 18,
    ZK_OP_CREATE_CONTAINER = 19,
    ZK_OP_CREATE_TTL = 21,
    ZK_OP_MULTI_READ = 22,
    ZK_OP_AUTH = 100,
    ZK_OP_SET_WATCHES = 101,
    ZK_OP_SASL = 102,
    ZK_OP_GET_EPHEMERALS = 103,
    ZK_OP_GET_ALL_CHILDREN_NUMBER = 104,
    ZK_OP_SET_WATCHES2 = 105,
    ZK_OP_ADD_WATCH = 106,
    ZK_OP_WHO_AM_I = 107,
    ZK_OP_CLOSE_SESSION = -11,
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

/* "NONODE"; "UNKNOWN" for a number that is not in the table. Static. */
const char *zk_error_name(int32_t error);

/* Xids of what answers no request, or is answered out of turn. */
enum zk_xid { ZK_XID_EVENT = -1, ZK_XID_PING = -2, ZK_XID_AUTH = -4, ZK_XID_SET_WATCHES = -8 };

enum zk_perm { ZK_READ = 1, ZK_WRITE = 2, ZK_CREATE = 4, ZK_DELETE = 8, ZK_ADMIN = 16, ZK_ALL = 31 };

/* The flags of a create. They are kinds, not bits: CONTAINER and the TTLs stand alone. */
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

/* `kind` of addWatch, and that of checkWatches and removeWatches. */
enum zk_add_watch_mode { ZK_ADD_PERSISTENT = 0, ZK_ADD_PERSISTENT_RECURSIVE = 1 };
enum zk_watcher_type {
    ZK_WATCHER_CHILDREN = 1,
    ZK_WATCHER_DATA = 2,
    ZK_WATCHER_ANY = 3,
    ZK_WATCHER_PERSISTENT = 4,
    ZK_WATCHER_PERSISTENT_RECURSIVE = 5,
};

/* --- records --- */

enum { ZK_PASSWORD_BYTES = 16, ZK_STAT_BYTES = 68 };

struct zk_connect {
    int32_t protocol; /* any */
    int64_t seen_zxid;
    int32_t timeout_ms;
    int64_t session;            /* 0: a new one */
    struct jute_bytes password; /* any length: nothing is said of it here */
    bool has_read_only;         /* clients older than 3.4, and Go's, end before it; the answer must then as well */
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
    int32_t op; /* of enum zk_op, or unknown */
};

struct zk_reply_header {
    int32_t xid;
    int64_t zxid;
    int32_t error; /* of enum zk_error; if not 0 nothing follows */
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

/* Any request. Those that have no field: ping, closeSession, whoAmI. multi and multiRead: see jute_next_op. */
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

/* The fields of any reply. Those that have none: delete, ping, closeSession, auth, setWatches*, checkWatches,
 * removeWatches. */
struct zk_reply {
    int32_t op;             /* of the request */
    struct jute_bytes path; /* create*, sync */
    struct jute_bytes data; /* getData, reconfig, sasl */
    struct jute_list texts; /* getChildren, getChildren2: names; getEphemerals: paths */
    struct jute_list acl;   /* getACL */
    struct jute_list ids;   /* whoAmI */
    struct zk_stat stat;    /* create2, createContainer, createTTL, exists, getData, setData, getACL, setACL,
                               getChildren2, check, reconfig */
    int32_t number;         /* getAllChildrenNumber; addWatch: 0 */
};

/* --- reading --- */

/* What is left to read. Once something does not fit, `bad` stays true, nothing is left, and all that is read from then
 * on is zero and null: so a record is read as a whole and judged once. */
struct jute_reader {
    const uint8_t *at;
    size_t left; /* bytes */
    bool bad;
};

/* The length that a frame begins with: negative or over the limit of either side, and the connection must end. `at` has
 * four bytes. */
int32_t jute_frame_length(const void *at);

/* These return false if it is no such record. Bytes that follow a record are none of its business, as in ZooKeeper. */
bool jute_read_connect(struct jute_reader *reader, struct zk_connect *connect);
bool jute_read_connected(struct jute_reader *reader, struct zk_connected *connected);
bool jute_read_request_header(struct jute_reader *reader, struct zk_request_header *header);
bool jute_read_reply_header(struct jute_reader *reader, struct zk_reply_header *header);
bool jute_read_event(struct jute_reader *reader, struct zk_event *event);

/* The fields of the request, or the reply, of operation `op`; other fields become 0, false and null. ZK_OK;
 * ZK_MARSHALLINGERROR; ZK_UNIMPLEMENTED: there is no such operation. */
enum zk_error jute_read_request(struct jute_reader *reader, int32_t op, struct zk_request *request);
enum zk_error jute_read_reply(struct jute_reader *reader, int32_t op, struct zk_reply *reply);

/* The next operation of a multi or a multiRead (`multi`: which of the two). False at its end, or, with `reader->bad`,
 * if it is no such thing: a multi has create*, delete, setData and check, a multiRead getData and getChildren. */
bool jute_next_op(struct jute_reader *reader, int32_t multi, struct zk_request *request);
/* The next result of either. With an error, `reply->op` is ZK_OP_ERROR; createContainer and createTTL are create2. */
bool jute_next_result(struct jute_reader *reader, struct zk_reply *reply, int32_t *error);

/* Take the next item off a list; false: there is none. */
bool jute_next_text(struct jute_list *list, struct jute_bytes *text);
bool jute_next_acl(struct jute_list *list, struct zk_acl *acl);

/* Single fields, for records that are not the client protocol's (ZooKeeper's files). */
int32_t jute_read_int(struct jute_reader *reader);
int64_t jute_read_long(struct jute_reader *reader);
bool jute_read_flag(struct jute_reader *reader);
struct jute_bytes jute_read_bytes(struct jute_reader *reader);
struct jute_list jute_read_texts(struct jute_reader *reader);
struct jute_list jute_read_acls(struct jute_reader *reader);
struct jute_list jute_read_ids(struct jute_reader *reader);
struct zk_stat jute_read_stat(struct jute_reader *reader);

/* --- writing --- */

/* Room for what is written, the caller's. `len` goes on counting when the room ends, and nothing more is written then:
 * with a size of 0 it measures. */
struct jute_writer {
    uint8_t *at;
    size_t size; /* bytes */
    size_t len;  /* bytes written, or wanted: the caller compares it with `size` */
};

/* A frame around what is written between the two: begin returns what end needs. */
size_t jute_begin_frame(struct jute_writer *writer);
void jute_end_frame(struct jute_writer *writer, size_t begun);

void jute_write_connect(struct jute_writer *writer, const struct zk_connect *connect);
void jute_write_connected(struct jute_writer *writer, const struct zk_connected *connected);
void jute_write_request_header(struct jute_writer *writer, const struct zk_request_header *header);
void jute_write_reply_header(struct jute_writer *writer, const struct zk_reply_header *header);
void jute_write_event(struct jute_writer *writer, const struct zk_event *event);

/* The fields that `op` has. */
void jute_write_request(struct jute_writer *writer, const struct zk_request *request);
void jute_write_reply(struct jute_writer *writer, const struct zk_reply *reply);

/* A multi or multiRead is its operations, then the end; the answer its results, then the end. */
void jute_write_op(struct jute_writer *writer, const struct zk_request *request);
void jute_write_result(struct jute_writer *writer, const struct zk_reply *reply);
void jute_write_failure(struct jute_writer *writer, int32_t error); /* a result that is an error, or 0 */
void jute_write_multi_end(struct jute_writer *writer);

/* These write one item of a list, as jute_write_bytes does for a list of texts. */
void jute_write_acl(struct jute_writer *writer, const struct zk_acl *acl);
void jute_write_id(struct jute_writer *writer, const struct zk_id *id);

void jute_write_int(struct jute_writer *writer, int32_t number);
void jute_write_long(struct jute_writer *writer, int64_t number);
void jute_write_flag(struct jute_writer *writer, bool flag);
void jute_write_bytes(struct jute_writer *writer, struct jute_bytes bytes);
void jute_write_list(struct jute_writer *writer, const struct jute_list *list);
void jute_write_stat(struct jute_writer *writer, const struct zk_stat *stat);

#endif
