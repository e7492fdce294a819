#include "replica/zk/reply.h"

#include <assert.h>
#include <string.h>

#include "replica/zk/answer.h"
#include "replica/zk/plant_zk.h"
#include "replica/zk/reply_watches.h"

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

static void reply_fields(struct zk_queue *queue, int32_t xid, const struct zk_reply *reply)
{
    const struct zk_reply_header header = header_of(queue, xid, ZK_OK);
    struct jute_writer writer;
    do {
        writer = output_begin(&queue->output);
        const size_t frame = jute_begin_frame(&writer);
        jute_write_reply_header(&writer, &header);
        jute_write_reply(&writer, reply);
        jute_end_frame(&writer, frame);
    } while (!output_end(&queue->output, &writer));
    plant_give_event(queue);
}

void zk_queue_event(struct zk_queue *queue, int32_t type, struct bytes path, uint64_t zxid)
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

/* --- reading --- */

static struct asking asking_of(const struct zk_queue *queue)
{
    return (struct asking){state_of(queue), queue->session, queue->common->host->config};
}

/* Sets the requested watch after a successful read. `exists` also sets it on a missing znode. */
static void leave_watch(struct zk_queue *queue, const struct zk_request *request, enum zk_error error)
{
    const bool lists = request->op == ZK_OP_GET_CHILDREN || request->op == ZK_OP_GET_CHILDREN2;
    if (request->watch && (error == ZK_OK || (error == ZK_NONODE && request->op == ZK_OP_EXISTS)))
        reply_add_watch(queue, request->path, lists ? WATCH_CHILD : WATCH_DATA);
}

static bool is_sound(struct jute_reader body, int32_t multi)
{
    struct zk_request one;
    while (jute_next_op(&body, multi, &one))
        continue;
    return !body.bad;
}

/* An operation that fails does not affect the others. */
static void reply_multi_read(struct zk_queue *queue, int32_t xid, struct jute_reader body)
{
    const struct zk_reply_header header = header_of(queue, xid, ZK_OK);
    const struct asking asking = asking_of(queue);
    struct jute_writer writer;
    do {
        struct jute_reader ops = body;
        struct zk_request one;
        struct zk_reply reply;
        writer = output_begin(&queue->output);
        const size_t frame = jute_begin_frame(&writer);
        jute_write_reply_header(&writer, &header);
        while (jute_next_op(&ops, ZK_OP_MULTI_READ, &one)) {
            enum zk_error error = answer_read(&asking, &one, &queue->common->scratch, &reply);
            if (error == ZK_OK)
                jute_write_result(&writer, &reply);
            else
                jute_write_failure(&writer, error);
        }
        jute_write_multi_end(&writer);
        jute_end_frame(&writer, frame);
    } while (!output_end(&queue->output, &writer));
}

void reply_read(struct zk_queue *queue, int32_t xid, const struct zk_request *request, struct jute_reader body)
{
    const struct asking asking = asking_of(queue);
    struct zk_reply reply = {.op = request->op};
    enum zk_error error = ZK_OK;
    switch (request->op) {
    case ZK_OP_SYNC:
        reply.path = request->path;
        break;
    case ZK_OP_SET_WATCHES:
    case ZK_OP_SET_WATCHES2:
    case ZK_OP_ADD_WATCH:
    case ZK_OP_CHECK_WATCHES:
    case ZK_OP_REMOVE_WATCHES:
        error = reply_watches(queue, request);
        break;
    case ZK_OP_MULTI_READ:
        if (is_sound(body, ZK_OP_MULTI_READ)) {
            reply_multi_read(queue, xid, body);
            return;
        }
        error = ZK_MARSHALLINGERROR;
        break;
    case ZK_OP_GET_EPHEMERALS:
        answer_ephemerals(&asking, request, &queue->common->scratch, &reply);
        break;
    case ZK_OP_WHO_AM_I:
        answer_identity(&asking, &queue->common->scratch, &reply);
        break;
    case ZK_OP_RECONFIG:
        error = ZK_RECONFIGDISABLED;
        break;
    default:
        if (answer_can_read(request->op)) {
            error = answer_read(&asking, request, &queue->common->scratch, &reply);
            leave_watch(queue, request, error);
        } else {
            error = ZK_UNIMPLEMENTED;
            queue->ended = true;
        }
    }
    if (error == ZK_OK)
        reply_fields(queue, xid, &reply);
    else
        reply_header(queue, xid, error);
}

/* --- changes --- */

/* Returns the code for one operation of a failed multi: ZK_OK before the failed one, and "not tried" after it. */
static enum zk_error fate_of(int64_t index, int64_t failed, enum zk_error error)
{
    return index < failed ? ZK_OK : index == failed ? error : ZK_RUNTIMEINCONSISTENCY;
}

void reply_multi_refused(struct zk_queue *queue, int32_t xid, struct jute_reader body, int64_t failed,
                         enum zk_error error)
{
    const struct zk_reply_header header = header_of(queue, xid, ZK_OK);
    struct zk_request one;
    struct jute_writer writer;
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
    if (request->op == ZK_OP_AUTH) {
        reply_header(queue, xid, ZK_OK);
        return;
    }
    assert(changes->outcome_count > 0); /* A quota change may have several outcomes (quota.h). */
    answer_change(request, &changes->outcomes[changes->outcome_count - 1], &queue->common->scratch, &reply);
    reply_fields(queue, xid, &reply);
}
