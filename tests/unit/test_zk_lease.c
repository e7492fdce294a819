/* The lease of a ZooKeeper client's session (replica/zk/lease.h), against what clients and leaders do. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/zk/lease.h"

enum { START_MS = 100000 };
static const uint32_t timeouts_ms[] = {1000, 2000, 4001, 10000, 60000};
enum { TIMEOUTS = sizeof timeouts_ms / sizeof timeouts_ms[0] };

/* The Java client trusts its session for two thirds of the timeout after it has received anything. */
static void test_nothing_is_sent_that_outlasts_the_session(void **unused)
{
    (void)unused;
    for (size_t i = 0; i < TIMEOUTS; i++) {
        const uint64_t timeout_ms = timeouts_ms[i];
        struct zk_lease lease = zk_lease_new(timeouts_ms[i], START_MS, START_MS);
        assert_true(zk_lease_lets_send(&lease, START_MS));
        for (uint64_t now_ms = START_MS; now_ms < START_MS + 2 * timeout_ms; now_ms++) {
            zk_lease_hear(&lease, now_ms);
            assert_true(!zk_lease_lets_send(&lease, now_ms) || now_ms + timeout_ms * 2 / 3 <= START_MS + timeout_ms);
        }
    }
}

/* Returns when the connection ends, if the client speaks once and no leader answers. */
static uint64_t end_ms(uint32_t timeout_ms, uint64_t spoke_ms)
{
    struct zk_lease lease = zk_lease_new(timeout_ms, START_MS, START_MS);
    uint64_t now_ms = spoke_ms;
    zk_lease_hear(&lease, now_ms);
    while (!zk_lease_ends_connection(&lease, now_ms))
        now_ms++;
    return now_ms;
}

static void test_a_client_that_runs_is_warned_in_time(void **unused)
{
    (void)unused;
    for (size_t i = 0; i < TIMEOUTS; i++) {
        const uint32_t timeout_ms = timeouts_ms[i];
        for (uint64_t pause_ms = 1; pause_ms <= timeout_ms * 2 / 3; pause_ms += timeout_ms / 30)
            assert_in_range(end_ms(timeout_ms, START_MS + pause_ms), START_MS + timeout_ms / 2,
                            START_MS + timeout_ms * 4 / 5);
    }
}

static void test_a_confirmation_counts_from_its_report(void **unused)
{
    struct zk_lease lease = zk_lease_new(6000, START_MS, START_MS);
    (void)unused;
    zk_lease_hear(&lease, START_MS + 1000);
    assert_true(zk_lease_needs_report(&lease, START_MS + 1000));
    zk_lease_confirm(&lease, START_MS + 1000);
    zk_lease_confirm(&lease, START_MS + 500); /* An older answer has been overtaken. */
    assert_false(zk_lease_needs_report(&lease, START_MS + 5000));
    assert_true(zk_lease_lets_send(&lease, START_MS + 2999));
    assert_false(zk_lease_lets_send(&lease, START_MS + 3000));
}

static void test_a_silent_client_keeps_its_connection(void **unused)
{
    const struct zk_lease lease = zk_lease_new(6000, START_MS, START_MS), none = {0};
    (void)unused;
    assert_false(zk_lease_ends_connection(&lease, START_MS + 5999));
    assert_true(zk_lease_lets_send(&none, START_MS));
    assert_false(zk_lease_ends_connection(&none, START_MS));
}

static void test_events_keep_no_dead_session_for_ever(void **unused)
{
    struct zk_lease lease = zk_lease_new(6000, START_MS, START_MS);
    (void)unused;
    for (uint64_t now_ms = START_MS + 2000; now_ms < START_MS + 6000; now_ms += 2000) {
        assert_false(zk_lease_lets_send(&lease, now_ms));
        zk_lease_hold_event(&lease, now_ms);
        assert_true(zk_lease_needs_report(&lease, now_ms));
        zk_lease_confirm(&lease, now_ms);
        assert_true(zk_lease_lets_send(&lease, now_ms));
    }
    zk_lease_hold_event(&lease, START_MS + 6000);
    assert_false(zk_lease_needs_report(&lease, START_MS + 6000));
}

static void test_a_client_without_a_leader_has_time_to_move(void **unused)
{
    const struct zk_lease lease = zk_lease_new(30000, START_MS, START_MS), none = {0};
    (void)unused;
    assert_false(zk_lease_needs_move(&lease, START_MS + 27499));
    assert_true(zk_lease_needs_move(&lease, START_MS + 27500));
    assert_false(zk_lease_needs_move(&none, START_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nothing_is_sent_that_outlasts_the_session),
        cmocka_unit_test(test_a_client_that_runs_is_warned_in_time),
        cmocka_unit_test(test_a_confirmation_counts_from_its_report),
        cmocka_unit_test(test_a_silent_client_keeps_its_connection),
        cmocka_unit_test(test_events_keep_no_dead_session_for_ever),
        cmocka_unit_test(test_a_client_without_a_leader_has_time_to_move),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
