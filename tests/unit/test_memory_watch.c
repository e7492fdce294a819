/* A daemon that runs out of memory logs the reason, even if the log's queue can get no memory either. */
#include "proto/base/memory.h"
#include "proto/os/log_queue.h"
#include "proto/os/memory_watch.h"

#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { LARGEST_BYTES = 1024, TRIAL_BYTES = 64 * 1024 * 1024, NO_LIMIT_STATUS = 77 };

static void *volatile last_block;

static void exhaust_memory(void)
{
    signal(SIGABRT, SIG_DFL);
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    log_queue_start();
    memory_watch_stop(memory_watch_start());
    setrlimit(RLIMIT_DATA, &(struct rlimit){1, 1});
    last_block = malloc(TRIAL_BYTES);
    if (last_block != NULL)
        _exit(NO_LIMIT_STATUS);
    for (size_t size = LARGEST_BYTES; size > 0; size--)
        while ((last_block = malloc(size)) != NULL)
            continue;
    last_block = mem_alloc(1);
    _exit(0);
}

static void the_last_line_needs_no_memory(void **state)
{
    (void)state;
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
    skip(); /* The sanitizers' allocators end the process themselves. */
#endif
    char text[4096] = "";
    int log[2], status;
    assert_int_equal(pipe(log), 0);
    const pid_t pid = fork();
    if (pid == 0) {
        dup2(log[1], STDERR_FILENO);
        exhaust_memory();
    }
    close(log[1]);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(read(log[0], text, sizeof text - 1) >= 0);
    close(log[0]);
    if (WIFEXITED(status) && WEXITSTATUS(status) == NO_LIMIT_STATUS)
        skip(); /* An emulator may ignore the limit. */
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    assert_non_null(strstr(text, "error out of memory: the replica ends"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_last_line_needs_no_memory)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
