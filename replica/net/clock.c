#include "replica/net/clock.h"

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
    return nanoseconds_of(read_clock(CLOCK_BOOTTIME)) / NS_PER_MS;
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
