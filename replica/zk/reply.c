#include "replica/zk/reply.h"

#include <assert.h>
#include <string.h>

#include "replica/zk/answer.h"
#include "replica/zk/plant_zk.h"
#include "replica/zk/refusal.h"

static const struct state *state_of(const struct zk_queue *queue)
{
    const struct zk_host *host = queue->common->host;
    return host->state(host->arg);
}

static struct zk_reply_header header_of(const struct zk_queue *queue, int32_t xid, enum zk_error error)
{
    return (struct zk_reply_header){.xid = xid, .zxid = (int64_t)state_zxid(state_of(queue)), .error = error};
}

void reply_header(struct zk_queue *queue, int32_t xid, enum zk_error error)
{
    const struct zk_reply_header header = header_of(queue, xid, error);
    struct jute_writer writer;
    do {
        writer = output_begin(&queue->output);
        const size_t frame = jute_begin_frame(&writer);
        jute_write_reply_header(&writer, &header);
        jute_end_frame(&writer, frame);
    } while (!output_end(&queue->output, &writer));
}

size_t reply_limit(const struct zk_queue *queue, int32_t op)
{
    if (op == ZK_OP_GET_CHILDREN || op == ZK_OP_GET_CHILDREN2)
        return LIMIT_CLIENT_LISTING_BYTES;
    return queue->common->answer_limit ? queue->common->answer_limit : LIMIT_CLIENT_ANSWER_BYTES;
}

/* Reads between writes cannot wait until the client has read the earlier replies, so the output is checked as it grows.
 */
bool reply_overflows(const struct zk_queue *queue, size_t unsent)
{
    if (unsent <= LIMIT_CLIENT_UNSENT_BYTES + queue->largest_reply)
        return false;
    refusal_log(queue, "closing the connection, because the client has left more than %u bytes unread",
                LIMIT_CLIENT_UNSENT_BYTES);
    return true;
}

void reply_fields(struct zk_queue *queue, int32_t xid, enum zk_error error, const struct zk_reply *reply)
{
    const struct zk_reply_header header = header_of(queue, xid, error);
    const size_t limit = reply_limit(queue, reply->op);
    struct jute_writer writer;
    do {
        writer = output_begin(&queue->output);
        const size_t frame = jute_begin_frame(&writer);
        jute_write_reply_header(&writer, &header);
        jute_write_reply(&writer, reply);
        jute_end_frame(&writer, frame);
    } while (writer.len <= limit && !output_end(&queue->output, &writer));
    if (writer.len > limit) {
        refusal_log(queue, "refused a read whose reply has more than %zu bytes", limit);
        /* With ZooKeeper, the client's library ends the connection. Pulsar splits a batch only after that error. */
        reply_header(queue, xid, reply->op == ZK_OP_MULTI_READ ? ZK_CONNECTIONLOSS : ZK_BADARGUMENTS);
    } else if (writer.len > queue->largest_reply) {
        queue->largest_reply = writer.len;
    }
    queue->ended |= reply_overflows(queue, queue->output.len + queue->being_sent);
    plant_give_event(queue);
}

void reply_event(struct zk_queue *queue, int32_t type, struct bytes path, uint64_t zxid)
{
    const struct zk_reply_header header = {.xid = ZK_XID_EVENT, .zxid = (int64_t)zxid};
    const struct zk_event event = {type, ZK_STATE_CONNECTED, convert_bytes(path)};
    const size_t from = queue->output.len;
    struct jute_writer writer;
    queue->counts.sent++;
    queue->common->counts.sent++;
    do {
        writer = output_begin(&queue->output);
        const size_t frame = jute_begin_frame(&writer);
        jute_write_reply_header(&writer, &header);
        jute_write_event(&writer, &event);
        jute_end_frame(&writer, frame);
    } while (!output_end(&queue->output, &writer));
    plant_hold_event(queue, from);
}

/* --- changes --- */

/* Returns the code for one operation of a failed multi: ZK_OK before the failed one, and "not tried" after it. */
static enum zk_error fate_of(int64_t index, int64_t failed, enum zk_error error)
{
    return index < failed ? ZK_OK : index == failed ? error : ZK_RUNTIMEINCONSISTENCY;
}

static bool has_operation(struct jute_reader body, int64_t index)
{
    struct zk_request one;
    for (int64_t i = 0; jute_next_op(&body, ZK_OP_MULTI, &one); i++)
        if (i == index)
            return true;
    return false;
}

void reply_multi_refused(struct zk_queue *queue, int32_t xid, struct jute_reader body, int64_t failed,
                         enum zk_error error)
{
    const struct zk_reply_header header = header_of(queue, xid, ZK_OK);
    struct zk_request one;
    struct jute_writer writer;
    if (!has_operation(body, failed)) {
        reply_header(queue, xid, error);
        return;
    }
    do {
        struct jute_reader ops = body;
        writer = output_begin(&queue->output);
        const size_t frame = jute_begin_frame(&writer);
        jute_write_reply_header(&writer, &header);
        for (int64_t i = 0; jute_next_op(&ops, ZK_OP_MULTI, &one); i++)
            jute_write_failure(&writer, fate_of(i, failed, error));
        jute_write_multi_end(&writer);
        jute_end_frame(&writer, frame);
    } while (!output_end(&queue->output, &writer));
}

static void reply_multi(struct zk_queue *queue, int32_t xid, struct jute_reader body, const struct changes *changes)
{
    const struct zk_reply_header header = header_of(queue, xid, ZK_OK);
    struct zk_request one;
    struct zk_reply reply;
    struct jute_writer writer;
    do {
        struct jute_reader ops = body;
        writer = output_begin(&queue->output);
        const size_t frame = jute_begin_frame(&writer);
        jute_write_reply_header(&writer, &header);
        for (size_t i = 0; jute_next_op(&ops, ZK_OP_MULTI, &one); i++) {
            assert(i < changes->outcome_count);
            answer_change(&one, &changes->outcomes[i], &queue->common->scratch, &reply);
            jute_write_result(&writer, &reply);
        }
        jute_write_multi_end(&writer);
        jute_end_frame(&writer, frame);
    } while (!output_end(&queue->output, &writer));
}

void reply_change(struct zk_queue *queue, int32_t xid, const struct zk_request *request, struct jute_reader body,
                  const struct result *result, const struct changes *changes)
{
    struct zk_reply reply;
    refusal_log_entry(queue, result->code);
    if (request->op == ZK_OP_MULTI) {
        if (result->code == ERR_OK)
            reply_multi(queue, xid, body, changes);
        else
            reply_multi_refused(queue, xid, body, result->failed, convert_error(result->code));
        return;
    }
    if (result->code != ERR_OK) {
        reply_header(queue, xid, convert_error(result->code));
        return;
    }
    assert(changes->outcome_count > 0); /* A quota change may have several outcomes (quota.h). */
    answer_change(request, &changes->outcomes[changes->outcome_count - 1], &queue->common->scratch, &reply);
    reply_fields(queue, xid, ZK_OK, &reply);
}
