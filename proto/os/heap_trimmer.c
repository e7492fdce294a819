#include "proto/os/heap_trimmer.h"

#include <malloc.h>
#include <time.h>

#include "proto/base/limits.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "proto/os/heap_gaps.h"
#include "proto/os/process_memory.h"
#include "proto/os/signals.h"

enum {
    PAUSE_MS = 3000,
    /* A trim locks each heap in turn, and takes long if a heap has many gaps. So the next pause is at least this many
     * times as long as the trim. */
    PAUSE_FACTOR = 100,
    PAUSE_FACTOR_IN_VAIN = 2000,
    HEAP_END_BYTES = 4 * MIB,
    GAIN_BYTES = MIB,  /* A trim that returns less was in vain. */
    QUICK_GAPS = 4096, /* A trim of so many gaps takes about 10 ms. */
};

static enum heaps trimmed_heaps;

static uint64_t processor_us(void)
{
    struct timespec used;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return (uint64_t)used.tv_sec * 1000000 + (uint64_t)used.tv_nsec / 1000;
}

bool heap_trim_is_worth_its_pause(void)
{
    const struct heap_gaps gaps = heap_gaps_count();
    return gaps.small_count <= QUICK_GAPS || gaps.large_bytes >= gaps.small_bytes;
}

/* Returns the next pause in milliseconds. */
static uint64_t trim_heaps(void)
{
    const uint64_t before = process_memory_used(MEMORY_MACHINE), began_us = processor_us();
    if (trimmed_heaps == HEAPS_SHARED || heap_trim_is_worth_its_pause())
        malloc_trim(0);
    const uint64_t took_us = processor_us() - began_us;
    const bool has_gained = process_memory_used(MEMORY_MACHINE) + GAIN_BYTES <= before;
    return number_max(PAUSE_MS, took_us * (has_gained ? PAUSE_FACTOR : PAUSE_FACTOR_IN_VAIN) / 1000);
}

static void *run_trimmer(void *unused)
{
    for (uint64_t pause_ms = PAUSE_MS;; pause_ms = trim_heaps()) {
        const struct timespec until = clock_at_ms(clock_ms() + pause_ms);
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
    }
    return unused;
}

/* malloc_trim leaves the end of a thread's own heap alone, where glibc would keep up to 64 MiB. Setting one threshold
 * stops glibc from adapting the other, so both are set. */
void heap_trimmer_start(enum heaps heaps)
{
    pthread_t thread;
    trimmed_heaps = heaps;
    if (heaps == HEAPS_SHARED) {
        mallopt(M_ARENA_MAX, 1);
    } else {
        mallopt(M_TRIM_THRESHOLD, HEAP_END_BYTES);
        mallopt(M_MMAP_THRESHOLD, HEAP_END_BYTES);
    }
    if (thread_start_unsignalled(&thread, run_trimmer, NULL))
        pthread_detach(thread);
}
