/* A replica that crashes logs the entry that it was applying. One that runs out of memory logs that reason, even if the
 * log's queue can get no memory either. */
#include "proto/base/memory.h"
#include "proto/os/log_queue.h"
#include "replica/runtime/loop/runtime.h"

#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { LARGEST_BYTES = 1024, TRIAL_BYTES = 64 * 1024 * 1024, NO_LIMIT_STATUS = 77, LOG_BYTES = 4096 };
#define ZXID_LINE "error the replica has crashed in the entry at zxid 0x300000005."

static void *volatile last_block;

/* Runs `crash` in a child, which must end by this signal. Fills `text` with the child's log. */
static void expect_crash(void (*crash)(void), int number, char text[LOG_BYTES])
{
    int log[2], status;
    assert_int_equal(pipe(log), 0);
    const pid_t pid = fork();
    if (pid == 0) {
        dup2(log[1], STDERR_FILENO);
        signal(number, SIG_DFL);
        setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        log_queue_start();
        crash_report_install(replica_explain_crash);
        crash();
        _exit(0);
    }
    close(log[1]);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    const ssize_t len = read(log[0], text, LOG_BYTES - 1);
    assert_true(len >= 0);
    text[len] = '\0';
    close(log[0]);
    if (WIFEXITED(status) && WEXITSTATUS(status) == NO_LIMIT_STATUS)
        skip(); /* An emulator may ignore the limit. */
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == number);
}

static void exhaust_memory(void)
{
    setrlimit(RLIMIT_DATA, &(struct rlimit){1, 1});
    last_block = malloc(TRIAL_BYTES);
    if (last_block != NULL)
        _exit(NO_LIMIT_STATUS);
    for (size_t size = LARGEST_BYTES; size > 0; size--)
        while ((last_block = malloc(size)) != NULL)
            continue;
    last_block = mem_alloc(1);
}

static void the_last_line_needs_no_memory(void **state)
{
    (void)state;
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
    skip(); /* The sanitizers' allocators end the process themselves. */
#endif
    char text[LOG_BYTES];
    expect_crash(exhaust_memory, SIGABRT, text);
    assert_non_null(strstr(text, "error out of memory: the replica ends"));
}

static void abort_in_entry(void)
{
    crash_report_set_zxid(0x300000005);
    errno = 0;
    abort();
}

static void abort_after_entry(void)
{
    crash_report_set_zxid(0x300000005);
    crash_report_set_zxid(0);
    errno = 0;
    abort();
}

static void only_a_crash_in_an_entry_names_it(void **state)
{
    (void)state;
    char text[LOG_BYTES];
    expect_crash(abort_in_entry, SIGABRT, text);
    assert_non_null(strstr(text, ZXID_LINE));
    assert_null(strstr(text, "memory"));
    expect_crash(abort_after_entry, SIGABRT, text);
    assert_null(strstr(text, "zxid"));
}

static void abort_in_entry_after_other_work(void)
{
    crash_report_set_zxid(0x300000005);
    crash_report_set_read("10.0.0.1:4000", bytes_of_text("/read"));
    crash_report_set_read(NULL, (struct bytes){0});
    crash_report_set_snapshot(true);
    crash_report_set_snapshot(false);
    errno = 0;
    abort();
}

static void abort_in_read_of_long_path(void)
{
    static char path[LOG_BYTES];
    memset(path, '/', sizeof path);
    crash_report_set_zxid(0x300000005);
    crash_report_set_read("10.0.0.1:4000", (struct bytes){path, sizeof path});
    errno = 0;
    abort();
}

static void a_read_within_an_entry_is_the_cause_until_it_ends(void **state)
{
    (void)state;
    char text[LOG_BYTES];
    expect_crash(abort_in_read_of_long_path, SIGABRT, text);
    assert_non_null(strstr(text, "/ by the ZooKeeper client 10.0.0.1:4000."));
    assert_null(strstr(text, "zxid"));
    expect_crash(abort_in_entry_after_other_work, SIGABRT, text);
    assert_non_null(strstr(text, ZXID_LINE));
}

static void overflow_stack_in_entry(void)
{
    static void (*volatile again)(void) = overflow_stack_in_entry;
    volatile char frame[LARGEST_BYTES];
    crash_report_set_zxid(0x300000005);
    frame[0] = 1;
    again();
    frame[1] = frame[0];
}

static void overflow_small_stack(void)
{
    setrlimit(RLIMIT_STACK, &(struct rlimit){MIB, MIB});
    overflow_stack_in_entry();
}

static void an_endless_recursion_names_the_entry(void **state)
{
    (void)state;
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
    skip(); /* The sanitizers report an overflow themselves. */
#endif
    char text[LOG_BYTES];
    expect_crash(overflow_small_stack, SIGSEGV, text);
    assert_non_null(strstr(text, ZXID_LINE));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_last_line_needs_no_memory),
                                       cmocka_unit_test(only_a_crash_in_an_entry_names_it),
                                       cmocka_unit_test(a_read_within_an_entry_is_the_cause_until_it_ends),
                                       cmocka_unit_test(an_endless_recursion_names_the_entry)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
