/* subscriptions_room.c - tells mounts how much room is left below the tree's limit. A mount needs that to refuse a
 * write(2) at once, since shells do not see close(2) fail, and to answer statfs(2). */
#include "proto/base/number.h"
#include "replica/view/subscriptions_internal.h"

enum {
    NEAR_BYTES = 3 * LIMIT_DATA_BYTES, /* with less room a figure may decide a write */
    COARSE_BYTES = LIMIT_DATA_BYTES,   /* with more room a figure may be off by so much */
    SPREAD_SHARE = 8,                  /* all writers are told when the room has changed by this part */
};

static uint64_t distance(uint64_t a, uint64_t b)
{
    return number_max(a, b) - number_min(a, b);
}

static bool lacks_room_figure(const struct holder *holder, uint64_t room)
{
    const uint64_t tolerance = number_min(room, holder->told_room) < NEAR_BYTES ? 0 : COARSE_BYTES;
    return holder->version >= STATE_VERSION_LIMITS && distance(room, holder->told_room) > tolerance;
}

void holder_write_room(struct holder *holder, const struct state *state)
{
    const uint64_t room = state_tree_room(state);
    if (!lacks_room_figure(holder, room))
        return;
    view_write_room(&holder->owed, room);
    holder->told_room = room;
}

/* A smaller change reaches each mount with its next step or heartbeat. */
void holds_spread_room(struct holds *holds, const struct state *state)
{
    const uint64_t room = state_tree_room(state), least = number_min(room, holds->spread_room);
    if (least >= NEAR_BYTES || distance(room, holds->spread_room) <= least / SPREAD_SHARE)
        return;
    holds->spread_room = room;
    for (struct holder *holder = holds->by_session; holder; holder = holder->hh.next)
        if (!holder->must_restart && lacks_room_figure(holder, room))
            holder_step(holds, holder);
    holds_end_steps(holds, state, 0, 0);
}
