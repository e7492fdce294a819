/* Tests the measurement of round trips between two replicas, whose clocks have different origins. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/zab/round_trip.h"

enum { OTHER_CLOCK_MS = 7000000 };

struct pair {
    struct round_trip here, there;
    uint64_t now_ms;
};

/* Sends a ping, whose answer comes after trip_ms on the network and hold_ms at the peer. */
static void exchange(struct pair *pair, uint64_t trip_ms, uint64_t hold_ms)
{
    struct zab_message ping = {.kind = ZAB_PING}, pong = {.kind = ZAB_PONG};
    pair->now_ms += ZAB_PING_MS;
    round_trip_send(&pair->here, pair->now_ms, &ping);
    pair->now_ms += trip_ms / 2;
    round_trip_receive(&pair->there, pair->now_ms + OTHER_CLOCK_MS, &ping);
    pair->now_ms += hold_ms;
    round_trip_send(&pair->there, pair->now_ms + OTHER_CLOCK_MS, &pong);
    pair->now_ms += trip_ms / 2;
    round_trip_receive(&pair->here, pair->now_ms, &pong);
}

static void repeat(struct pair *pair, unsigned count, uint64_t trip_ms, uint64_t hold_ms)
{
    for (unsigned i = 0; i < count; i++)
        exchange(pair, trip_ms, hold_ms);
}

static void both_ends_measure_the_network_alone(void **state)
{
    struct pair pair = {0};
    (void)state;
    repeat(&pair, 50, 160, 500);
    assert_int_equal(round_trip_timeout_ms(&pair.here), 11 * 160);
    assert_int_equal(round_trip_timeout_ms(&pair.there), 11 * 160);
}

static void variation_adds_to_the_timeout(void **state)
{
    struct pair pair = {0};
    (void)state;
    for (unsigned i = 0; i < 50; i++)
        exchange(&pair, i % 2 == 0 ? 20 : 120, 0);
    assert_in_range(round_trip_timeout_ms(&pair.here), 10 * 20 + 70 + 4 * 50, 10 * 20 + 80 + 4 * 60);
}

static void a_stall_is_soon_forgotten(void **state)
{
    struct pair pair = {0};
    (void)state;
    repeat(&pair, 50, 2, 0);
    exchange(&pair, 60000, 0);
    repeat(&pair, 1000 / ZAB_PING_MS, 2, 0);
    assert_true(round_trip_timeout_ms(&pair.here) < ZAB_SILENCE_MS);
}

static void only_a_peer_that_sends_times_is_waited_for(void **state)
{
    struct round_trip trip = {0};
    (void)state;
    round_trip_receive(&trip, 1000, &(struct zab_message){.kind = ZAB_VOTE});
    assert_int_equal(round_trip_timeout_ms(&trip), 0);
    round_trip_receive(&trip, 1000, &(struct zab_message){.kind = ZAB_VOTE, .sent_ms = 5});
    assert_int_equal(round_trip_timeout_ms(&trip), ZAB_PHASE_MS);
}

static void a_new_link_echoes_nothing_of_the_old_one(void **state)
{
    struct round_trip trip = {0};
    struct zab_message vote = {.kind = ZAB_VOTE, .sent_ms = 5};
    (void)state;
    round_trip_receive(&trip, 1000, &vote);
    round_trip_new_link(&trip);
    round_trip_send(&trip, 2000, &vote);
    assert_int_equal(vote.echo_ms, 0);
}

static void any_echo_gives_a_bounded_timeout(void **state)
{
    struct round_trip early = {0}, late = {0};
    (void)state;
    round_trip_receive(&early, UINT64_MAX, &(struct zab_message){.kind = ZAB_PING, .sent_ms = 1, .echo_ms = 1});
    round_trip_receive(&late, 1, &(struct zab_message){.kind = ZAB_PING, .sent_ms = 1, .echo_ms = UINT64_MAX});
    assert_int_equal(round_trip_timeout_ms(&early), LINK_SILENCE_MS);
    assert_int_equal(round_trip_timeout_ms(&late), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(both_ends_measure_the_network_alone),
                                       cmocka_unit_test(variation_adds_to_the_timeout),
                                       cmocka_unit_test(a_stall_is_soon_forgotten),
                                       cmocka_unit_test(only_a_peer_that_sends_times_is_waited_for),
                                       cmocka_unit_test(a_new_link_echoes_nothing_of_the_old_one),
                                       cmocka_unit_test(any_echo_gives_a_bounded_timeout)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
