#include "proto/jute/jute_fields.h"

#include <assert.h>

/* --- reading --- */

static bool read_fields(struct jute_reader *reader, const struct jute_field *fields, void *record);

struct zk_stat jute_read_stat(struct jute_reader *reader)
{
    struct zk_stat stat;
    read_fields(reader, jute_stat_fields, &stat);
    return stat;
}

static void read_field(struct jute_reader *reader, enum jute_field_type type, void *to)
{
    switch (type) {
    case FIELD_INT:
        *(int32_t *)to = jute_read_int(reader);
        break;
    case FIELD_LONG:
        *(int64_t *)to = jute_read_long(reader);
        break;
    case FIELD_FLAG:
        *(bool *)to = jute_read_flag(reader);
        break;
    case FIELD_BYTES:
        *(struct jute_bytes *)to = jute_read_bytes(reader);
        break;
    case FIELD_TEXTS:
        *(struct jute_list *)to = jute_read_texts(reader);
        break;
    case FIELD_ACLS:
        *(struct jute_list *)to = jute_read_acls(reader);
        break;
    case FIELD_IDS:
        *(struct jute_list *)to = jute_read_ids(reader);
        break;
    case FIELD_STAT:
        *(struct zk_stat *)to = jute_read_stat(reader);
        break;
    case FIELD_RESULTS:
    case FIELD_END:
        break;
    }
}

/* Returns false if the input ends early or is malformed. */
static bool read_fields(struct jute_reader *reader, const struct jute_field *fields, void *record)
{
    for (; fields->type != FIELD_END; fields++)
        read_field(reader, fields->type, (char *)record + fields->offset);
    return !reader->bad;
}

bool jute_read_connect(struct jute_reader *reader, struct zk_connect *connect)
{
    const bool whole = read_fields(reader, jute_connect_fields, connect);
    connect->has_read_only = reader->left > 0;
    connect->read_only = connect->has_read_only && jute_read_flag(reader);
    return whole;
}

bool jute_read_connected(struct jute_reader *reader, struct zk_connected *connected)
{
    const bool whole = read_fields(reader, jute_connected_fields, connected);
    connected->has_read_only = reader->left > 0;
    connected->read_only = connected->has_read_only && jute_read_flag(reader);
    return whole;
}

bool jute_read_request_header(struct jute_reader *reader, struct zk_request_header *header)
{
    return read_fields(reader, jute_request_header_fields, header);
}

bool jute_read_reply_header(struct jute_reader *reader, struct zk_reply_header *header)
{
    return read_fields(reader, jute_reply_header_fields, header);
}

#define NO_BYTES                                                                                                       \
    {                                                                                                                  \
        NULL, -1                                                                                                       \
    }
#define NO_LIST                                                                                                        \
    {                                                                                                                  \
        -1, NULL, 0                                                                                                    \
    }
static const struct zk_request no_request = {
    .path = NO_BYTES,
    .data = NO_BYTES,
    .acl = NO_LIST,
    .scheme = NO_BYTES,
    .watches = {NO_LIST, NO_LIST, NO_LIST, NO_LIST, NO_LIST},
    .joining = NO_BYTES,
    .leaving = NO_BYTES,
    .members = NO_BYTES,
};
static const struct zk_reply no_reply = {
    .path = NO_BYTES, .data = NO_BYTES, .texts = NO_LIST, .acl = NO_LIST, .ids = NO_LIST};

enum zk_error jute_read_request(struct jute_reader *reader, int32_t op, struct zk_request *request)
{
    *request = no_request;
    request->op = op;
    const struct jute_field *fields = jute_request_fields(op);
    if (fields == NULL)
        return ZK_UNIMPLEMENTED;
    return read_fields(reader, fields, request) ? ZK_OK : ZK_MARSHALLINGERROR;
}

enum zk_error jute_read_reply(struct jute_reader *reader, int32_t op, struct zk_reply *reply)
{
    *reply = no_reply;
    reply->op = op;
    const struct jute_field *fields = jute_reply_fields(op);
    if (fields == NULL)
        return ZK_UNIMPLEMENTED;
    return read_fields(reader, fields, reply) ? ZK_OK : ZK_MARSHALLINGERROR;
}

/* --- a multi --- */

