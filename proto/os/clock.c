#include "proto/os/clock.h"

#include <stdio.h>

enum { NS_PER_S = 1000000000, NS_PER_MS = 1000000 };

static struct timespec read_clock(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return now;
}

static uint64_t nanoseconds_of(struct timespec time)
{
    return (uint64_t)time.tv_sec * NS_PER_S + (uint64_t)time.tv_nsec;
}

uint64_t clock_ns(void)
{
    return nanoseconds_of(read_clock(CLOCK_MONOTONIC));
}

uint64_t clock_ms(void)
{
    return clock_ns() / NS_PER_MS;
}

uint64_t clock_boot_ms(void)
{
    return clock_boot_ns() / NS_PER_MS;
}

uint64_t clock_boot_ns(void)
{
    return nanoseconds_of(read_clock(CLOCK_BOOTTIME));
}

/* Continues an FNV-1a hash over a file. A file that cannot be read adds nothing. */
static uint64_t hash_file(uint64_t hash, const char *path)
{
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return hash;
    for (int c = getc(file); c != EOF; c = getc(file))
        hash = (hash ^ (uint64_t)c) * UINT64_C(0x100000001b3);
    fclose(file);
    return hash;
}

/* A time namespace shifts the clock, so its offsets are part of the id. */
uint64_t clock_boot_id(void)
{
    const uint64_t id = hash_file(0, "/proc/sys/kernel/random/boot_id");
    return id == 0 ? 0 : hash_file(id, "/proc/self/timens_offsets");
}

struct timespec clock_wall(void)
{
    return read_clock(CLOCK_REALTIME);
}

int64_t clock_wall_ns(void)
{
    return (int64_t)nanoseconds_of(clock_wall());
}

struct timespec clock_at_ns(uint64_t ns)
{
    return (struct timespec){.tv_sec = (time_t)(ns / NS_PER_S), .tv_nsec = (long)(ns % NS_PER_S)};
}

struct timespec clock_at_ms(uint64_t ms)
{
    return clock_at_ns(ms > UINT64_MAX / NS_PER_MS ? UINT64_MAX : ms * NS_PER_MS);
}

void condition_init(pthread_cond_t *condition)
{
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(condition, &attributes);
    pthread_condattr_destroy(&attributes);
}
