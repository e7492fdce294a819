/* Lets a test program start processes on the hosts of separate_hosts.common. The program gets paths as `path_on` prints
 * them: "PID:PATH", where PID is the host's first process. A plain absolute PATH stands for the program's own host, and
 * must not follow a path of another host. */
#ifndef PACT_TEST_SEPARATE_HOSTS_H
#define PACT_TEST_SEPARATE_HOSTS_H

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Returns the PATH within the argument. */
static inline const char *path_without_host(const char *argument)
{
    const char *colon = strchr(argument, ':');
    return *argument == '/' || !colon ? argument : colon + 1;
}

/* Ends the process with status 2 on failure. */
static inline void join_namespace(const char *argument, const char *kind)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%ld/ns/%s", strtol(argument, NULL, 10), kind);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    /* A sanitizer's thread would share the root directory, which setns refuses. */
    if (fd < 0 || unshare(CLONE_FS) || setns(fd, 0)) {
        perror(path);
        exit(2);
    }
    close(fd);
}

/* A process that joins a mount namespace leaves its chroot, so it takes the host's root too. */
static inline void join_mounts(const char *argument)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%ld/root", strtol(argument, NULL, 10));
    const int root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    join_namespace(argument, "mnt");
    if (root < 0 || fchdir(root) || chroot(".")) {
        perror(path);
        exit(2);
    }
    close(root);
}

/* Like fork, but the child runs on the argument's host. The parent gets the pid that the child has in the parent's
 * namespace. */
static inline pid_t fork_on_host(const char *argument)
{
    if (path_without_host(argument) == argument)
        return fork();
    const int own = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);
    join_namespace(argument, "pid");
    pid_t pid = fork();
    if (pid == 0) {
        join_namespace(argument, "uts");
        join_mounts(argument);
    } else if (setns(own, CLONE_NEWPID)) { /* LeakSanitizer hangs at the exit if its helper begins on another host. */
        perror("/proc/self/ns/pid");
        exit(2);
    }
    close(own);
    return pid;
}

#endif
