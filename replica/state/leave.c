/* leave.c - the state of one ensemble becomes what another begins with. */
#include <string.h>

#include "replica/state/internal.h"

enum { LAST_EPOCH = INT32_MAX }; /* half of all are left */

static void apply_own(struct state *state, uint64_t zxid, const struct request *request)
{
    struct result result;
    state_apply(state, &(struct entry){.zxid = zxid, .stamp_ns = state->stamp_ns, .request = *request}, &result, NULL);
}

/* The entries that end the sessions have an epoch of their own. The zxid after them has the counter of the one before,
 * so that two backups of one ensemble stay in their order. */
bool state_leave_ensemble(struct state *state)
{
    const uint64_t before = state->zxid, epoch = (before >> 32) + STATE_EPOCHS_AHEAD;
    struct session_info session = {0};
    uint32_t version = state->version > STATE_VERSION_BACKUPS ? state->version : STATE_VERSION_BACKUPS;
    if (epoch > LAST_EPOCH)
        return false;
    memset(state->cluster, 0, sizeof state->cluster); /* first, so that one entry closes any session */
    for (uint64_t id = 0, zxid = (epoch - 1) << 32; state_next_session(state, &id, &session);)
        apply_own(state, ++zxid,
                  &(struct request){.kind = OP_CLOSE_SESSION, .close_session = {session.id, CLOSE_EXPIRED}});
    apply_own(state, epoch << 32 | (uint32_t)before,
              &(struct request){.kind = OP_SET_STATE_VERSION, .state_version = version});
    state->member_count = 0;
    blob_unref(state->membership);
    state->membership = NULL;
    state->membership_zxid = 0;
    return true;
}
