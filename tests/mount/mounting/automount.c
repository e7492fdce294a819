/* Mounts an autofs at MOUNTPOINT, as systemd does for x-systemd.automount, lets another process access it, and runs
 * COMMAND to make the mount for which that process waits.
 *
 * usage: automount MOUNTPOINT COMMAND... Exit status: 0 if that process then sees another file system there, 1 if not,
 * 77 if this kernel has no autofs. */
#include <errno.h>
#include <fcntl.h>
#include <linux/auto_fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { SKIPPED = 77 };

static int complain(const char *what)
{
    int error = errno;
    fprintf(stderr, "%s: %s\n", what, strerror(error));
    return error == ENODEV ? SKIPPED : 1;
}

/* The child gets a process group of its own, because autofs blocks only other groups until the mount exists. */
static pid_t start_looking(const char *mountpoint, dev_t autofs)
{
    pid_t child = fork();
    struct stat found;
    if (child)
        return child;
    setpgid(0, 0);
    int directory = open(mountpoint, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    _exit(directory < 0 || fstat(directory, &found) || found.st_dev == autofs);
}

static int run(char **command)
{
    int status = -1;
    pid_t child = fork();
    if (child == 0) {
        execvp(command[0], command);
        perror(command[0]);
        _exit(127);
    }
    waitpid(child, &status, 0);
    return status;
}

int main(int argc, char **argv)
{
    int ends[2], status = -1;
    char options[128];
    struct stat autofs;
    union autofs_v5_packet_union packet;
    if (argc < 3 || pipe2(ends, O_DIRECT | O_CLOEXEC))
        return complain("usage: automount MOUNTPOINT COMMAND...");
    snprintf(options, sizeof options, "fd=%d,pgrp=%d,minproto=5,maxproto=5,direct", ends[1], getpgrp());
    if (mount("automount", argv[1], "autofs", 0, options))
        return complain("autofs");
    int directory = open(argv[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0 || fstat(directory, &autofs))
        return complain(argv[1]);
    close(ends[1]);
    pid_t looking = start_looking(argv[1], autofs.st_dev);
    if (read(ends[0], &packet, sizeof packet) < (ssize_t)sizeof packet.v5_packet)
        return complain("autofs did not ask for the mount");
    int failed = run(argv + 2);
    if (ioctl(directory, failed ? AUTOFS_IOC_FAIL : AUTOFS_IOC_READY, packet.v5_packet.wait_queue_token))
        return complain("autofs does not go on");
    waitpid(looking, &status, 0);
    return failed || status;
}
