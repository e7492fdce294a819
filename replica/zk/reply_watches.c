#include "replica/zk/reply_watches.h"

#include "replica/zk/convert/convert.h"
#include "replica/zk/reply.h"
#include "replica/zk/watch/visibility.h"
#include "replica/zk/watch/watches.h"

void reply_add_watch(struct zk_queue *queue, struct jute_bytes path, unsigned kind)
{
    if (convert_path_is_valid(path, false) &&
        !watches_add(queue->common->watches, &queue->watcher, convert_jute(path), kind))
        queue->ended = true;
}

/* --- setWatches --- */

/*
 * Returns the newest zxid at which this path may have begun to lead to another znode. All ancestors are checked,
 * because a rename updates change_zxid only on the znode that was moved.
 */
static uint64_t placed_zxid(const struct state *state, const struct node *node)
{
    uint64_t newest = 0;
    for (; node; node = node_parent(state, node)) {
        struct node_stat stat;
        node_stat(node, &stat);
        newest = stat.change_zxid > newest ? stat.change_zxid : newest;
    }
    return newest;
}

/* Returns the event that a client has missed on a path since the zxid `seen`, or 0 if there is none. */
static int32_t missed(const struct state *state, struct jute_bytes path, enum zk_watch_list list, uint64_t seen)
{
    const struct node *node = convert_find(state, path);
    struct node_stat stat;
    if (list == ZK_LIST_EXIST)
        return node ? ZK_EVENT_CREATED : 0;
    if (!node)
        return ZK_EVENT_DELETED;
    node_stat(node, &stat);
    const uint64_t changed = list == ZK_LIST_CHILD ? stat.pzxid : stat.mzxid;
    if (changed <= seen && placed_zxid(state, node) <= seen)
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
    const struct state *state = call->asking.state;
    for (unsigned list = 0; list < ZK_WATCH_LISTS && !queue->ended; list++) {
        struct jute_list paths = request->watches[list];
        struct jute_bytes path;
        while (jute_next_text(&paths, &path)) {
            const int32_t event =
                list < ZK_LIST_PERSISTENT ? missed(state, path, list, (uint64_t)request->seen_zxid) : 0;
            if (event && may_see_path(state, queue->session, path))
                reply_event(queue, event, convert_jute(path), state_zxid(state));
            else
                reply_add_watch(queue, path, kinds[list]);
        }
    }
    return ZK_OK;
}

/* --- the others --- */

enum zk_error watch_persistently(struct call *call)
{
    const struct zk_request *request = &call->request;
    const bool recursive = request->kind == ZK_ADD_PERSISTENT_RECURSIVE;
    if (!convert_path_is_valid(request->path, false) || (!recursive && request->kind != ZK_ADD_PERSISTENT))
        return ZK_BADARGUMENTS;
    reply_add_watch(call->queue, request->path, recursive ? WATCH_RECURSIVE : WATCH_PERSISTENT);
    return ZK_OK;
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
