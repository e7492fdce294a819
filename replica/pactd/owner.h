/* owner.h - keeps the service's user as the owner of the data when root runs a replica, as during a repair. */
#ifndef PACT_OWNER_H
#define PACT_OWNER_H

#include <stdbool.h>

/* If root runs the process and the directory belongs to another user, makes that user the owner of the files that the
 * process creates from now on, and of the replica's files that root has copied there. With `repairs`, a directory that
 * is missing or root's goes to the owner of the directory above it.
 *
 * It must run before any thread starts, and before privileges_shed. What the system refuses stays as it is. */
void owner_take(const char *directory, bool repairs);

#endif
