/* turn_wait.h - the calls that wait for the turn of an entry (ops/turn.h).
 *
 * Only the client thread judges a call, and only when all parts of the mount have followed the tree. So no call meets a
 * change that is half told, or a new tree whose missed changes have not been replayed.
 *
 * A sleeping call watches two znodes: its entry, and one name that is ahead. So a removal wakes only the next call. */
#ifndef PACT_TURN_WAIT_H
#define PACT_TURN_WAIT_H

#include "fs/mount/ops/common/park.h"

/* What keeps a call waiting. */
struct turn_obstacle {
    uint64_t ahead;    /* The name that is ahead, or 0 if the session is uncertain. */
    uint64_t until_ms; /* When the call is judged again in any case (clock_ms), or UINT64_MAX. */
};

/* Runs in the client thread without a lock. Returns true if the call's wait is over, and else fills in *obstacle. */
typedef bool turn_judge(struct call *call, struct turn_obstacle *obstacle);

struct turns *turns_new(void);
/* Call it after the client has ended. The remaining calls get ERR_SESSION_EXPIRED. */
void turns_free(struct turns *turns);

/* Takes over a call that has the entry's handle. Its `finish` runs in the client thread, with ERR_OK once the judge
 * has ended the wait, or with ERR_INTERRUPTED. */
void turn_await(struct call *call, turn_judge *judge, enum park_signals signals);
/* Returns how many calls sleep. Those stay unanswered while the client thread rests. */
size_t turns_count_asleep(struct turns *turns);

/* Returns whether the replicas cannot have ended the session, and the mount hears of each change. */
bool turn_session_is_certain(const struct mount *mount);

/* --- from the client thread --- */

/* These two only wake calls, which the next turns_serve judges. */
void turns_changed(struct turns *turns, const struct changes *changes);
void turns_wake_all(struct turns *turns);
void turns_serve(struct mount *mount);

#endif
