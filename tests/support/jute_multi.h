/* jute_multi.h - a ZooKeeper client's half of a multi or multiRead. */
#ifndef PACT_SUPPORT_JUTE_MULTI_H
#define PACT_SUPPORT_JUTE_MULTI_H

#include "proto/jute/jute_fields.h"

/* Writes one operation. jute_write_multi_end follows the last one. */
static inline void jute_write_op(struct jute_writer *writer, const struct zk_request *request)
{
    jute_write_int(writer, request->op);
    jute_write_flag(writer, false);
    jute_write_int(writer, -1);
    jute_write_request(writer, request);
}

/*
 * Reads the next result of a multi or multiRead. For an error, `reply->op` is ZK_OP_ERROR. The results of
 * createContainer and createTTL appear as create2.
 */
static inline bool jute_next_result(struct jute_reader *reader, struct zk_reply *reply, int32_t *error)
{
    *reply = (struct zk_reply){.op = jute_read_int(reader)};
    const bool is_end = jute_read_flag(reader);
    jute_read_int(reader);
    *error = ZK_OK;
    if (is_end || reader->bad)
        return false;
    if (reply->op == ZK_OP_ERROR)
        *error = jute_read_int(reader);
    else if (!jute_multi_has(ZK_OP_MULTI, reply->op) && !jute_multi_has(ZK_OP_MULTI_READ, reply->op))
        reader->bad = true;
    else if (reply->op != ZK_OP_CHECK)
        jute_read_reply(reader, reply->op, reply);
    return !reader->bad;
}

#endif
