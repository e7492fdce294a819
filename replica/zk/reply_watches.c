#include "replica/zk/reply_watches.h"

#include "replica/zk/builtin.h"
#include "replica/zk/convert/convert.h"
#include "replica/zk/quota.h"
#include "replica/zk/refusal.h"
#include "replica/zk/reply.h"
#include "replica/zk/watch/visibility.h"
#include "replica/zk/watch/watches.h"

enum zk_error reply_add_watch(struct zk_queue *queue, struct jute_bytes path, unsigned kind)
{
    if (!convert_path_is_valid(path, false) ||
        watches_add(queue->common->watches, &queue->watcher, convert_jute(path), kind))
        return ZK_OK;
    refusal_log(queue,
                "refused a watch, because watches have used up their share of the memory; this client has %u of all %u",
                queue->watcher.count, watches_count(queue->common->watches).watches);
    return ZK_SYSTEMERROR;
}

/* --- setWatches --- */

/* Returns the event that a client has missed on a path, or 0 if there is none. */
static int32_t missed(struct call *call, struct jute_bytes path, enum zk_watch_list list)
{
    const struct state *state = call->asking.state;
    const uint64_t seen = (uint64_t)call->request.seen_zxid;
    const struct node *node = !builtin_has(path) || quota_has(path) ? convert_find(state, path) : NULL;
    const struct zk_request exists = {.op = ZK_OP_EXISTS, .path = path};
    struct zk_reply found;
    struct node_stat stat;
    if (node) {
        node_stat(node, &stat);
        convert_stat(&stat, &found.stat);
    } else if (!builtin_has(path) || answer_stat(&call->asking, &exists, call->scratch, &found) != ZK_OK) {
        return list == ZK_LIST_EXIST ? 0 : ZK_EVENT_DELETED;
    }
    if (list == ZK_LIST_EXIST)
        return ZK_EVENT_CREATED;
    const uint64_t changed = (uint64_t)(list == ZK_LIST_CHILD ? found.stat.pzxid : found.stat.mzxid);
    if (changed <= seen && !(node && moves_since(&call->queue->common->moves, state, node, seen)))
        return 0;
    return list == ZK_LIST_CHILD ? ZK_EVENT_CHILDREN_CHANGED : ZK_EVENT_DATA_CHANGED;
}

/*
 * Restores the watches of a client that has reconnected. A one-time watch whose event was missed fires at once and is
 * not set again, as if it had been on this replica all along.
 */
enum zk_error watch_restore(struct call *call)
{
    struct zk_queue *queue = call->queue;
    const struct zk_request *request = &call->request;
    static const unsigned kinds[ZK_WATCH_LISTS] = {WATCH_DATA, WATCH_DATA, WATCH_CHILD, WATCH_PERSISTENT,
                                                   WATCH_RECURSIVE};
    for (unsigned list = 0; list < ZK_WATCH_LISTS; list++) {
        struct jute_list paths = request->watches[list];
        struct jute_bytes path;
        while (!queue->ended && jute_next_text(&paths, &path)) {
            const int32_t event = list < ZK_LIST_PERSISTENT ? missed(call, path, list) : 0;
            if (event && may_see_path(call->asking.state, &call->asking.viewer, path))
                reply_event(queue, event, convert_jute(path), state_zxid(call->asking.state));
            else if (reply_add_watch(queue, path, kinds[list]) != ZK_OK)
                queue->ended = true; /* Clients ignore an error of setWatches, and would wait for events in vain. */
        }
    }
    return queue->ended ? ZK_SYSTEMERROR : ZK_OK;
}

/* --- the others --- */

enum zk_error watch_persistently(struct call *call)
{
    const struct zk_request *request = &call->request;
    const bool recursive = request->kind == ZK_ADD_PERSISTENT_RECURSIVE;
    if (!convert_path_is_valid(request->path, false) || (!recursive && request->kind != ZK_ADD_PERSISTENT))
        return ZK_BADARGUMENTS;
    return reply_add_watch(call->queue, request->path, recursive ? WATCH_RECURSIVE : WATCH_PERSISTENT);
}

enum zk_error watch_check(struct call *call)
{
    const struct zk_queue *queue = call->queue;
    const unsigned kinds = watches_kinds_of(call->request.kind);
    if (!kinds || !convert_path_is_valid(call->request.path, false))
        return ZK_BADARGUMENTS;
    const unsigned found = watches_kinds(queue->common->watches, &queue->watcher, convert_jute(call->request.path));
    return found & kinds ? ZK_OK : ZK_NOWATCHER;
}

enum zk_error watch_cancel(struct call *call)
{
    struct zk_queue *queue = call->queue;
    const enum zk_error error = watch_check(call);
    if (error == ZK_OK)
        watches_remove(queue->common->watches, &queue->watcher, convert_jute(call->request.path),
                       watches_kinds_of(call->request.kind));
    return error;
}
