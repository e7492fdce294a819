/*
 * priority.h - lowers the priority of a replica while it catches up. Its backlog can wait, but other services on the
 * machine, perhaps other replicas and mounts, cannot. The functions affect the calling thread. They do nothing if the
 * system would not let the thread restore its priority (CAP_SYS_NICE, RLIMIT_NICE).
 */
#ifndef PACT_PRIORITY_H
#define PACT_PRIORITY_H

#include <stdbool.h>

/* These are added to the nice value, up to 19. They cut the thread's weight to a ninth or to a seventieth; the latter
 * suits only work that is not urgent. */
enum { BACK_A_LITTLE = 10, BACK_FAR = 19 };

/*
 * These two lower and restore the priority, and may be called repeatedly. A thread that is started in between inherits
 * the lower priority.
 */
void priority_lower(int steps);
void priority_come_forward(void);
/*
 * Yields the processor if the thread's priority is lowered. Call it between pieces of long work, each some 50 us at
 * most. A low weight alone is not enough, because Linux 6.6 and later let a running thread continue for some ms while
 * others are ready. A thread that has just woken up can preempt it, but a thread that was itself preempted cannot. If
 * the processors are always busy, yielding costs the thread a tenth of its time.
 */
void priority_give_way(void);

#endif
