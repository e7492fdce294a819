/* inheritance.h - what a supervisor passes to another program at a reload.
 *
 * That program is executed twice with the mount's original arguments: first as the new worker, and then in the
 * supervisor's own process. A variable of the environment names a descriptor from which it reads this record. The
 * record is a part of HANDOVER_FORMAT. */
#ifndef PACT_INHERITANCE_H
#define PACT_INHERITANCE_H

#include <limits.h>
#include <sys/types.h>

#include "fs/client/servers.h"
#include "proto/net/link/link.h"

/* A new worker gets this option, so that a release without reloads fails and does not mount. */
#define INHERITANCE_OPTION "take-over"

#define UNREADABLE_FORMAT "release %s cannot read a handover of format %u; restart the mount"

enum inherited_fd {
    FD_DEVICE,
    FD_HANDOVER,
    FD_VERSIONS,
    FD_CHECKPOINT,
    FD_CONTROL, /* This process's end of the socket between supervisor and worker. */
    FD_LOG,     /* For a worker: its standard error from SAY_READY on. Until then, the supervisor reads its messages. */
    FD_LISTENER, /* For a supervisor: the two sockets of reload_socket.h. */
    FD_ASKER,
    INHERITED_FDS
};

/* What the first start has found out. The arguments may name pipes, or files that are gone by now. */
struct launch {
    char program[PATH_MAX];   /* The absolute path by which pactfs was started, with its symlinks. */
    char directory[PATH_MAX]; /* The working directory. */
    char mountpoint[PATH_MAX];
    char addresses[SERVERS_TEXT_BYTES];
    struct link_keys keys;
    bool foreground;
};

struct inheritance {
    uint32_t format;        /* It comes first in every format. */
    pid_t worker;           /* For a supervisor, the worker that serves. For a worker, 0. */
    int fds[INHERITED_FDS]; /* -1 stands for none. */
    struct launch launch;
};

/* Executes launch.program with these arguments, which end with NULL. Returns an errno, with nothing changed. */
int inheritance_exec(const struct inheritance *inheritance, char *const *arguments);
/* Returns what this process has inherited, or NULL after an ordinary start. If this program cannot read the record, it
 * prints a message and ends the process. */
const struct inheritance *inheritance_receive(void);

#endif
