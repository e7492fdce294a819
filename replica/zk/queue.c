#include "replica/zk/queue.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "replica/zk/convert/identity.h"
#include "replica/zk/convert_request.h"
#include "replica/zk/plant_zk.h"
#include "replica/zk/reply.h"

enum item_kind { ITEM_READ, ITEM_WRITE, ITEM_SYNC, ITEM_CLOSE };

/* A request that waits. */
struct zk_item {
    struct zk_item *prev, *next;
    enum item_kind kind;
    uint64_t number; /* for a write; 0 until it is sent */
    uint64_t ticket; /* for a sync; 0 until the leader is asked */
    uint64_t since_ms;
    size_t ids_len; /* the length of the queue's ids as of this request */
    size_t ids_new; /* how many of those bytes this request added */
    bool refused;   /* for addAuth: the credentials are invalid */
    int32_t xid, op;
    size_t len;
    uint8_t frame[]; /* with its header */
};

/* --- requests --- */

static enum item_kind kind_of(int32_t op)
{
    switch (op) {
    case ZK_OP_CREATE:
    case ZK_OP_CREATE2:
    case ZK_OP_CREATE_CONTAINER:
    case ZK_OP_CREATE_TTL:
    case ZK_OP_DELETE:
    case ZK_OP_SET_DATA:
    case ZK_OP_SET_ACL:
    case ZK_OP_CHECK:
    case ZK_OP_MULTI:
        return ITEM_WRITE;
    case ZK_OP_SYNC:
        return ITEM_SYNC;
    case ZK_OP_CLOSE_SESSION:
        return ITEM_CLOSE;
    default:
        return ITEM_READ;
    }
}

/* Decodes an item's frame. `body` is left at the bytes that follow, which are the operations of a multi. */
static enum zk_error read_item(const struct zk_item *item, struct jute_reader *body, struct zk_request *request)
{
    struct zk_request_header header;
    *body = (struct jute_reader){.at = item->frame, .left = item->len};
    jute_read_request_header(body, &header);
    return jute_read_request(body, header.op, request);
}

static void item_remove(struct zk_queue *queue, struct zk_item *item)
{
    if (queue->unsent == item)
        queue->unsent = item->next;
    else if (item->kind == ITEM_READ)
        queue->reads_between--;
    if (item->number)
        queue->writes--;
    queue->count--;
    queue->bytes -= item->len;
    DL_DELETE(queue->items, item);
    free(item);
}

/* Returns whether so much output is unsent that more should be added only if necessary. */
static bool is_backed_up(const struct zk_queue *queue)
{
    return queue->output.len + queue->being_sent >= LIMIT_CLIENT_AHEAD_BYTES;
}

/* --- sending writes --- */

/* Submits a write. Returns false if it can never succeed. Its error is then answered in order, like a read. */
static bool item_send(struct zk_queue *queue, struct zk_item *item)
{
    const struct zk_host *host = queue->common->host;
    struct conversion conversion = {0};
    struct zk_request request;
    struct jute_reader body;
    enum zk_error error = read_item(item, &body, &request);
    if (item->ids_new > 0)
        conversion.request = (struct request){
            .kind = OP_ADD_ID, .add_id = {.ids = {queue->ids + item->ids_len - item->ids_new, item->ids_new}}};
    else if (error == ZK_OK)
        error = convert_request(host->state(host->arg), &request, body, (struct bytes){queue->ids, item->ids_len},
                                &conversion);
    if (error == ZK_OK && item->number == 0) {
        item->number = ++queue->number;
        queue->writes++;
    }
    if (error == ZK_OK)
        host->propose(host->arg, queue->session, item->number, &conversion.request);
    conversion_free(&conversion);
    return error == ZK_OK;
}

/*
 * Enforces rule 1 of queue.h, and keeps the output bounded. Refused credentials end the connection, so the requests
 * after them are never sent.
 */
static bool may_send(const struct zk_queue *queue, const struct zk_item *item)
{
    if (item->kind == ITEM_SYNC || item->kind == ITEM_CLOSE || item->refused)
        return false;
    return item->kind == ITEM_READ || queue->reads_between == 0 ||
           (queue->reads_between < LIMIT_READS_BETWEEN && !is_backed_up(queue));
}

/* Submits as many writes as allowed. Returns true if one was refused, so that its error may be answered now. */
static bool send_writes(struct zk_queue *queue)
{
    bool refused = false;
    while (queue->unsent && !queue->ended && queue->writes < LIMIT_IN_FLIGHT && may_send(queue, queue->unsent)) {
        struct zk_item *item = queue->unsent;
        queue->unsent = item->next;
        if (item->kind == ITEM_WRITE && item_send(queue, item))
            continue;
        refused |= item->kind == ITEM_WRITE;
        item->kind = ITEM_READ;
        queue->reads_between++;
    }
    return refused;
}

