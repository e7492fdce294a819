#include "fs/client/lock_delay.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/number.h"
#include "proto/os/clock.h"

#if PACT_CHECKS

/* A site is a call of lock_delay at one depth of one thread's stack. The depth tells apart the callers of a function
 * that wraps a lock. The Nth visit of a site within a period sleeps with a chance of `chance` in N * CERTAIN. So a rare
 * path gets about as many sleeps as a hot one. All atomics are relaxed, because an order between threads would hide
 * races from ThreadSanitizer. */
enum { SITES = 16381, PERIOD_MS = 100, CERTAIN = 1 << 16, CHANCE_MIN = 24, CHANCE_MAX = CERTAIN / 8 };
/* The chance adapts until the sleeps of all threads add up to this share of the time. */
enum { SLEEP_PERCENT = 40 };
/* Most sleeps last from 16 us to 2 ms. The longest is half of the shortest wait that the manual promises. */
enum { SHORT_SLEEP_US = 16, SHORT_SLEEP_DOUBLINGS = 7, LONG_SLEEP_ONE_IN = 32, LONG_SLEEP_US = 10000 };

struct site {
    _Atomic uint32_t period, visits;
};

static uint64_t seed; /* It is 0 if the delays are off. */
static struct site sites[SITES];
static _Atomic uint32_t last_period, chance = CHANCE_MAX / 2, threads, slept_us;

__attribute__((constructor)) static void read_seed(void)
{
    const char *text = secure_getenv("PACT_LOCK_DELAYS");
    seed = text != NULL ? strtoull(text, NULL, 10) : 0;
}

static uint32_t random_below(uint32_t limit)
{
    static _Thread_local unsigned short state[3];
    static _Thread_local uint32_t thread;
    if (thread == 0) {
        thread = atomic_fetch_add_explicit(&threads, 1, memory_order_relaxed) + 1;
        state[0] = (unsigned short)thread;
        state[1] = (unsigned short)seed;
        state[2] = (unsigned short)(seed >> 16);
    }
    return (uint32_t)(erand48(state) * limit);
}

/* The first thread in each period adapts the chance. */
static void adapt_chance(uint32_t period)
{
    const uint32_t previous = atomic_exchange_explicit(&last_period, period, memory_order_relaxed);
    if (previous >= period)
        return;
    const uint64_t allowed_us = (uint64_t)(period - previous) * PERIOD_MS * 1000 * SLEEP_PERCENT / 100;
    const uint64_t old = atomic_load_explicit(&chance, memory_order_relaxed);
    const uint64_t next = atomic_exchange_explicit(&slept_us, 0, memory_order_relaxed) > allowed_us
                              ? number_max(old * 2 / 3, CHANCE_MIN)
                              : number_min(old * 3 / 2, CHANCE_MAX);
    atomic_store_explicit(&chance, (uint32_t)next, memory_order_relaxed);
}

/* Returns the site's visits in this period, including this one. */
static uint32_t count_visit(struct site *site, uint32_t period)
{
    if (atomic_exchange_explicit(&site->period, period, memory_order_relaxed) != period)
        atomic_store_explicit(&site->visits, 0, memory_order_relaxed);
    return atomic_fetch_add_explicit(&site->visits, 1, memory_order_relaxed) + 1;
}

static uint32_t choose_sleep_us(void)
{
    if (random_below(LONG_SLEEP_ONE_IN) == 0)
        return random_below(LONG_SLEEP_US);
    const uint32_t least_us = (uint32_t)SHORT_SLEEP_US << random_below(SHORT_SLEEP_DOUBLINGS);
    return least_us + random_below(least_us);
}

/* The C library never makes this system call, so a trace shows which sleeps are delays. On a busy machine, a sleep
 * lasts much longer than it should, so the real time counts. */
static void sleep_and_count(uint32_t us)
{
    const int error = errno;
    const uint64_t began_ns = clock_ns();
    syscall(SYS_nanosleep, &(struct timespec){.tv_nsec = (long)us * 1000}, NULL);
    atomic_fetch_add_explicit(&slept_us, (uint32_t)((clock_ns() - began_ns) / 1000), memory_order_relaxed);
    errno = error;
}

void lock_delay(void)
{
    if (seed == 0)
        return;
    const uintptr_t place = (uintptr_t)__builtin_return_address(0) * 31 + (uintptr_t)__builtin_frame_address(0);
    const uint32_t period = (uint32_t)(clock_ms() / PERIOD_MS);
    adapt_chance(period);
    const uint32_t visits = count_visit(&sites[place % SITES], period);
    if ((uint64_t)random_below(CERTAIN) * visits < atomic_load_explicit(&chance, memory_order_relaxed))
        sleep_and_count(choose_sleep_us());
}

#endif
