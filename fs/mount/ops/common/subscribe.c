#include "fs/mount/ops/common/subscribe.h"
#include "fs/mount/events/path_units.h"
#include "fs/mount/processes/inquiry.h"
#include "replica/view/view_read.h"

static bool needs_names(enum need need)
{
    return need == NEED_NAMES || need == NEED_ATTRIBUTES;
}

bool view_lacks(struct mount *mount, uint64_t id, enum need need)
{
    const struct state *state = client_lock(mount->client);
    const struct node *node = state_is_view(state) ? state_node(state, id) : NULL;
    bool lacks = needs_names(need) ? node && (node_is_partial(node) || client_is_leaving(mount->client, id))
                                   : node && need == NEED_SUMS;
    if (need == NEED_ROOM)
        lacks = node_is_under_quota(node);
    client_unlock(mount->client);
    return lacks;
}

static void finish_subscription(struct call *call, const struct result *result)
{
    if (result->code == ERR_OK) {
        call->again(call);
    } else if (result->code == ERR_OUTCOME_UNKNOWN && path_units_is_systemd(fuse_req_ctx(call->req)->pid)) {
        path_units_refused(call->mount, call->subscribed);
        reply_code(call->req, ERR_NO_NODE);
    } else {
        reply_code(call->req, result->code);
    }
}

bool sums_will_do(const struct mount *mount, const struct result *result)
{
    return result->code == ERR_OK || (result->code == ERR_OUTCOME_UNKNOWN && !mount->linearizable);
}

static void finish_refresh(struct call *call, const struct result *result)
{
    finish_subscription(call, sums_will_do(call->mount, result) ? &(struct result){.code = ERR_OK} : result);
}

static void finish_attributes(struct call *call, const struct result *result)
{
    const pid_t tid = fuse_req_ctx(call->req)->pid;
    if (result->code != ERR_OK && !path_units_is_systemd(tid) && inquire_reads_attributes(tid) == ANSWER_YES)
        finish_refresh(call, result);
    else
        finish_subscription(call, result);
}

struct call *subscribe_call(fuse_req_t req, void (*again)(struct call *call))
{
    struct call *call = call_new(req, finish_subscription);
    call->again = again;
    return call;
}

void subscribe_submit(struct call *call, uint64_t id, enum need need)
{
    call->subscribed = id;
    if (call->finish == finish_subscription && need != NEED_NAMES)
        call->finish = need == NEED_ATTRIBUTES ? finish_attributes : finish_refresh;
    call_subscribe(call, needs_names(need) ? SUBSCRIBE_NAMES : SUBSCRIBE_SUMS, id);
}