/* Reads the header of the next operation or result. Returns false at the end or if the header is incomplete. */
static bool read_multi_head(struct jute_reader *reader, struct jute_multi_head *head)
{
    head->op = jute_read_int(reader);
    head->done = jute_read_flag(reader);
    head->error = jute_read_int(reader);
    return !reader->bad && !head->done;
}

static bool reader_fail(struct jute_reader *reader)
{
    *reader = (struct jute_reader){reader->at, 0, true};
    return false;
}

bool jute_next_op(struct jute_reader *reader, int32_t multi, struct zk_request *request)
{
    struct jute_multi_head head = {0};
    if (!read_multi_head(reader, &head))
        return false;
    if (!jute_multi_has(multi, head.op))
        return reader_fail(reader);
    return jute_read_request(reader, head.op, request) == ZK_OK;
}

/* --- writing --- */

static void write_fields(struct jute_writer *writer, const struct jute_field *fields, const void *record);

void jute_write_stat(struct jute_writer *writer, const struct zk_stat *stat)
{
    write_fields(writer, jute_stat_fields, stat);
}

static void write_field(struct jute_writer *writer, enum jute_field_type type, const void *from)
{
    switch (type) {
    case FIELD_INT:
        jute_write_int(writer, *(const int32_t *)from);
        break;
    case FIELD_LONG:
        jute_write_long(writer, *(const int64_t *)from);
        break;
    case FIELD_FLAG:
        jute_write_flag(writer, *(const bool *)from);
        break;
    case FIELD_BYTES:
        jute_write_bytes(writer, *(const struct jute_bytes *)from);
        break;
    case FIELD_TEXTS:
    case FIELD_ACLS:
    case FIELD_IDS:
        jute_write_list(writer, from);
        break;
    case FIELD_STAT:
        jute_write_stat(writer, from);
        break;
    case FIELD_RESULTS:
        jute_write_encoded(writer, *(const struct jute_bytes *)from);
        break;
    case FIELD_END:
        break;
    }
}

static void write_fields(struct jute_writer *writer, const struct jute_field *fields, const void *record)
{
    for (; fields->type != FIELD_END; fields++)
        write_field(writer, fields->type, (const char *)record + fields->offset);
}

void jute_write_connect(struct jute_writer *writer, const struct zk_connect *connect)
{
    write_fields(writer, jute_connect_fields, connect);
    if (connect->has_read_only)
        jute_write_flag(writer, connect->read_only);
}

void jute_write_connected(struct jute_writer *writer, const struct zk_connected *connected)
{
    write_fields(writer, jute_connected_fields, connected);
    if (connected->has_read_only)
        jute_write_flag(writer, connected->read_only);
}

void jute_write_request_header(struct jute_writer *writer, const struct zk_request_header *header)
{
    write_fields(writer, jute_request_header_fields, header);
}

void jute_write_reply_header(struct jute_writer *writer, const struct zk_reply_header *header)
{
    write_fields(writer, jute_reply_header_fields, header);
}

void jute_write_event(struct jute_writer *writer, const struct zk_event *event)
{
    write_fields(writer, jute_event_fields, event);
}

void jute_write_request(struct jute_writer *writer, const struct zk_request *request)
{
    const struct jute_field *fields = jute_request_fields(request->op);
    assert(fields != NULL);
    write_fields(writer, fields, request);
}

void jute_write_reply(struct jute_writer *writer, const struct zk_reply *reply)
{
    const struct jute_field *fields = jute_reply_fields(reply->op);
    assert(fields != NULL);
    write_fields(writer, fields, reply);
}

static void write_multi_head(struct jute_writer *writer, int32_t op, bool done, int32_t error)
{
    jute_write_int(writer, op);
    jute_write_flag(writer, done);
    jute_write_int(writer, error);
}

void jute_write_result(struct jute_writer *writer, const struct zk_reply *reply)
{
    const bool with_stat = reply->op == ZK_OP_CREATE_CONTAINER || reply->op == ZK_OP_CREATE_TTL;
    write_multi_head(writer, with_stat ? ZK_OP_CREATE2 : reply->op, false, 0);
    write_fields(writer, jute_result_fields(reply->op), reply);
}

void jute_write_failure(struct jute_writer *writer, int32_t error)
{
    write_multi_head(writer, ZK_OP_ERROR, false, error);
    jute_write_int(writer, error);
}

void jute_write_multi_end(struct jute_writer *writer)
{
    write_multi_head(writer, -1, true, -1);
}
