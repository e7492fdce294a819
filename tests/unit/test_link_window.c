/* How a link's window follows the path: it fills a long path, and keeps the queue of a slow path short. */
#include "proto/base/number.h"
#include "proto/net/link/frame.h"
#include "proto/net/link/window.h"
#include "tests/support/link_pair.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { PART_BYTES = 64 * 1024 };

static const uint8_t part[PART_BYTES];

static void set_path(unsigned trip_ms, unsigned bytes_per_ms)
{
    relay_set_faults(pair.relay, &(struct relay_faults){.delay_ms = trip_ms / 2, .bytes_per_ms = bytes_per_ms});
}

static void open_path(unsigned trip_ms, unsigned bytes_per_ms)
{
    set_path(0, 0);
    pair_open();
    set_path(trip_ms, bytes_per_ms);
}

/* Keeps the link's queue filled for a millisecond, as a stream does. */
static void produce(void)
{
    while (link_queued_bytes(pair.replica.link) < 4 * (size_t)PART_BYTES)
        assert_int_equal(link_send(pair.replica.link, part, sizeof part, relay_now_ms(pair.relay)), ERR_OK);
    pair_wait(1);
}

/* Returns the milliseconds until so many more bytes have arrived. */
static uint64_t transfer(size_t bytes)
{
    const uint64_t start_ms = relay_now_ms(pair.relay);
    for (const size_t last = pair.client.messages + bytes / PART_BYTES; pair.client.messages < last;)
        produce();
    assert_int_equal(pair.client.downs, 0);
    return relay_now_ms(pair.relay) - start_ms;
}

/* Returns the milliseconds that a heartbeat takes beside a transfer. */
static uint64_t heartbeat(void)
{
    const uint64_t start_ms = relay_now_ms(pair.relay);
    const unsigned before = pair.client.urgents;
    pair_say_urgent(&pair.replica, "u");
    while (pair.client.urgents == before)
        produce();
    return relay_now_ms(pair.relay) - start_ms;
}

static void a_long_path_is_filled_in_a_few_round_trips(void **state)
{
    (void)state;
    open_path(100, 0);
    assert_in_range(transfer(4 * MIB), 1, 8 * 100);
}

static void a_path_is_used_at_its_rate_with_a_short_queue(void **state)
{
    (void)state;
    static const unsigned paths[][2] = {{2, 100000}, {20, 12500}, {160, 2500}, {100, 250}, {20, 250}};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        const unsigned trip_ms = paths[i][0], rate = paths[i][1];
        const size_t bytes = rate > 1000 ? 4 * MIB : 2 * MIB;
        open_path(trip_ms, rate);
        transfer(bytes);
        assert_in_range(transfer(bytes), 1, bytes / rate * 11 / 10 + 1);
        const uint64_t queue_ms = rate > 1000 ? number_max(trip_ms, PACE_WORK_MS) + 2 : PACE_QUEUE_MS;
        assert_in_range(heartbeat(), 1, trip_ms / 2 + LIMIT_CREDIT_BYTES / rate + queue_ms);
    }
}

static void the_window_shrinks_when_the_path_slows_down(void **state)
{
    (void)state;
    open_path(100, 5000);
    transfer(4 * MIB);
    set_path(100, 500);
    transfer(3 * MIB);
    assert_in_range(heartbeat(), 1, 50 + LIMIT_CREDIT_BYTES / 500 + PACE_QUEUE_MS);
}

/* --- the window alone --- */

/* Sends pieces while the window admits them, and returns their number. */
static size_t fill(struct window *window, size_t len, uint64_t now_ms)
{
    static uint64_t sequence;
    size_t count = 0;
    for (; window_admits(window, len); count++)
        window_sent(window, ++sequence, len, now_ms);
    return count;
}

/* Runs round trips of 100 ms from time 0 on, and returns the time of their end. */
static uint64_t widen(struct window *window, size_t len, unsigned trips)
{
    for (uint64_t i = 0; i < trips; i++) {
        fill(window, len, i * 100);
        window_acknowledged(window, UINT64_MAX, (i + 1) * 100);
    }
    return trips * 100ull;
}

static void small_pieces_widen_the_window_and_a_pause_ends_that(void **state)
{
    (void)state;
    struct window window;
    window_init(&window, LIMIT_WINDOW_BYTES);
    const uint64_t now_ms = widen(&window, 10, 3);
    assert_int_equal(fill(&window, 10, now_ms), 8 * LIMIT_CREDIT_MESSAGES);
    window_acknowledged(&window, UINT64_MAX, now_ms + 100);
    assert_int_equal(fill(&window, 10, now_ms + 101 + PACE_MEMORY_MS), LIMIT_CREDIT_MESSAGES);
    window_clear(&window);
}

/* A small message takes 2 ms, and both ends together work 3 ms on any flight. */
static void work_at_the_ends_of_a_short_path_is_no_queue(void **state)
{
    (void)state;
    struct pace pace = pace_new(LIMIT_CREDIT_BYTES, LIMIT_WINDOW_BYTES);
    pace_measure(&pace, 0, 2, 100);
    for (uint64_t now_ms = 5; now_ms <= 20; now_ms += 5)
        pace_measure(&pace, now_ms, 5, pace.window_bytes);
    assert_true(pace.window_bytes >= 8 * LIMIT_CREDIT_BYTES);
}

static void windows_share_a_budget_and_each_keeps_its_credit(void **state)
{
    (void)state;
    enum { COUNT = LIMIT_WINDOWS_BYTES / LIMIT_WINDOW_BYTES + 3 };
    struct window_budget budget = {0};
    struct window windows[COUNT];
    size_t sum = 0;
    for (size_t i = 0; i < COUNT; i++) {
        window_init(&windows[i], LIMIT_WINDOW_BYTES);
        windows[i].budget = &budget;
        fill(&windows[i], FRAME_BODY_BYTES, widen(&windows[i], FRAME_BODY_BYTES, 10));
        sum += windows[i].bytes;
    }
    assert_int_equal(windows[0].bytes, LIMIT_WINDOW_BYTES);
    assert_int_equal(windows[COUNT - 1].bytes, LIMIT_CREDIT_BYTES);
    assert_int_equal(sum, LIMIT_WINDOWS_BYTES + COUNT * LIMIT_CREDIT_BYTES);
    for (size_t i = 0; i < COUNT; i++)
        window_clear(&windows[i]);
    assert_int_equal(budget.used_bytes, 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, pair_setup, pair_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_long_path_is_filled_in_a_few_round_trips),
        CASE(a_path_is_used_at_its_rate_with_a_short_queue),
        CASE(the_window_shrinks_when_the_path_slows_down),
        cmocka_unit_test(small_pieces_widen_the_window_and_a_pause_ends_that),
        cmocka_unit_test(work_at_the_ends_of_a_short_path_is_no_queue),
        cmocka_unit_test(windows_share_a_budget_and_each_keeps_its_credit),
    };
    return cmocka_run_group_tests(tests, pair_setup_keys, NULL);
}
