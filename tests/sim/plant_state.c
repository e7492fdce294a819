/* The hooks of the bugs that are planted in the state machine. */
#include "tests/sim/plant.h"

#include "replica/state/base/plant.h"
#include "replica/state/load/loader.h"
#include "replica/state/lock.h"
#include "tests/sim/drafts.h"
#include "tests/sim/wrap.h"

enum state_bug state_planted;

WRAP(data_append);
WRAP(loader_finish);
WRAP(state_next_due);

/* Drops the sessions' request numbers, as if a snapshot lacked them. */
static void forget_numbers(struct state *state)
{
    for (struct session *session = session_first(state); session; session = session_next(state, session)) {
        session_before_change(state, session);
        session->info.last_number = session->results_sum = 0;
        session->kept = 0;
        session_after_change(state, session);
    }
}

static void forget_waiters(struct state *state)
{
    for (struct session *session = session_first(state); session; session = session_next(state, session)) {
        while (!hook_alone(&session->waits)) {
            struct lock *lock = lock_of_own(session->waits.next);
            struct locked *locked = lock->locked;
            lock_leave(state, lock);
            lock_free(lock);
            locked_trim(state, locked);
        }
    }
}

int __wrap_loader_finish(struct snapshot_loader *loader, struct state **state)
{
    int code = __real_loader_finish(loader, state);
    if (code == ERR_OK && PLANTED(NUMBERS_NOT_IN_SNAPSHOT))
        forget_numbers(*state);
    if (code == ERR_OK && PLANTED(WAITERS_NOT_IN_SNAPSHOT))
        forget_waiters(*state);
    return code;
}

bool __wrap_state_next_due(const struct state *state, int64_t now_ns, uint64_t after_id, struct op_delete *del)
{
    static const struct state *tried_in;
    static uint64_t tried_id;
    do {
        if (!__real_state_next_due(state, now_ns, after_id, del))
            return false;
        after_id = del->at.id;
    } while (PLANTED(TTL_TRIED_ONCE) && tried_in == state && after_id <= tried_id);
    tried_in = state;
    tried_id = del->at.id;
    if (PLANTED(TTL_UNCHECKED))
        del->expect_zxid = 0;
    return true;
}

struct data *__wrap_data_append(const struct data *from, struct bytes bytes)
{
    static const uint8_t zeros[SIM_PART_BYTES];
    if (PLANTED(PART_LOST) && data_size(from) == SIM_PART_BYTES)
        bytes.at = zeros;
    return __real_data_append(from, bytes);
}

void plant_keep(struct state *state, struct node *node)
{
    journal_touch(state, node);
    lifetime_unindex(state, node);
    node->more->attr.ephemeral_owner = 0;
    lifetime_index(state, node);
}

void plant_wait_again(struct state *state, struct lock *lock)
{
    lock->handle = 0;
    lock_enter(state, lock);
}
