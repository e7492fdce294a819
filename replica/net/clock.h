/* clock.h - the clocks of all programs. The pure parts are handed the time instead. */
#ifndef PACT_CLOCK_H
#define PACT_CLOCK_H

#include <pthread.h>
#include <stdint.h>
#include <time.h>

/* The monotonic clock, which stands still while the machine is suspended. */
uint64_t clock_ns(void);
uint64_t clock_ms(void);
/* This one goes on while the machine is suspended, as the time of its sessions does. */
uint64_t clock_boot_ms(void);
uint64_t clock_boot_ns(void);
/* Returns a number that is the same for all processes with the same clock_boot_ns, and changes at a reboot. Returns 0
 * if the kernel does not tell. */
uint64_t clock_boot_id(void);
/* The time of day, since 1970. */
struct timespec clock_wall(void);
int64_t clock_wall_ns(void);

/* A moment of the monotonic clock as pthread_cond_timedwait takes it, for a condition of condition_init. */
struct timespec clock_at_ns(uint64_t ns);
struct timespec clock_at_ms(uint64_t ms);
/* Makes a condition whose waits end by the monotonic clock. */
void condition_init(pthread_cond_t *condition);

#endif
