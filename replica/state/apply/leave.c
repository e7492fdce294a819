/* leave.c - turns the state of one ensemble into the initial state of another. */
#include <string.h>

#include "replica/state/apply/apply.h"
#include "replica/state/internal.h"

enum { LAST_EPOCH = INT32_MAX }; /* This leaves half of all epochs to the new ensemble. */

static void apply_own(struct state *state, uint64_t zxid, const struct request *request)
{
    struct result result;
    state_apply(state, &(struct entry){.zxid = zxid, .stamp_ns = state->stamp_ns, .request = *request}, &result, NULL);
}

/*
 * The entries that close the sessions get an epoch of their own. The final zxid keeps the counter of the original zxid,
 * so that two backups of one ensemble stay in order.
 */
bool state_leave_ensemble(struct state *state)
{
    const uint64_t before = state->zxid, epoch = (before >> 32) + STATE_EPOCHS_AHEAD;
    struct session_info session = {0};
    uint32_t version = state->version > STATE_VERSION_BACKUPS ? state->version : STATE_VERSION_BACKUPS;
    if (epoch > LAST_EPOCH)
        return false;
    memset(state->cluster, 0, sizeof state->cluster); /* Without a cluster id, one entry closes any session. */
    for (uint64_t id = 0, zxid = (epoch - 1) << 32; state_next_session(state, &id, &session);)
        apply_own(state, ++zxid,
                  &(struct request){.kind = OP_CLOSE_SESSION, .close_session = {session.id, CLOSE_EXPIRED}});
    apply_own(state, epoch << 32 | (uint32_t)before,
              &(struct request){.kind = OP_SET_STATE_VERSION, .state_version = version});
    if (state_is_pending(state))
        state->zk_origin.begun_zxid = state->zxid;
    state->member_count = 0;
    blob_unref(state->membership);
    state->membership = NULL;
    state->membership_zxid = 0;
    return true;
}
