#include "proto/os/crash_report.h"

#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <unistd.h>

#include "proto/os/log_queue.h"

enum {
    LAST_LINE_S = 5, /* A log that nobody reads delays the end for no longer. */
    STACK_BYTES = 128 * 1024,
};

static void (*_Atomic explain_crash)(struct crash crash);
static _Thread_local volatile uint64_t applied_zxid;

void crash_report_set_zxid(uint64_t zxid)
{
    applied_zxid = zxid;
}

/* The allocator has set errno, and abort() leaves it alone. This also covers libraries that abort by themselves.
 * The handler stays until the line is written, because a second thread may run out of memory meanwhile. */
static void on_crash(int number)
{
    const struct crash crash = {.zxid = applied_zxid, .lacks_memory = number == SIGABRT && errno == ENOMEM};
    if (crash.zxid != 0 || crash.lacks_memory) {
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
