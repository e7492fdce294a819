/* local_mounts.h - asks the mounts of this host, which have sessions of their own and may lag. */
#ifndef PACT_LOCAL_MOUNTS_H
#define PACT_LOCAL_MOUNTS_H

#include "fs/client/text/lease_text.h"
#include "fs/job/runner.h"

/* Waits until the cluster's mounts in this mount namespace show all that was committed before. Returns ERR_OK,
 * INTERRUPTED after a signal, or NO_QUORUM after a message. Unless it `must`, it waits briefly, says nothing, and
 * returns NO_QUORUM also for a mount that does not answer. */
int local_mounts_sync(struct runner *runner, const uint8_t cluster[CLUSTER_ID_BYTES], bool must);
/* Returns the znode that a mount of this cluster has at a mount point. Returns 0 for another cluster's mount, and for
 * one that does not answer. */
uint64_t local_mount_root(const char *point, const uint8_t cluster[CLUSTER_ID_BYTES]);

#endif
