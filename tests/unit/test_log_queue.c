/* A daemon goes on while nobody reads its log, and each line is later written in order or counted as missing. The
 * daemon is a child process, in which the queue calls pthread_create. */
#include "proto/base/limits.h"
#include "proto/os/log_queue.h"
#include "proto/os/stderr_line.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { PIPE_BYTES = 4096, LINE_BYTES = 100, PATIENCE_S = 60 };

/* Logs the lines, says so on `control`, and exits when the other end of `control` is closed. */
static void be_daemon(unsigned count, int control)
{
    char byte = 0;
    alarm(PATIENCE_S);
    log_queue_start();
    for (unsigned i = 0; i < count; i++)
        stderr_line("line", "%-*u", LINE_BYTES, i);
    exit(write(control, &byte, 1) == 1 && read(control, &byte, 1) == 0 ? 0 : 1);
}

struct daemon {
    pid_t pid;
    int control;
    FILE *log;
};

/* Returns when the daemon has logged all lines to a small pipe that nobody has read. */
static struct daemon start_daemon(unsigned count, int flags)
{
    int log[2], control[2];
    char byte;
    assert_int_equal(pipe(log), 0);
    assert_true(fcntl(log[1], F_SETPIPE_SZ, PIPE_BYTES) > 0);
    assert_int_equal(fcntl(log[1], F_SETFL, flags), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, control), 0);
    fflush(NULL);
    const pid_t pid = fork();
    if (pid == 0) {
        close(control[0]);
        dup2(log[1], STDERR_FILENO);
        be_daemon(count, control[1]);
    }
    close(log[1]);
    close(control[1]);
    assert_int_equal(read(control[0], &byte, 1), 1);
    return (struct daemon){pid, control[0], fdopen(log[0], "r")};
}

static void stop_daemon(const struct daemon *daemon)
{
    int status;
    close(daemon->control);
    assert_int_equal(waitpid(daemon->pid, &status, 0), daemon->pid);
    assert_int_equal(status, 0);
    fclose(daemon->log);
}

/* Reads until all lines are accounted for. Returns how many are missing. */
static unsigned long read_log(const struct daemon *daemon, unsigned count)
{
    char line[2 * LINE_BYTES], *rest;
    unsigned long next = 0, missing = 0;
    while (next < count) {
        assert_non_null(fgets(line, sizeof line, daemon->log));
        if (strncmp(line, "line: ", strlen("line: ")) == 0) {
            assert_int_equal(strtoul(line + strlen("line: "), NULL, 10), next++);
            continue;
        }
        const unsigned long gap = strtoul(line, &rest, 10);
        assert_string_equal(rest, " lines are missing here, because the log was not read in time\n");
        next += gap;
        missing += gap;
    }
    assert_int_equal(next, count);
    return missing;
}

static void lines_wait_for_a_late_reader(void **state)
{
    (void)state;
    enum { COUNT = LIMIT_LOG_BYTES / LINE_BYTES / 2 };
    static const int flags[] = {0, O_NONBLOCK};
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        const struct daemon daemon = start_daemon(COUNT, flags[i]);
        assert_int_equal(read_log(&daemon, COUNT), 0);
        stop_daemon(&daemon);
    }
}

static void lines_beyond_the_bound_are_counted(void **state)
{
    (void)state;
    enum { COUNT = 4 * LIMIT_LOG_BYTES / LINE_BYTES };
    const struct daemon daemon = start_daemon(COUNT, 0);
    assert_in_range(read_log(&daemon, COUNT), COUNT / 2, COUNT - 1);
    stop_daemon(&daemon);
}

static void a_daemon_exits_although_its_log_is_never_read(void **state)
{
    (void)state;
    const struct daemon daemon = start_daemon(LIMIT_LOG_BYTES / LINE_BYTES, 0);
    stop_daemon(&daemon);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_wait_for_a_late_reader),
        cmocka_unit_test(lines_beyond_the_bound_are_counted),
        cmocka_unit_test(a_daemon_exits_although_its_log_is_never_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
