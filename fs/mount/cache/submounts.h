/* submounts.h - other file systems mounted inside the mount. The kernel detaches one when a lookup shows that a name
 * above it now means another node, so the reply to a ghost must never show that. */
#ifndef PACT_SUBMOUNTS_H
#define PACT_SUBMOUNTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/os/mountinfo.h"

struct mount;

struct ghost_mounts {
    struct mountinfo table; /* This process's mount table. All zeros until it is opened. */
    size_t count;           /* The number of paths. */
    char **paths;           /* The mount points, relative to the mount's root and without a leading '/'. */
    bool unknown;           /* The table could not be read, so anything may be a mount point. */
};

/* Reads the table again if it has changed; the check takes 1 µs. Call it in the thread that owns `mounts`, because the
 * descriptor is that thread's. */
void ghost_mounts_update(struct ghost_mounts *mounts, dev_t device);
/* Reads the table of another process once, into a zeroed structure. It stays empty if /proc hides that table. */
void ghost_mounts_of(struct ghost_mounts *mounts, pid_t pid, dev_t device);
void ghost_mounts_free(struct ghost_mounts *mounts);
/* Whether something is mounted on or below this znode. */
bool ghost_mounts_below(const struct ghost_mounts *mounts, struct mount *mount, uint64_t id);

#endif
