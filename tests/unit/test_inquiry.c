/* Asks about real processes at moments that a test on a mount cannot choose. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <sched.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/mount/processes/fdtable.h"
#include "fs/mount/processes/inquiry.h"
#include "fs/mount/processes/process.h"
#include "proto/os/clock.h"
#include "tests/support/timed.h"

/* Returns a child that runs for a while before it sleeps, as a caller does on a busy host. */
static pid_t fork_runner(uint64_t run_ms)
{
    const uint64_t until_ms = clock_ms() + run_ms;
    const pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid)
        return pid;
    while (clock_ms() < until_ms)
        sched_yield();
    pause();
    _exit(0);
}

static void end_child(pid_t pid)
{
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

static void a_question_waits_for_the_caller_to_sleep(void **unused)
{
    (void)unused;
    const pid_t slow = fork_runner(200);
    const enum answer renames = inquire_renames(slow);
    end_child(slow);
    const pid_t quick = fork_runner(3);
    const enum answer copies = inquire_copies_pages(quick);
    end_child(quick);
    assert_timed(renames == ANSWER_NO);
    assert_timed(copies == ANSWER_NO);
}

static void the_ancestors_of_an_ended_thread_are_forgotten(void **unused)
{
    (void)unused;
    struct fdtables *tables = fdtables_new();
    struct family family;
    const pid_t pid = fork_runner(0);
    inquire_family(tables, pid, &family);
    end_child(pid);
    assert_true(family_has(&family, getpid()));
    for (const uint64_t until_ms = clock_ms() + 10000; family.count > 1 && clock_ms() < until_ms;)
        inquire_family(tables, pid, &family);
    assert_int_equal(family.count, 1);
    fdtables_free(tables);
}

static void a_younger_process_is_not_the_noted_one(void **unused)
{
    (void)unused;
    const uint64_t before = process_now() - 2;
    const pid_t pid = fork_runner(0);
    const int older = process_open_noted(pid, before), same = process_open_noted(pid, process_now());
    end_child(pid);
    assert_true(older < 0 && same >= 0);
    close(same);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_question_waits_for_the_caller_to_sleep),
        cmocka_unit_test(the_ancestors_of_an_ended_thread_are_forgotten),
        cmocka_unit_test(a_younger_process_is_not_the_noted_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
