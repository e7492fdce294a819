#include "proto/os/crash_report.h"

#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <stddef.h>
#include <unistd.h>

#include "proto/os/clock.h"
#include "proto/os/log_queue.h"

enum {
    LAST_LINE_S = 5, /* A log that nobody reads delays the end for no longer. */
    STACK_BYTES = 128 * 1024,
    HANGING_MS = 500, /* Even on a busy host, a sound entry rarely takes so long. */
};

static void (*_Atomic explain_crash)(struct crash crash);
static _Thread_local volatile struct crash activity;
/* These are not local to a thread, because any thread can get the signal to stop. */
static _Atomic uint64_t entry_zxid, entry_begun_ms;

/* Only the thread that applies an entry changes what the other threads see. */
static void publish_entry(void)
{
    const bool is_nested = activity.client != NULL || activity.in_snapshot;
    if (activity.zxid != 0 && explain_crash != NULL)
        atomic_store_explicit(&entry_zxid, is_nested ? 0 : activity.zxid, memory_order_release);
}

void crash_report_set_zxid(uint64_t zxid)
{
    activity.zxid = zxid;
    if (explain_crash == NULL)
        return;
    if (zxid != 0)
        atomic_store_explicit(&entry_begun_ms, clock_ms(), memory_order_release);
    atomic_store_explicit(&entry_zxid, zxid, memory_order_release);
}

void crash_report_set_read(const char *client, struct bytes path)
{
    activity.path = path;
    activity.client = client;
    publish_entry();
}

void crash_report_set_snapshot(bool has_begun)
{
    activity.in_snapshot = has_begun;
    publish_entry();
}

/* If the next entry begins between the two loads, the elapsed time is too short and never too long. */
struct current_entry crash_report_current_entry(void)
{
    const uint64_t now_ms = clock_ms(), zxid = entry_zxid, begun_ms = entry_begun_ms;
    const uint64_t elapsed_ms = zxid != 0 && now_ms > begun_ms ? now_ms - begun_ms : 0;
    return (struct current_entry){zxid, elapsed_ms, elapsed_ms >= HANGING_MS};
}

/* The allocator has set errno, and abort() leaves it alone. This also covers libraries that abort by themselves.
 * The handler stays until the line is written, because a second thread may run out of memory meanwhile. */
static void on_crash(int number)
{
    struct crash crash = activity;
    crash.lacks_memory = number == SIGABRT && errno == ENOMEM;
    if (crash.zxid != 0 || crash.client != NULL || crash.in_snapshot || crash.lacks_memory) {
        alarm(LAST_LINE_S);
        log_queue_bypass();
        explain_crash(crash);
    }
    signal(number, SIG_DFL);
    raise(number);
}

/* The handler of an endless recursion needs a stack of its own. */
static void provide_stack(void)
{
    static char stack[STACK_BYTES];
    stack_t before;
    if (sigaltstack(NULL, &before) == 0 && (before.ss_flags & SS_DISABLE) != 0)
        sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
}

void crash_report_install(void (*explain)(struct crash crash))
{
    static const int crashes[] = {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP};
    const struct sigaction action = {.sa_handler = on_crash, .sa_flags = SA_ONSTACK};
    explain_crash = explain;
    provide_stack();
    for (size_t i = 0; i < sizeof crashes / sizeof *crashes; i++) {
        struct sigaction before;
        if (sigaction(crashes[i], NULL, &before) == 0 && before.sa_handler == SIG_DFL)
            sigaction(crashes[i], &action, NULL);
    }
}
