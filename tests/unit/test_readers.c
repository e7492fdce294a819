/* Tests when one FUSE thread serves a program by busy polling, and when the other threads are woken again. The test
 * replaces the clock and poll(2). Each poll takes a microsecond, and finds the device empty until `arrives_ns`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
/* cmocka needs the four above */
#include <cmocka.h>

#include <poll.h>
#include <pthread.h>
#include <sched.h>

#include "fs/mount/worker/readers.h"
#include "proto/base/limits.h"

enum { PROGRAM = 100, OTHER = 200, KERNEL = 0, MANY = 1000, SOON_US = 10, LATE_US = 10 * BUSY_POLL_POLL_US, US = 1000 };

/* By the kernel's clock, a deadline near the first time has passed, and one near the second never comes. */
static const uint64_t long_ago_ns = 1, far_ahead_ns = UINT64_MAX / 4;

static struct readers readers;
static _Atomic uint64_t now_ns;
static uint64_t arrives_ns;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker prescribes these names. */
uint64_t __wrap_clock_ns(void)
{
    return atomic_load(&now_ns);
}

int __wrap_poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
    (void)fds, (void)count, (void)timeout_ms;
    return atomic_fetch_add(&now_ns, US) >= arrives_ns;
}
/* NOLINTEND(bugprone-reserved-identifier) */

static void begin_at(uint64_t at_ns)
{
    readers_init(&readers);
    atomic_store(&now_ns, at_ns);
}

/* Serves a request that comes `after_us` after the last reply. Returns for how many microseconds the thread polled. */
static uint64_t serve(uint32_t caller, uint64_t after_us)
{
    const uint64_t from_ns = atomic_load(&now_ns);
    arrives_ns = from_ns + after_us * US;
    readers_await(&readers, -1);
    const uint64_t polled_us = (atomic_load(&now_ns) - from_ns) / US;
    if (atomic_load(&now_ns) < arrives_ns)
        atomic_store(&now_ns, arrives_ns);
    readers_received(&readers, caller);
    readers_replying(&readers);
    return polled_us;
}

static uint64_t serve_many(uint32_t caller, uint64_t after_us)
{
    uint64_t polled_us = 0;
    for (int i = 0; i < MANY; i++)
        polled_us += serve(caller, after_us);
    return polled_us;
}

static void begin_polling(uint64_t at_ns)
{
    begin_at(at_ns);
    serve_many(PROGRAM, SOON_US);
    assert_non_null(atomic_load(&readers.poller));
}

static void a_busy_program_is_polled_for_until_its_request_comes(void **state)
{
    (void)state;
    begin_at(far_ahead_ns);
    assert_int_equal(serve(PROGRAM, SOON_US), 0);
    serve_many(PROGRAM, SOON_US);
    assert_in_range(serve(PROGRAM, SOON_US), SOON_US, SOON_US + 1);
    assert_in_range(serve(KERNEL, SOON_US), SOON_US, SOON_US + 1);
    assert_int_equal(serve(PROGRAM, LATE_US), BUSY_POLL_POLL_US);
}

static void nobody_polls_for_a_slow_program_or_for_several(void **state)
{
    (void)state;
    begin_at(far_ahead_ns);
    assert_int_equal(serve_many(PROGRAM, LATE_US), 0);
    for (int i = 0; i < MANY; i++)
        assert_int_equal(serve(i % 2 ? PROGRAM : OTHER, SOON_US), 0);
}

static void nobody_polls_while_the_answer_is_left_to_another_thread(void **state)
{
    (void)state;
    begin_polling(far_ahead_ns);
    readers_received(&readers, PROGRAM);
    assert_int_equal(serve(PROGRAM, LATE_US), 0);
    assert_int_not_equal(serve(PROGRAM, SOON_US), 0);
}

static void polling_ends_when_the_program_slows_down(void **state)
{
    (void)state;
    begin_polling(far_ahead_ns);
    assert_in_range(serve_many(PROGRAM, LATE_US), BUSY_POLL_POLL_US, 10 * BUSY_POLL_POLL_US);
    assert_null(atomic_load(&readers.poller));
}

/* On one processor the program cannot run, and its request cannot come, while the thread polls. */
static void polling_that_delays_the_program_takes_little_of_the_time(void **state)
{
    (void)state;
    uint64_t polled_us = 0;
    begin_at(far_ahead_ns);
    for (int i = 0; i < 100 * MANY; i++)
        polled_us += serve(PROGRAM, atomic_load(&readers.poller) ? BUSY_POLL_POLL_US + SOON_US : SOON_US);
    assert_in_range(polled_us, 1, (atomic_load(&now_ns) - far_ahead_ns) / US / 50);
}

static void *await_turn(void *arg)
{
    readers_await(&readers, -1);
    return arg;
}

static void start_others(pthread_t others[2])
{
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(pthread_create(&others[i], NULL, await_turn, NULL), 0);
}

static void join_others(const pthread_t others[2])
{
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(pthread_join(others[i], NULL), 0);
    assert_null(atomic_load(&readers.poller));
}

static void a_ghost_leaves_the_others_standing_but_a_second_program_calls_them(void **state)
{
    (void)state;
    pthread_t others[2];
    begin_polling(far_ahead_ns);
    start_others(others);
    while (atomic_load(&readers.standing) < 2)
        sched_yield();
    for (int i = 0; i < 4; i++)
        serve(OTHER, SOON_US);
    serve_many(PROGRAM, SOON_US);
    assert_int_equal(atomic_load(&readers.standing), 2);
    for (int i = 0; i < MANY; i++)
        serve(i % 2 ? PROGRAM : OTHER, SOON_US);
    join_others(others);
}

static void the_others_take_over_from_a_handler_that_blocks(void **state)
{
    (void)state;
    pthread_t others[2];
    begin_polling(long_ago_ns);
    readers_received(&readers, PROGRAM);
    start_others(others);
    join_others(others);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_busy_program_is_polled_for_until_its_request_comes),
        cmocka_unit_test(nobody_polls_for_a_slow_program_or_for_several),
        cmocka_unit_test(nobody_polls_while_the_answer_is_left_to_another_thread),
        cmocka_unit_test(polling_ends_when_the_program_slows_down),
        cmocka_unit_test(polling_that_delays_the_program_takes_little_of_the_time),
        cmocka_unit_test(a_ghost_leaves_the_others_standing_but_a_second_program_calls_them),
        cmocka_unit_test(the_others_take_over_from_a_handler_that_blocks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
