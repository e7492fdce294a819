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

const struct jute_field jute_multi_head_fields[] = {
    IN(INT, jute_multi_head, op),
    IN(FLAG, jute_multi_head, done),
    IN(INT, jute_multi_head, error),
    {FIELD_END, 0},
};

#define PATH    IN(BYTES, zk_request, path)
#define DATA    IN(BYTES, zk_request, data)
#define ACL     IN(ACLS, zk_request, acl)
#define FLAGS   IN(INT, zk_request, flags)
#define VERSION IN(INT, zk_request, version)
#define WATCH   IN(FLAG, zk_request, watch)
#define KIND    IN(INT, zk_request, kind)
#define SEEN    IN(LONG, zk_request, seen_zxid)
#define LIST(n) IN(TEXTS, zk_request, watches[n])

static const struct shape requests[] = {
    {ZK_OP_CREATE, {PATH, DATA, ACL, FLAGS}},
    {ZK_OP_CREATE2, {PATH, DATA, ACL, FLAGS}},
    {ZK_OP_CREATE_CONTAINER, {PATH, DATA, ACL, FLAGS}},
    {ZK_OP_CREATE_TTL, {PATH, DATA, ACL, FLAGS, IN(LONG, zk_request, ttl_ms)}},
    {ZK_OP_DELETE, {PATH, VERSION}},
    {ZK_OP_EXISTS, {PATH, WATCH}},
    {ZK_OP_GET_DATA, {PATH, WATCH}},
    {ZK_OP_SET_DATA, {PATH, DATA, VERSION}},
    {ZK_OP_GET_ACL, {PATH}},
    {ZK_OP_SET_ACL, {PATH, ACL, VERSION}},
    {ZK_OP_GET_CHILDREN, {PATH, WATCH}},
    {ZK_OP_GET_CHILDREN2, {PATH, WATCH}},
    {ZK_OP_SYNC, {PATH}},
    {ZK_OP_PING, {{FIELD_END, 0}}},
    {ZK_OP_CHECK, {PATH, VERSION}},
    {ZK_OP_MULTI, {{FIELD_END, 0}}},
    {ZK_OP_MULTI_READ, {{FIELD_END, 0}}},
    {ZK_OP_RECONFIG,
     {IN(BYTES, zk_request, joining), IN(BYTES, zk_request, leaving), IN(BYTES, zk_request, members),
      IN(LONG, zk_request, config)}},
    {ZK_OP_CHECK_WATCHES, {PATH, KIND}},
    {ZK_OP_REMOVE_WATCHES, {PATH, KIND}},
    {ZK_OP_AUTH, {KIND, IN(BYTES, zk_request, scheme), DATA}},
    {ZK_OP_SET_WATCHES, {SEEN, LIST(ZK_LIST_DATA), LIST(ZK_LIST_EXIST), LIST(ZK_LIST_CHILD)}},
    {ZK_OP_SET_WATCHES2,
     {SEEN, LIST(ZK_LIST_DATA), LIST(ZK_LIST_EXIST), LIST(ZK_LIST_CHILD), LIST(ZK_LIST_PERSISTENT),
      LIST(ZK_LIST_PERSISTENT_RECURSIVE)}},
    {ZK_OP_SASL, {DATA}},
    {ZK_OP_GET_EPHEMERALS, {PATH}},
    {ZK_OP_GET_ALL_CHILDREN_NUMBER, {PATH}},
    {ZK_OP_ADD_WATCH, {PATH, KIND}},
    {ZK_OP_WHO_AM_I, {{FIELD_END, 0}}},
    {ZK_OP_CLOSE_SESSION, {{FIELD_END, 0}}},
};

#undef PATH
#undef DATA
#undef ACL
#define PATH  IN(BYTES, zk_reply, path)
#define DATA  IN(BYTES, zk_reply, data)
#define TEXTS IN(TEXTS, zk_reply, texts)
#define STAT  IN(STAT, zk_reply, stat)

/* The reply of an operation that is not listed has no fields. */
static const struct shape replies[] = {
    {ZK_OP_CREATE, {PATH}},
    {ZK_OP_CREATE2, {PATH, STAT}},
    {ZK_OP_CREATE_CONTAINER, {PATH, STAT}},
    {ZK_OP_CREATE_TTL, {PATH, STAT}},
    {ZK_OP_EXISTS, {STAT}},
    {ZK_OP_GET_DATA, {DATA, STAT}},
    {ZK_OP_SET_DATA, {STAT}},
    {ZK_OP_GET_ACL, {IN(ACLS, zk_reply, acl), STAT}},
    {ZK_OP_SET_ACL, {STAT}},
    {ZK_OP_GET_CHILDREN, {TEXTS}},
    {ZK_OP_GET_CHILDREN2, {TEXTS, STAT}},
    {ZK_OP_SYNC, {PATH}},
    {ZK_OP_CHECK, {STAT}},
    {ZK_OP_RECONFIG, {DATA, STAT}},
    {ZK_OP_SASL, {DATA}},
    {ZK_OP_GET_EPHEMERALS, {TEXTS}},
    {ZK_OP_GET_ALL_CHILDREN_NUMBER, {IN(INT, zk_reply, number)}},
    {ZK_OP_ADD_WATCH, {IN(INT, zk_reply, number)}},
    {ZK_OP_WHO_AM_I, {IN(IDS, zk_reply, ids)}},
};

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
    const struct jute_field *fields = shape_fields(replies, sizeof replies / sizeof *replies, op);
    return fields == NULL && jute_request_fields(op) != NULL ? no_fields : fields;
}

const struct jute_field *jute_result_fields(int32_t op)
{
    return op == ZK_OP_CHECK ? no_fields : jute_reply_fields(op);
}
