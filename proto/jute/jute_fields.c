#include "proto/jute/jute_fields.h"

enum { FIELDS_MAX = 7 }; /* with FIELD_END */

/* The fields of an operation's request or reply. */
struct shape {
    int32_t op;
    struct jute_field fields[FIELDS_MAX];
};

#define IN(type, record, member)                                                                                       \
    {                                                                                                                  \
        FIELD_##type, offsetof(struct record, member)                                                                  \
    }

const struct jute_field jute_stat_fields[] = {
    IN(LONG, zk_stat, czxid),     IN(LONG, zk_stat, mzxid),   IN(LONG, zk_stat, ctime_ms), IN(LONG, zk_stat, mtime_ms),
    IN(INT, zk_stat, version),    IN(INT, zk_stat, cversion), IN(INT, zk_stat, aversion),  IN(LONG, zk_stat, owner),
    IN(INT, zk_stat, data_bytes), IN(INT, zk_stat, children), IN(LONG, zk_stat, pzxid),    {FIELD_END, 0},
};

const struct jute_field jute_connect_fields[] = {
    IN(INT, zk_connect, protocol), IN(LONG, zk_connect, seen_zxid), IN(INT, zk_connect, timeout_ms),
    IN(LONG, zk_connect, session), IN(BYTES, zk_connect, password), {FIELD_END, 0},
};

const struct jute_field jute_connected_fields[] = {
    IN(INT, zk_connected, protocol),
    IN(INT, zk_connected, timeout_ms),
    IN(LONG, zk_connected, session),
    IN(BYTES, zk_connected, password),
    {FIELD_END, 0},
};

const struct jute_field jute_request_header_fields[] = {
    IN(INT, zk_request_header, xid),
    IN(INT, zk_request_header, op),
    {FIELD_END, 0},
};

const struct jute_field jute_reply_header_fields[] = {
    IN(INT, zk_reply_header, xid),
    IN(LONG, zk_reply_header, zxid),
    IN(INT, zk_reply_header, error),
    {FIELD_END, 0},
};

const struct jute_field jute_event_fields[] = {
    IN(INT, zk_event, type),
    IN(INT, zk_event, state),
    IN(BYTES, zk_event, path),
    {FIELD_END, 0},
};

#define LISTED(...) __VA_ARGS__
#define NONE                                                                                                           \
    {                                                                                                                  \
        FIELD_END, 0                                                                                                   \
    }

#define PATH       IN(BYTES, zk_request, path)
#define DATA       IN(BYTES, zk_request, data)
#define ACL        IN(ACLS, zk_request, acl)
#define FLAGS      IN(INT, zk_request, flags)
#define TTL        IN(LONG, zk_request, ttl_ms)
#define VERSION    IN(INT, zk_request, version)
#define WATCH      IN(FLAG, zk_request, watch)
#define KIND       IN(INT, zk_request, kind)
#define SCHEME     IN(BYTES, zk_request, scheme)
#define JOINING    IN(BYTES, zk_request, joining)
#define LEAVING    IN(BYTES, zk_request, leaving)
#define MEMBERS    IN(BYTES, zk_request, members)
#define CONFIG     IN(LONG, zk_request, config)
#define SEEN       IN(LONG, zk_request, seen_zxid)
#define LIST(n)    IN(TEXTS, zk_request, watches[n])
#define ONE_TIME   LIST(ZK_LIST_DATA), LIST(ZK_LIST_EXIST), LIST(ZK_LIST_CHILD)
#define PERSISTENT LIST(ZK_LIST_PERSISTENT), LIST(ZK_LIST_PERSISTENT_RECURSIVE)

#define X(name, number, abbreviation, kind, multi, handler, request, reply) {number, {LISTED request}},
static const struct shape requests[] = {ZK_OPCODE_TABLE(X)};
#undef X

#undef PATH
#undef DATA
#undef ACL
#define PATH    IN(BYTES, zk_reply, path)
#define DATA    IN(BYTES, zk_reply, data)
#define ACL     IN(ACLS, zk_reply, acl)
#define TEXTS   IN(TEXTS, zk_reply, texts)
#define IDS     IN(IDS, zk_reply, ids)
#define STAT    IN(STAT, zk_reply, stat)
#define NUMBER  IN(INT, zk_reply, number)
#define RESULTS IN(RESULTS, zk_reply, results)

#define X(name, number, abbreviation, kind, multi, handler, request, reply) {number, {LISTED reply}},
static const struct shape replies[] = {ZK_OPCODE_TABLE(X)};
#undef X

static const struct jute_field no_fields[] = {{FIELD_END, 0}};

/* Returns the fields of `op` in a table, or NULL if it is not listed. */
static const struct jute_field *shape_fields(const struct shape *shapes, size_t count, int32_t op)
{
    for (size_t i = 0; i < count; i++)
        if (shapes[i].op == op)
            return shapes[i].fields;
    return NULL;
}

const struct jute_field *jute_request_fields(int32_t op)
{
    return shape_fields(requests, sizeof requests / sizeof *requests, op);
}

const struct jute_field *jute_reply_fields(int32_t op)
{
    return shape_fields(replies, sizeof replies / sizeof *replies, op);
}

const struct jute_field *jute_result_fields(int32_t op)
{
    return op == ZK_OP_CHECK ? no_fields : jute_reply_fields(op);
}

bool jute_multi_has(int32_t multi, int32_t op)
{
    enum { IN_ALONE = 0, IN_MULTI = ZK_OP_MULTI, IN_MULTI_READ = ZK_OP_MULTI_READ };
#define X(name, number, abbreviation, kind, within, ...) {number, IN_##within},
    static const int32_t rows[][2] = {ZK_OPCODE_TABLE(X)};
#undef X
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (rows[i][0] == op)
            return rows[i][1] == multi;
    return false;
}
