/* The timer wheel, against a plain array of due times. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "proto/base/number.h"
#include "proto/base/timer_wheel.h"

enum { TIMERS = 50, STEPS = 100000 };
#define UNSET UINT64_MAX

static struct timer_wheel wheel;
static struct timer timers[TIMERS];
static uint64_t due_ms[TIMERS];
static unsigned short seed[3] = {1, 2, 3};

static uint64_t below(uint64_t bound)
{
    return (uint64_t)nrand48(seed) % bound;
}

/* Takes all timers that are due, and checks that the wheel names the time of the next one. */
static void take_due(uint64_t now_ms)
{
    for (uint64_t *due; (due = timer_wheel_take(&wheel, now_ms)) != NULL; *due = UNSET)
        assert_true(*due <= now_ms);
    uint64_t first_ms = now_ms + TIMER_WHEEL_MS - 1;
    for (size_t i = 0; i < TIMERS; i++)
        first_ms = number_min(first_ms, due_ms[i]);
    assert_true(first_ms > now_ms);
    assert_int_equal(timer_wheel_next_ms(&wheel), first_ms);
}

static void each_timer_is_taken_once_when_it_is_due(void **state)
{
    (void)state;
    uint64_t now_ms = 123456789;
    for (size_t i = 0; i < TIMERS; i++) {
        timers[i].owner = &due_ms[i];
        due_ms[i] = UNSET;
    }
    take_due(now_ms);
    for (int step = 0; step < STEPS; step++) {
        const size_t i = (size_t)below(TIMERS);
        const uint64_t at_ms = now_ms - 10 + below(TIMER_WHEEL_MS + 200);
        if (below(8) == 0) {
            timer_wheel_cancel(&wheel, &timers[i]);
            due_ms[i] = UNSET;
        } else {
            timer_wheel_advance(&wheel, &timers[i], at_ms);
            due_ms[i] = number_min(due_ms[i], number_min(at_ms, now_ms + TIMER_WHEEL_MS - 1));
        }
        now_ms += below(500) == 0 ? below(3 * (uint64_t)TIMER_WHEEL_MS) : below(10);
        take_due(now_ms);
    }
}

/* Otherwise an owner that sets its timer again would be called for ever. */
static void a_timer_that_is_set_after_a_long_pause_is_not_due(void **state)
{
    (void)state;
    static struct timer_wheel own;
    struct timer timer = {.owner = &own};
    timer_wheel_advance(&own, &timer, 5);
    assert_ptr_equal(timer_wheel_take(&own, 1000000), &own);
    timer_wheel_advance(&own, &timer, 1000500);
    assert_null(timer_wheel_take(&own, 1000499));
    assert_ptr_equal(timer_wheel_take(&own, 1000500), &own);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_timer_is_taken_once_when_it_is_due),
        cmocka_unit_test(a_timer_that_is_set_after_a_long_pause_is_not_due),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
