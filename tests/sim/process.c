/* Replaces proto/os/clock.c, the runtime's report.c and priority.c, and the system calls that would make two runs of
 * one seed differ. */
#include "tests/sim/process.h"

#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <unistd.h>

#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "proto/os/priority.h"
#include "proto/os/report.h"
#include "tests/sim/wrap.h"

enum { NS_PER_US = 1000, NS_PER_MS = 1000000, NS_PER_S = 1000000000 };

WRAP(eventfd_write);
WRAP(getrandom);
WRAP(gethostname);
WRAP(getpid);
WRAP(randombytes_buf);

static struct process *running;

struct process *process_enter(struct process *process)
{
    struct process *before = running;
    running = process;
    return before;
}

void process_leave(struct process *before)
{
    running = before;
}

struct process *process_running(void)
{
    return running;
}

/* --- waking and blocking --- */

/* After a stall, the process runs after the packets that have waited for it. A real process would find those in its
 * sockets. */
static void run_wake(struct cluster *cluster, struct event *event)
{
    struct process *process = event->load;
    if (event->tag != process->wake_us)
        return;
    if (event->waits) {
        event_add(cluster, *event, 0);
        return;
    }
    process->wake_us = 0;
    struct process *before = process_enter(process);
    process->run(process);
    process_leave(before);
}

void process_wake(struct process *process, uint64_t delay_us)
{
    const uint64_t at_us = number_max(process->cluster->now_us + delay_us, 1);
    if (process->wake_us != 0 && process->wake_us <= at_us)
        return;
    process->wake_us = at_us;
    event_add(process->cluster,
              (struct event){.run = run_wake, .end = process->end, .other = ENDS_MAX, .tag = at_us, .load = process},
              delay_us);
}

void process_block(struct process *process, uint64_t for_us)
{
    process->blocked_us = number_max(process->blocked_us, process->cluster->now_us) + for_us;
    process->stalled_us = number_max(process->stalled_us, process->blocked_us);
}

/* A client wakes its thread in this way. */
int __wrap_eventfd_write(int fd, eventfd_t value)
{
    (void)fd;
    (void)value;
    process_wake(running, 0);
    return 0;
}

/* --- clocks --- */

static int64_t elapsed_ns(void)
{
    const int64_t now_us = (int64_t)number_max(running->cluster->now_us, running->blocked_us);
    return now_us * NS_PER_US + now_us * running->drift_ppm / 1000;
}

uint64_t clock_ns(void)
{
    return running->boot_ms * NS_PER_MS + (uint64_t)elapsed_ns();
}

uint64_t clock_ms(void)
{
    return clock_ns() / NS_PER_MS;
}

uint64_t clock_boot_ms(void)
{
    return clock_ms();
}

uint64_t clock_boot_ns(void)
{
    return clock_ns();
}

/* A simulated host keeps its clock through a crash, so it never counts as rebooted. */
uint64_t clock_boot_id(void)
{
    return running->boot_ms << 8 | running->end;
}

int64_t clock_wall_ns(void)
{
    return INT64_C(1700000000) * NS_PER_S + elapsed_ns() + running->wall_ns;
}

struct timespec clock_wall(void)
{
    return (struct timespec){clock_wall_ns() / NS_PER_S, clock_wall_ns() % NS_PER_S};
}

/* Only threads that wait use these three, and a simulated process must not wait. */
struct timespec clock_at_ns(uint64_t ns)
{
    (void)ns;
    abort();
}

struct timespec clock_at_ms(uint64_t ms)
{
    (void)ms;
    abort();
}

void condition_init(pthread_cond_t *condition)
{
    (void)condition;
    abort();
}

/* --- chance and identity --- */

void __wrap_randombytes_buf(void *const buf, const size_t size)
{
    for (size_t i = 0; i < size; i++)
        ((uint8_t *)buf)[i] = (uint8_t)pick(running->cluster, 256);
}

ssize_t __wrap_getrandom(void *to, size_t len, unsigned flags)
{
    (void)flags;
    __wrap_randombytes_buf(to, len);
    return (ssize_t)len;
}

int __wrap_gethostname(char *to, size_t len)
{
    snprintf(to, len, "host");
    return 0;
}

/* The compiler's runtime for coverage calls this outside any simulated process. */
pid_t __wrap_getpid(void)
{
    return running ? (pid_t)running->end + 1 : __real_getpid();
}

/* --- the log and the scheduler --- */

bool report_parse_level(const char *name, enum report_level *level)
{
    (void)name;
    *level = REPORT_DEBUG;
    return true;
}

void report_set_level(enum report_level level)
{
    (void)level; /* The trace has all levels. */
}

void report(enum report_level level, const char *format, ...)
{
    char text[1024];
    va_list args;
    (void)level;
    if (!running->cluster->options.trace)
        return;
    va_start(args, format);
    /* The file is compiled for two programs, and clang-tidy 14 misses va_start in its second pass. */
    vsnprintf(text, sizeof text, format, args); /* NOLINT(clang-analyzer-valist.Uninitialized) */
    va_end(args);
    trace(running->cluster, "%u logs: %s", running->end + 1, text);
}

/* Simulated processes do not compete for a processor. */
void priority_lower(int steps)
{
    (void)steps;
}

void priority_give_way(void)
{
}

void priority_come_forward(void)
{
}

void report_time(int64_t ns, char text[REPORT_TIME_BYTES])
{
    snprintf(text, REPORT_TIME_BYTES, "%lld", (long long)ns);
}