/*
 * Returns the first sent write with a higher number. Each call searches anew, because sending may apply entries and so
 * remove items.
 */
static struct zk_item *sent_after(const struct zk_queue *queue, uint64_t number)
{
    struct zk_item *item;
    DL_FOREACH(queue->items, item)
    {
        if (item->number > number)
            break;
    }
    return item;
}

static void send_again(struct zk_queue *queue)
{
    uint64_t last = 0;
    queue->resend = false;
    if (queue->items && queue->items->kind == ITEM_CLOSE)
        queue->items->ticket = 0;
    for (struct zk_item *item; !queue->ended && (item = sent_after(queue, last));) {
        last = item->number;
        item_send(queue, item);
    }
}

/* --- answering --- */

static void answer_refused(struct zk_queue *queue, const struct zk_item *item, const struct zk_request *request,
                           struct jute_reader body)
{
    struct conversion conversion;
    const struct zk_host *host = queue->common->host;
    enum zk_error error =
        convert_request(host->state(host->arg), request, body, (struct bytes){queue->ids, item->ids_len}, &conversion);
    if (request->op == ZK_OP_MULTI && error != ZK_MARSHALLINGERROR)
        reply_multi_refused(queue, item->xid, body, conversion.failed, error);
    else
        reply_header(queue, item->xid, error);
    conversion_free(&conversion);
}

static void answer_item(struct zk_queue *queue, const struct zk_item *item)
{
    struct zk_request request;
    struct jute_reader body;
    enum zk_error error = read_item(item, &body, &request);
    if (error != ZK_OK)
        reply_header(queue, item->xid, error);
    else if (request.op == ZK_OP_AUTH)
        reply_header(queue, item->xid, item->refused ? ZK_AUTHFAILED : ZK_OK);
    else if (kind_of(request.op) == ITEM_WRITE)
        answer_refused(queue, item, &request, body);
    else
        reply_read(queue, item->xid, &request, body);
    queue->ended |= error == ZK_UNIMPLEMENTED || item->refused;
}

static bool is_ready(const struct zk_queue *queue, const struct zk_item *item)
{
    const struct zk_host *host = queue->common->host;
    if (item->kind == ITEM_READ)
        return queue->writes > 0 || !is_backed_up(queue);
    return item->kind == ITEM_SYNC && item->ticket != 0 && host->is_level(host->arg, item->ticket);
}

static void counts_add(struct zk_counts *counts, uint64_t took_ms)
{
    counts->sent++;
    counts->min_ms = counts->answered == 0 || took_ms < counts->min_ms ? took_ms : counts->min_ms;
    counts->max_ms = took_ms > counts->max_ms ? took_ms : counts->max_ms;
    counts->answered++;
    counts->total_ms += took_ms;
    counts->last_ms = took_ms;
}

/* Counts and removes the first item after it was answered. */
static void item_done(struct zk_queue *queue)
{
    struct zk_common *common = queue->common;
    struct zk_item *item = queue->items;
    const uint64_t took_ms = common->now_ms > item->since_ms ? common->now_ms - item->since_ms : 0;
    counts_add(&queue->counts, took_ms);
    counts_add(&common->counts, took_ms);
    queue->last_op = item->op;
    queue->last_xid = item->xid;
    queue->last_ms = common->now_ms;
    queue->last_zxid = state_zxid(common->host->state(common->host->arg));
    item_remove(queue, item);
}

static void answer_all(struct zk_queue *queue)
{
    while (queue->items && !queue->ended && is_ready(queue, queue->items)) {
        answer_item(queue, queue->items);
        item_done(queue);
    }
}

/* If the first item is a sync or a closeSession, passes it to the host. That is done only once. */
static void ask_for_first(struct zk_queue *queue)
{
    const struct zk_host *host = queue->common->host;
    struct zk_item *item = queue->items;
    if (!item || queue->ended || item->ticket != 0)
        return;
    if (item->kind == ITEM_SYNC)
        item->ticket = host->ask_level(host->arg);
    if (item->kind == ITEM_CLOSE) {
        item->ticket = 1;
        host->close_session(host->arg, queue->session);
    }
}

void zk_queue_go_on(struct zk_queue *queue)
{
    if (queue->resend)
        send_again(queue);
    do
        answer_all(queue);
    while (send_writes(queue));
    ask_for_first(queue);
}

/* --- incoming requests --- */

