#include "proto/os/priority.h"

#include <sched.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <uv.h>

enum {
    SLICE_NS = 10000000,    /* exceeds the usual slice, so that waking threads go first (Linux 6.12) */
    WORK_NS = 20000,        /* between two yields, each of which costs some 0.5 us */
    LONG_WAIT_NS = 1000000, /* After a yield that took this long, … */
    RUNS_FOR_A_WAIT = 10    /* … the thread runs this many times as long as it waited. */
};

/* This is the argument of sched_setattr(2) as of Linux 3.14. The kernel's header for it conflicts with sched.h. */
struct attr {
    uint32_t size, policy;
    uint64_t flags;
    int32_t nice;
    uint32_t priority;
    uint64_t runtime, deadline, period;
};

static _Thread_local bool is_lowered;
static _Thread_local int before;
static _Thread_local uint64_t next_ns; /* when the thread next yields */

/* Returns whether the thread could restore its priority. The only way to know is to try: raising it by one step needs
 * the same permission. */
static bool may_restore(void)
{
    before = getpriority(PRIO_PROCESS, 0);
    return before > -20 && setpriority(PRIO_PROCESS, 0, before - 1) == 0;
}

/* Sets the nice value and the time slice; 0 selects the system's default slice. */
static bool set(int nice, uint64_t slice_ns)
{
    struct attr attr = {
        .size = sizeof attr, .policy = (uint32_t)sched_getscheduler(0), .nice = nice, .runtime = slice_ns};
    return syscall(SYS_sched_setattr, 0, &attr, 0) == 0 || setpriority(PRIO_PROCESS, 0, nice) == 0;
}

void priority_lower(int steps)
{
    if (is_lowered || !may_restore())
        return;
    is_lowered = set(before + steps, SLICE_NS);
}

/* A yield gives up the rest of the slice, which at a low weight lets others run for a second. */
void priority_give_way(void)
{
    uint64_t from_ns = is_lowered ? uv_hrtime() : 0;
    if (!is_lowered || from_ns < next_ns)
        return;
    sched_yield();
    uint64_t now_ns = uv_hrtime(), waited_ns = now_ns - from_ns;
    next_ns = now_ns + (waited_ns < LONG_WAIT_NS ? WORK_NS : RUNS_FOR_A_WAIT * waited_ns);
}

void priority_come_forward(void)
{
    if (is_lowered)
        is_lowered = !set(before, 0);
}
