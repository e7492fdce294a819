/* clock.h - the clocks that all programs use. Pure modules do not call them, and get the time as an argument. */
#ifndef PACT_CLOCK_H
#define PACT_CLOCK_H

#include <pthread.h>
#include <stdint.h>
#include <time.h>

/* The monotonic clock, which stands still while the machine is suspended. */
uint64_t clock_ns(void);
uint64_t clock_ms(void);
/* These clocks keep running while the machine is suspended, as the timeouts of its sessions do. */
uint64_t clock_boot_ms(void);
uint64_t clock_boot_ns(void);
/*
 * Returns a number that is the same for all processes that share clock_boot_ns, and changes at a reboot. Returns 0 if
 * the kernel does not provide it.
 */
uint64_t clock_boot_id(void);
/* The time of day, since 1970. */
struct timespec clock_wall(void);
int64_t clock_wall_ns(void);

/* These two convert a monotonic time to a deadline for pthread_cond_timedwait, on a condition from condition_init. */
struct timespec clock_at_ns(uint64_t ns);
struct timespec clock_at_ms(uint64_t ms);
/* Initializes a condition variable whose timed waits use the monotonic clock. */
void condition_init(pthread_cond_t *condition);

#endif
