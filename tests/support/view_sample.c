#include "tests/support/view_sample.h"

#include <stdlib.h>

#include "replica/view/subscriptions.h"
#include "tests/support/state_workload.h"

enum { ENTRIES_BEFORE = 60, ENTRIES_AFTER = 60 };

static void apply_next(struct workload *workload, struct state *state, struct holds *holds, struct changes *changes)
{
    struct result result;
    struct work *work = workload_next(workload, state);
    state_watch(state, holds_touches(holds));
    state_apply(state, &work->entry, &result, changes);
    holds_applied(holds, state, &work->entry, &result, changes);
    free(work);
}

static void take_owed(struct holds *holds, struct holder *holder, struct view_bytes *records)
{
    view_append(records, holder_owed(holder));
    holder_sent(holds, holder, holder_owed(holder).len);
}

void view_sample(uint64_t seed, struct view_bytes *records)
{
    struct workload workload = {.random = seed, .clients = seed % 2 == 0};
    struct state *state = state_new();
    struct holds *holds = holds_new();
    struct changes changes = {0};
    for (int i = 0; i < ENTRIES_BEFORE; i++)
        apply_next(&workload, state, holds, &changes);
    struct holder *holder = holder_new(holds, state, 1, STATE_VERSION, NULL, NULL);
    const struct hold_ask all = {.kind = HOLD_ALL, .id = ROOT_ID};
    holder_allow_absent(holder);
    holder_ask(holder, all.kind, all.id, 1);
    holder_ask_missed(holder, 0, &all, 1, 2);
    while (holder_work(holds, holder, state))
        take_owed(holds, holder, records);
    for (uint64_t id = 1; id < ENTRIES_BEFORE; id += 2) /* Their later records come without content. */
        holder_let_go_content(holds, holder, state, id, UINT64_MAX);
    for (int i = 0; i < ENTRIES_AFTER; i++)
        apply_next(&workload, state, holds, &changes);
    take_owed(holds, holder, records);
    holder_free(holds, holder);
    holds_free(holds);
    changes_free(&changes);
    state_free(state);
}

size_t view_play(struct bytes records)
{
    struct state *view = view_new();
    struct view_step step = {0};
    size_t len, taken = 0;
    while (view_step_len(records, &len) == ERR_OK && len > 0 &&
           view_install(view, (struct bytes){records.at, len}, &step) == ERR_OK) {
        records = (struct bytes){(const uint8_t *)records.at + len, records.len - len};
        taken++;
    }
    view_step_free(&step);
    state_free(view);
    return taken;
}
