#include "proto/base/timer_wheel.h"

#include <assert.h>
#include <stddef.h>
#include <utlist.h>

#include "proto/base/number.h"

static uint64_t last_ms(const struct timer_wheel *wheel)
{
    return wheel->now_ms + TIMER_WHEEL_MS - 1;
}

static struct timer **slot_at(struct timer_wheel *wheel, uint64_t at_ms)
{
    assert(at_ms >= wheel->now_ms && at_ms <= last_ms(wheel));
    return &wheel->slots[at_ms % TIMER_WHEEL_MS];
}

void timer_wheel_cancel(struct timer_wheel *wheel, struct timer *timer)
{
    if (timer->prev == NULL)
        return;
    struct timer **slot = slot_at(wheel, timer->due_ms);
    DL_DELETE(*slot, timer);
    timer->prev = NULL;
}

void timer_wheel_advance(struct timer_wheel *wheel, struct timer *timer, uint64_t due_ms)
{
    due_ms = number_min(number_max(due_ms, wheel->now_ms), last_ms(wheel));
    if (timer->prev != NULL && timer->due_ms <= due_ms)
        return;
    timer_wheel_cancel(wheel, timer);
    struct timer **slot = slot_at(wheel, due_ms);
    timer->due_ms = due_ms;
    DL_APPEND(*slot, timer);
    wheel->first_ms = number_min(wheel->first_ms, due_ms);
}

uint64_t timer_wheel_next_ms(struct timer_wheel *wheel)
{
    while (wheel->first_ms < last_ms(wheel) && *slot_at(wheel, wheel->first_ms) == NULL)
        wheel->first_ms++;
    return wheel->first_ms;
}

/* Moves all timers that are due into the slot of `now_ms`, so that the wheel's whole span lies ahead again. */
static void turn_to(struct timer_wheel *wheel, uint64_t now_ms)
{
    struct timer *due = NULL, *timer;
    for (uint64_t at_ms = wheel->first_ms; at_ms <= number_min(now_ms, last_ms(wheel)); at_ms++) {
        struct timer **slot = slot_at(wheel, at_ms);
        DL_CONCAT(due, *slot);
        *slot = NULL;
    }
    wheel->now_ms = now_ms;
    wheel->first_ms = number_max(wheel->first_ms, now_ms);
    DL_FOREACH(due, timer) timer->due_ms = now_ms;
    *slot_at(wheel, now_ms) = due;
}

void *timer_wheel_take(struct timer_wheel *wheel, uint64_t now_ms)
{
    if (now_ms > wheel->now_ms)
        turn_to(wheel, now_ms);
    struct timer *first = *slot_at(wheel, wheel->now_ms);
    if (first == NULL)
        return NULL;
    timer_wheel_cancel(wheel, first);
    return first->owner;
}
