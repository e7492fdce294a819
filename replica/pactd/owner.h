/* owner.h - keeps the service's user as the owner of the data when root runs a replica, as during a repair. */
#ifndef PACT_OWNER_H
#define PACT_OWNER_H

#include <stdbool.h>

/* Acts only if root runs the process and the directory belongs to another user. That user then owns the files that the
 * process creates, and the replica's files that root has copied there. With `repairs`, a directory that is missing or
 * belongs to root is given to the owner of its parent directory.
 *
 * It must run before any thread starts, and before privileges_shed. Changes that the system refuses are skipped. */
void owner_take(const char *directory, bool repairs);

#endif
