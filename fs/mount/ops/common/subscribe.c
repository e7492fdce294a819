#include "fs/mount/ops/common/subscribe.h"
#include "fs/mount/events/path_units.h"
#include "replica/view/view_read.h"

bool view_lacks(struct mount *mount, uint64_t id, enum need need)
{
    const struct state *state = client_lock(mount->client);
    const struct node *node = state_is_view(state) ? state_node(state, id) : NULL;
    bool lacks = need == NEED_NAMES ? node && (node_is_partial(node) || client_is_leaving(mount->client, id))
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
        path_units_refused(call->mount, call->awaited);
        reply_code(call->req, ERR_NO_NODE);
    } else {
        reply_code(call->req, result->code);
    }
}

struct call *subscribe_call(fuse_req_t req, void (*again)(struct call *call))
{
    struct call *call = call_new(req, finish_subscription);
    call->again = again;
    return call;
}

void subscribe_submit(struct call *call, uint64_t id, enum need need)
{
    call->awaited = id;
    call_subscribe(call, need == NEED_NAMES ? SUBSCRIBE_NAMES : SUBSCRIBE_SUMS, id);
}
