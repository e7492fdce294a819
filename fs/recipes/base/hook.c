#include "fs/recipes/base/hook.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "fs/job/message.h"
#include "fs/recipes/base/bash.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"

enum { OUTDATED_POLL_MS = 50, SLOW_HOOK_S = 10 };

int open_null(void)
{
    const int fd = open("/dev/null", O_RDWR | O_CLOEXEC);
    return fd >= 0 ? fd : memfd_create("null", MFD_CLOEXEC);
}

static void let_reload_finish(struct runner *runner)
{
    const uint64_t until_ms = clock_boot_ms() + STOP_GRACE_MS;
    while (runner->child != 0 && clock_boot_ms() < until_ms)
        runner_wait(runner, until_ms);
    if (runner->child == 0)
        return;
    prctl(PR_SET_CHILD_SUBREAPER, 1); /* A process that ignores SIGTERM must be found after its parent has ended. */
    runner_stop(runner);
}

_Noreturn static void end_by_signal(const struct hook *hook, struct runner *runner)
{
    const int number = runner->signal;
    if (hook->is_reload)
        let_reload_finish(runner);
    else if (hook->timeout_ms != 0)
        runner_stop(runner);
    if (hook->clean_up != NULL)
        hook->clean_up(hook->arg);
    runner->signal = number;
    _exit(runner_end(runner, EXIT_FAILED));
}

static int await_hook(const struct hook *hook, struct runner *runner)
{
    const uint64_t until_ms = hook->timeout_ms != 0 ? clock_boot_ms() + hook->timeout_ms : NO_LIMIT_MS;
    uint64_t warning_ms = hook->timeout_ms != 0 ? NO_LIMIT_MS : clock_boot_ms() + SLOW_HOOK_S * UINT64_C(1000);
    while (runner->child != 0) {
        if (clock_boot_ms() >= warning_ms) {
            fail("warning: %s has run for %d seconds, and all changes wait for its end; timeout(1) can limit it",
                 hook->name != NULL ? hook->name : hook->command[0], SLOW_HOOK_S);
            warning_ms = NO_LIMIT_MS;
        }
        if (clock_boot_ms() >= until_ms || (hook->is_outdated != NULL && hook->is_outdated(hook->arg))) {
            runner_stop(runner);
            return HOOK_STOPPED;
        }
        const uint64_t poll_ms = hook->is_outdated != NULL ? clock_boot_ms() + OUTDATED_POLL_MS : NO_LIMIT_MS;
        if (runner_wait(runner, number_min(number_min(until_ms, warning_ms), poll_ms)) == RUNNER_SIGNAL)
            end_by_signal(hook, runner);
    }
    return runner->status;
}

int hook_run(const struct hook *hook)
{
    struct runner runner;
    const int null = open_null();
    runner_begin(&runner);
    /* A daemon that a reload starts must not become a descendant that the runner may end. */
    prctl(PR_SET_CHILD_SUBREAPER, hook->timeout_ms != 0);
    if (hook->is_reload)
        runner.relay = RELAY_TO_NONE;
    else
        runner.kill_after_ms = 0;
    runner.redirections = hook->redirections;
    if (runner.redirections.input == 0)
        runner.redirections.input = null;
    char **wrapped = bash_wrap(hook->command);
    int code = runner_start(&runner, wrapped != NULL ? wrapped : hook->command);
    free(wrapped);
    if (code == EXIT_DONE)
        code = await_hook(hook, &runner);
    if (runner.told_to_end)
        end_by_signal(hook, &runner);
    close(null);
    runner_end(&runner, EXIT_DONE);
    runner_restore_signals(&runner);
    return code;
}
