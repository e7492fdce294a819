#include "replica/zk/reads.h"

#include "replica/zk/refusal.h"
#include "replica/zk/reply_watches.h"

/* Sets the watch that a successful read has asked for. */
static enum zk_error leave_watch(const struct call *call, enum zk_error error, enum watch_kind kind)
{
    return error == ZK_OK && call->request.watch ? reply_add_watch(call->queue, call->request.path, kind) : error;
}

/* Only `exists` can watch a znode that is missing. */
enum zk_error read_stat(struct call *call)
{
    const enum zk_error error = answer_stat(&call->asking, &call->request, call->scratch, &call->reply);
    const enum zk_error watched = leave_watch(call, error == ZK_NONODE ? ZK_OK : error, WATCH_DATA);
    return watched == ZK_OK ? error : watched;
}

static enum zk_error finish_read(const struct call *call, enum zk_error error, enum watch_kind kind)
{
    if (error == ZK_OK)
        refusal_warn_of_read(call);
    return leave_watch(call, error, kind);
}

enum zk_error read_data(struct call *call)
{
    return finish_read(call, answer_data(&call->asking, &call->request, call->scratch, &call->reply), WATCH_DATA);
}

enum zk_error read_children(struct call *call)
{
    return finish_read(call, answer_children(&call->asking, &call->request, call->scratch, &call->reply), WATCH_CHILD);
}

enum zk_error read_acl_list(struct call *call)
{
    return answer_acl(&call->asking, &call->request, call->scratch, &call->reply);
}

enum zk_error read_descendants(struct call *call)
{
    return answer_descendants(&call->asking, &call->request, call->scratch, &call->reply);
}

enum zk_error read_ephemerals(struct call *call)
{
    answer_ephemerals(&call->asking, &call->request, call->scratch, &call->reply);
    return ZK_OK;
}

enum zk_error read_identity(struct call *call)
{
    answer_identity(&call->asking, call->scratch, &call->reply);
    return ZK_OK;
}

enum zk_error read_sync(struct call *call)
{
    call->reply.path = call->request.path;
    return ZK_OK;
}

enum zk_error read_nothing(struct call *call)
{
    (void)call;
    return ZK_OK;
}

enum zk_error refuse_reconfig(struct call *call)
{
    (void)call;
    return ZK_RECONFIGDISABLED;
}
