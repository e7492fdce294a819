/* When a client gives up a dial, and how long it pauses before the next. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "fs/client/backoff.h"

enum { SERVERS = 3, START_MS = 5000 };

/* Returns how long the client waits for a dial that reaches this stage at once, and gets no further. */
static uint64_t wait_at(struct backoff *backoff, enum dial_stage stage, bool was_refused)
{
    const struct backoff_look look = {stage, was_refused, SERVERS, UINT64_MAX};
    uint64_t now_ms = START_MS;
    backoff_begin_dial(backoff, UINT64_MAX, now_ms);
    while (!backoff_is_overdue(backoff, &look, now_ms))
        now_ms++;
    return now_ms - START_MS;
}

static uint64_t longest_pause(struct backoff *backoff, uint64_t session_ms)
{
    uint64_t longest_ms = 0;
    for (uint32_t random = 0; random < 4 * BACKOFF_PAUSE_MAX_MS; random++) {
        struct backoff copy = *backoff;
        const uint64_t pause_ms = backoff_give_up(&copy, session_ms, random);
        longest_ms = pause_ms > longest_ms ? pause_ms : longest_ms;
    }
    assert_int_equal(backoff_give_up(backoff, session_ms, 0), 0);
    return longest_ms;
}

static void a_failover_is_quick_and_has_no_pause(void **unused)
{
    (void)unused;
    static const enum dial_stage stages[SERVERS] = {DIAL_CONNECTING, DIAL_CONNECTED, DIAL_ANSWERED};
    struct backoff backoff = {0};
    for (size_t i = 0; i < SERVERS; i++) {
        assert_int_equal(wait_at(&backoff, stages[i], false), BACKOFF_PATIENCE_MS);
        assert_int_equal(longest_pause(&backoff, UINT64_MAX), 0);
    }
    for (size_t i = 0; i < 4 * SERVERS; i++) {
        assert_int_equal(wait_at(&backoff, DIAL_CONNECTING, true), BACKOFF_PATIENCE_MS);
        assert_int_equal(longest_pause(&backoff, UINT64_MAX), 0);
    }
}

static bool connects(struct backoff *backoff, uint64_t trip_ms)
{
    backoff_begin_dial(backoff, UINT64_MAX, 0);
    for (uint64_t now_ms = 0; now_ms < DIAL_ANSWERED * trip_ms; now_ms++) {
        const struct backoff_look look = {(enum dial_stage)(now_ms / trip_ms), false, SERVERS, UINT64_MAX};
        if (backoff_is_overdue(backoff, &look, now_ms))
            return false;
    }
    return true;
}

static void a_far_server_is_reached_in_the_second_pass(void **unused)
{
    (void)unused;
    for (uint64_t trip_ms = 10; trip_ms < LINK_HANDSHAKE_MS; trip_ms += 10) {
        struct backoff backoff = {0};
        while (!connects(&backoff, trip_ms)) {
            assert_true(backoff.missed < SERVERS);
            assert_int_equal(longest_pause(&backoff, UINT64_MAX), 0);
        }
    }
}

static void the_pause_grows_while_replicas_are_busy(void **unused)
{
    (void)unused;
    struct backoff backoff = {0};
    uint64_t expected_ms = BACKOFF_PATIENCE_MS;
    for (int i = 0; i < 100; i++) {
        assert_int_equal(wait_at(&backoff, DIAL_GREETED, false), i == 0 ? LINK_HANDSHAKE_MS : BACKOFF_BUSY_MS);
        assert_int_equal(longest_pause(&backoff, UINT64_MAX), expected_ms);
        expected_ms = 2 * expected_ms < BACKOFF_PAUSE_MAX_MS ? 2 * expected_ms : BACKOFF_PAUSE_MAX_MS;
    }
    assert_int_equal(longest_pause(&backoff, 2000), 2000 / BACKOFF_SESSION_SHARE);
    assert_int_equal(longest_pause(&backoff, 0), 0);
    backoff_link_up(&backoff);
    assert_int_equal(longest_pause(&backoff, UINT64_MAX), BACKOFF_PATIENCE_MS);
}

static void after_a_stall_a_listener_gets_more_time(void **unused)
{
    (void)unused;
    struct backoff backoff = {0};
    backoff_note_stall(&backoff);
    assert_int_equal(wait_at(&backoff, DIAL_CONNECTING, false), BACKOFF_PATIENCE_MS);
    assert_int_equal(wait_at(&backoff, DIAL_CONNECTED, false), BACKOFF_BUSY_MS);
    assert_int_equal(longest_pause(&backoff, UINT64_MAX), 0);
    const struct backoff_look look = {DIAL_CONNECTED, false, SERVERS, UINT64_MAX};
    backoff_begin_dial(&backoff, BACKOFF_BUSY_MS, 0); /* This session cannot afford that time. */
    assert_false(backoff_is_overdue(&backoff, &look, 0));
    assert_true(backoff_is_overdue(&backoff, &look, LINK_HANDSHAKE_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_failover_is_quick_and_has_no_pause),
                                       cmocka_unit_test(a_far_server_is_reached_in_the_second_pass),
                                       cmocka_unit_test(the_pause_grows_while_replicas_are_busy),
                                       cmocka_unit_test(after_a_stall_a_listener_gets_more_time)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
