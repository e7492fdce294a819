/* Tests what a replica can and cannot do after dropping its privileges. Each case runs in a process of its own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/capability.h>
#include <sys/mount.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/os/privileges.h"

static bool is_confined(void)
{
    char line[128];
    int mode = 0;
    FILE *status = fopen("/proc/self/status", "re");
    while (status && fgets(line, sizeof line, status) && sscanf(line, "Seccomp: %d", &mode) != 1)
        continue;
    if (status)
        fclose(status);
    return mode == 2;
}

static void *run_thread(void *arg)
{
    return arg;
}

/* Returns 0 on success, 77 if this build has no system call filter, and otherwise the number of the failed check. */
static int look(void)
{
    char *const words[] = {"true", NULL}, *const none[] = {NULL};
    struct addrinfo *found;
    pthread_t thread;
    void *back;
    privileges_shed();
    privileges_forbid();
    if (!is_confined())
        return 77;
    if (execve("/bin/true", words, none) != -1 || errno != EPERM)
        return 1;
    if (ptrace(PTRACE_TRACEME, 0, NULL, NULL) != -1 || errno != EPERM)
        return 2;
    if (mount("none", "/tmp", "tmpfs", 0, NULL) != -1 || errno != EPERM)
        return 3;
    if (getaddrinfo("localhost", "1", NULL, &found) != 0)
        return 4;
    freeaddrinfo(found);
    return pthread_create(&thread, NULL, run_thread, &back) != 0 || pthread_join(thread, &back) != 0 ? 5 : 0;
}

static void expect_success(pid_t child)
{
    int status;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    if (WEXITSTATUS(status) == 77)
        skip();
    assert_int_equal(WEXITSTATUS(status), 0);
}

static void a_replica_starts_traces_and_mounts_nothing(void **state)
{
    (void)state;
    const pid_t child = fork();
    if (child == 0)
        _exit(look());
    expect_success(child);
}

/* Returns 0 on success, 77 if this process lacks the capabilities, and otherwise the number of the failed check. */
static int shed_from(const char *before, const char *after)
{
    if (cap_set_proc(cap_from_text(before)) != 0)
        return 77;
    if (!privileges_may_trace())
        return 1;
    privileges_shed();
    return cap_compare(cap_get_proc(), cap_from_text(after)) != 0 ? 2 : privileges_may_trace() ? 3 : 0;
}

static void a_replica_keeps_only_the_capabilities_that_it_needs_and_has(void **state)
{
    (void)state;
    const pid_t child = fork();
    if (child == 0)
        _exit(shed_from("cap_sys_ptrace,cap_dac_override=eip cap_chown,cap_net_bind_service=p",
                        "cap_dac_override=ep cap_net_bind_service=p"));
    expect_success(child);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_replica_starts_traces_and_mounts_nothing),
                                       cmocka_unit_test(a_replica_keeps_only_the_capabilities_that_it_needs_and_has)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
