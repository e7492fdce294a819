/* restored.h - what `pactctl restore` and a replica agree on.
 *
 * pactctl stages a backup in the data directory, as restore-CLUSTER. CLUSTER is the id of the cluster that the backup
 * replaces, in hexadecimal, or zeros. The replica begins with that backup, and deletes the file once it serves. The
 * request is thus lost together with the data, and never acts a second time.
 *
 * The id of a restored cluster ends with a hash of its backup. By that hash pactctl knows that its work is done. */
#ifndef PACT_RESTORED_H
#define PACT_RESTORED_H

#include "replica/state/state.h"

#define STAGED_BACKUP_PREFIX "restore-"

struct staged_backup {
    char name[sizeof STAGED_BACKUP_PREFIX + (size_t)2 * CLUSTER_ID_BYTES];
    uint8_t replaces[CLUSTER_ID_BYTES];
};

struct staged_backup staged_backup_for(const uint8_t replaces[CLUSTER_ID_BYTES]);
/* Returns false if the file name is not that of a staged backup. */
bool staged_backup_parse(const char *name, struct staged_backup *staged);
/* Returns false if the directory has no staged backup, or cannot be read. */
bool staged_backup_find(const char *directory, struct staged_backup *staged);

/* For these two, `backup` is the state of a backup, before or after state_leave_ensemble. */

/* Writes the hash of the backup into the random id of a new cluster. */
void restored_mark(uint8_t cluster[CLUSTER_ID_BYTES], const struct state *backup);
/* Returns whether the cluster has begun with this backup. */
bool restored_from(const uint8_t cluster[CLUSTER_ID_BYTES], const struct state *backup);

#endif
