#include "fs/recipes/queue_schedule.h"

#include <assert.h>

static struct name_set *candidates_for(struct schedule *schedule, const char *name)
{
    if (!name_set_has(&schedule->failed, name))
        return &schedule->candidates[TURN_UNTRIED];
    return &schedule->candidates[name_set_has(&schedule->retried, name) ? TURN_NEXT_ROUND : TURN_THIS_ROUND];
}

static void intersect_names(struct name_set *set, const struct name_set *others)
{
    struct name_set common = {0};
    for (size_t i = 0; i < set->count; i++)
        if (name_set_has(others, name_set_at(set, i)))
            name_set_add(&common, name_set_at(set, i));
    name_set_clear(set);
    *set = common;
}

void schedule_reset(struct schedule *schedule, const struct name_set *items)
{
    intersect_names(&schedule->failed, items);
    intersect_names(&schedule->retried, items);
    for (size_t turn = 0; turn < TURN_KINDS; turn++)
        name_set_clear(&schedule->candidates[turn]);
    for (size_t i = 0; i < items->count; i++)
        schedule_add(schedule, name_set_at(items, i));
}

void schedule_add(struct schedule *schedule, const char *name)
{
    name_set_add(candidates_for(schedule, name), name);
}

void schedule_skip(struct schedule *schedule, const char *name)
{
    name_set_remove(candidates_for(schedule, name), name);
}

void schedule_forget(struct schedule *schedule, const char *name)
{
    schedule_skip(schedule, name);
    name_set_remove(&schedule->failed, name);
    name_set_remove(&schedule->retried, name);
}

static bool precedes_untried(const struct schedule *schedule, enum item_turn turn)
{
    const struct name_set *retries = &schedule->candidates[turn], *untried = &schedule->candidates[TURN_UNTRIED];
    return retries->count > 0 &&
           (untried->count == 0 || name_collate(name_set_at(retries, 0), name_set_at(untried, 0)) < 0);
}

static void begin_retry_round(struct schedule *schedule)
{
    struct name_set *waiting = &schedule->candidates[TURN_NEXT_ROUND];
    name_set_clear(&schedule->retried);
    for (size_t i = 0; i < waiting->count; i++)
        schedule_add(schedule, name_set_at(waiting, i));
    name_set_clear(waiting);
}

const char *schedule_next(struct schedule *schedule, uint64_t now_ms)
{
    const struct name_set *untried = &schedule->candidates[TURN_UNTRIED];
    assert(schedule->candidates[TURN_NEXT_ROUND].count <= schedule->retried.count);
    assert(schedule->candidates[TURN_THIS_ROUND].count + schedule->retried.count <= schedule->failed.count);
    if (untried->count > 0 && now_ms < schedule->untried_until_ms)
        return name_set_at(untried, 0);
    if (!precedes_untried(schedule, TURN_THIS_ROUND) && precedes_untried(schedule, TURN_NEXT_ROUND))
        begin_retry_round(schedule);
    if (precedes_untried(schedule, TURN_THIS_ROUND))
        return name_set_at(&schedule->candidates[TURN_THIS_ROUND], 0);
    return untried->count > 0 ? name_set_at(untried, 0) : NULL;
}

void schedule_note_failure(struct schedule *schedule, const char *name, uint64_t began_ms, uint64_t now_ms)
{
    schedule_skip(schedule, name);
    if (name_set_add(&schedule->failed, name))
        return;
    name_set_add(&schedule->retried, name);
    schedule->untried_until_ms = now_ms + (now_ms - began_ms);
}