static void add_ids(struct zk_queue *queue, const uint8_t *added, size_t len)
{
    queue->ids = mem_grow(queue->ids, queue->ids_len + len);
    memcpy(queue->ids + queue->ids_len, added, len);
    queue->ids_len += len;
}

/*
 * Handles addAuth. The new ids apply to the client's next requests at once, although they are not in the state yet. An
 * id that the session already has needs no log entry.
 */
static void take_credentials(struct zk_queue *queue, struct zk_item *item)
{
    uint8_t added[LIMIT_IDS_BYTES];
    struct zk_request request;
    struct jute_reader body;
    size_t len = 0;
    if (read_item(item, &body, &request) != ZK_OK ||
        identity_is_shown((struct bytes){queue->ids, queue->ids_len}, request.scheme))
        return;
    item->refused = !identity_add(request.scheme, request.data, queue->common->host->super, added, &len) ||
                    queue->ids_len + len > LIMIT_IDS_BYTES;
    if (item->refused || identity_has((struct bytes){queue->ids, queue->ids_len}, (struct bytes){added, len}))
        return;
    add_ids(queue, added, len);
    item->kind = ITEM_WRITE;
    item->ids_new = len;
}

void zk_queue_take(struct zk_queue *queue, const void *at, size_t len)
{
    struct jute_reader reader = {.at = at, .left = len};
    struct zk_request_header header;
    if (!jute_read_request_header(&reader, &header)) {
        queue->ended = true;
        return;
    }
    queue->counts.received++;
    queue->common->counts.received++;
    if (header.op == ZK_OP_PING) {
        reply_header(queue, header.xid, ZK_OK);
        queue->counts.sent++;
        queue->common->counts.sent++;
        return;
    }
    struct zk_item *item = mem_new(sizeof *item + len);
    item->kind = kind_of(header.op);
    item->xid = header.xid;
    item->op = header.op;
    item->since_ms = queue->common->now_ms;
    item->len = len;
    memcpy(item->frame, at, len);
    if (header.op == ZK_OP_AUTH)
        take_credentials(queue, item);
    if (ZK_BUG(READ_AHEAD) && item->kind == ITEM_READ) {
        answer_item(queue, item);
        free(item);
        return;
    }
    item->ids_len = queue->ids_len;
    DL_APPEND(queue->items, item);
    queue->unsent = queue->unsent ? queue->unsent : item;
    queue->count++;
    queue->bytes += len;
    zk_queue_go_on(queue);
}

bool zk_queue_is_full(const struct zk_queue *queue)
{
    return queue->count >= LIMIT_CLIENT_REQUESTS || queue->bytes >= LIMIT_CLIENT_REQUEST_BYTES ||
           queue->writes >= LIMIT_IN_FLIGHT || is_backed_up(queue);
}

bool zk_queue_is_ready(const struct zk_queue *queue)
{
    return queue->items && !queue->ended && is_ready(queue, queue->items);
}

bool zk_queue_syncs(const struct zk_queue *queue)
{
    return queue->items && !queue->ended && queue->items->kind == ITEM_SYNC;
}

/* --- calls from the replica --- */

void zk_queue_applied(struct zk_queue *queue, uint64_t number, const struct result *result,
                      const struct changes *changes)
{
    struct zk_item *item = queue->items;
    struct zk_request request;
    struct jute_reader body;
    if (queue->ended || !item || item->number != number)
        return;
    enum zk_error error = read_item(item, &body, &request);
    assert(error == ZK_OK); /* The same frame was decoded when it was sent. */
    reply_change(queue, item->xid, &request, body, result, changes);
    item_done(queue);
    answer_all(queue);
}

void zk_queue_closed(struct zk_queue *queue)
{
    if (!queue->ended && queue->items && queue->items->kind == ITEM_CLOSE)
        reply_header(queue, queue->items->xid, ZK_OK);
    queue->ended = true;
}

void zk_queue_resend(struct zk_queue *queue)
{
    queue->resend = true;
}

void zk_queue_renumber(struct zk_queue *queue, uint64_t number)
{
    struct zk_item *item;
    DL_FOREACH(queue->items, item)
    {
        if (item->number)
            item->number = ++number;
    }
    queue->number = number;
    queue->resend = true;
}

/* --- the connection --- */

void zk_queue_start(struct zk_queue *queue, uint64_t session, uint64_t number, struct bytes ids)
{
    queue->session = session;
    queue->number = number;
    add_ids(queue, ids.at, ids.len);
}

void zk_queue_free(struct zk_queue *queue)
{
    watches_forget(queue->common->watches, &queue->watcher);
    while (queue->items)
        item_remove(queue, queue->items);
    free(queue->ids);
    output_free(&queue->output);
}
