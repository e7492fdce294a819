#include "tests/support/view_sample.h"

#include <stdlib.h>

#include "replica/state/apply/apply.h"
#include "replica/view/subscriptions.h"
#include "replica/view/view_read.h"
#include "tests/support/state_workload.h"

enum { ENTRIES_BEFORE = 60, ENTRIES_AFTER = 60 };

static void apply_next(struct workload *workload, struct state *state, struct subscriptions *subscriptions,
                       struct changes *changes)
{
    struct result result;
    struct work *work = workload_next(workload, state);
    state_watch(state, subscriptions_touches(subscriptions));
    state_apply(state, &work->entry, &result, changes);
    subscriptions_applied(subscriptions, state, &work->entry, &result, changes);
    free(work);
}

void view_take_owed(struct subscriptions *subscriptions, struct subscriber *subscriber, struct view_bytes *records)
{
    while (subscriber_has_unsent(subscriber)) {
        const struct bytes owed = subscriber_owed(subscriber);
        view_append(records, owed);
        subscriber_sent(subscriptions, subscriber, owed.len);
    }
}

void view_sample(uint64_t seed, struct view_bytes *records)
{
    struct workload workload = {.random = seed, .clients = seed % 2 == 0};
    struct state *state = state_new();
    struct subscriptions *subscriptions = subscriptions_new();
    struct changes changes = {0};
    for (int i = 0; i < ENTRIES_BEFORE; i++)
        apply_next(&workload, state, subscriptions, &changes);
    struct subscriber *subscriber = subscriber_new(subscriptions, state, 1, NULL, NULL);
    const struct subscribe_item all = {.kind = SUBSCRIBE_ALL, .id = ROOT_ID};
    subscriber_allow_absent(subscriber);
    subscriber_ask(subscriber, all.kind, all.id, 1);
    subscriber_ask_missed(subscriber, 0, &all, 1, 2);
    while (subscriber_work(subscriptions, subscriber, state))
        view_take_owed(subscriptions, subscriber, records);
    for (uint64_t id = 1; id < ENTRIES_BEFORE; id += 2) /* Their later records come without content. */
        subscriber_unsubscribe_content(subscriptions, subscriber, state, id, UINT64_MAX);
    for (int i = 0; i < ENTRIES_AFTER; i++)
        apply_next(&workload, state, subscriptions, &changes);
    view_take_owed(subscriptions, subscriber, records);
    subscriber_free(subscriptions, subscriber);
    subscriptions_free(subscriptions);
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
