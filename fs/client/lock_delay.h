/* lock_delay.h - short random sleeps at the ranked locks, which make rare orders of threads frequent.
 *
 * Only a build with PACT_CHECKS has this code. A process sleeps only if PACT_LOCK_DELAYS=SEED is in its environment at
 * its start. A seed repeats the random numbers, but not the kernel's schedule. */
#ifndef PACT_CLIENT_LOCK_DELAY_H
#define PACT_CLIENT_LOCK_DELAY_H

#if PACT_CHECKS
/* Now and then, it sleeps for up to 10 ms. It keeps errno. */
void lock_delay(void) __attribute__((noinline));
#else
#define lock_delay() ((void)0)
#endif

#endif
