/* options.h - pactfs's command line. */
#ifndef PACT_PACTFS_OPTIONS_H
#define PACT_PACTFS_OPTIONS_H

#include "fs/mount/worker/start.h"
#include "fs/pactfs/inheritance.h"
#include "replica/runtime/embedded.h"

enum {
    STATUS_FAILED = 1,
    STATUS_USAGE = 2,
    STATUS_PERMANENT = 3, /* A start with -o wait, a reload or a takeover has failed and would fail again. */
};

struct options {
    const char *servers;             /* as given; shown as the device */
    const char *server_file;         /* of file:PATH, absolute; or NULL */
    const char *addresses;           /* the remote servers, as given or from that file */
    const char *directory;           /* of embedded:DIR, absolute; NULL: servers are remote */
    struct embedded_options replica; /* of embedded:DIR */
    bool foreground;
    struct mount_options mount;  /* servers, keys and mountpoint are filled in later */
    const char *mountpoint;      /* as given */
    bool reloads;                /* With --reload, only `mountpoint` is set. */
    const char *ready_file;      /* ready=FILE as an absolute path, or NULL. */
    int predecessor, start_lock; /* A socket and a locked directory of successor.h, or -1. */
    /* These are for the program that a reload starts. */
    char **arguments; /* A copy of the command line without the program. It ends with NULL. */
    struct launch launch;
    int handover_fd, versions_fd; /* The memory of mount.handover and mount.versions, or -1. */
};

/* Returns the exit status of a start that has failed, and would fail again. */
static inline int status_of_failed_start(const struct options *options)
{
    return options->mount.patience == MOUNT_WAITS ? STATUS_PERMANENT : STATUS_FAILED;
}

/* What `ps` shows of a process from now on: a word, the mountpoint and the servers. */
void options_set_title(const struct options *options, const char *word);
/* Reads the command line. --help and --version end the process with 0, anything wrong with one line and 2. At a reload,
 * `launch` takes the place of all files and of the name server. Otherwise it is NULL. */
void options_read(int argc, char **argv, const struct launch *launch, struct options *options);

#endif
