/* own_session.h - asks about the session of a mount. */
#ifndef PACT_RECIPES_OWN_SESSION_H
#define PACT_RECIPES_OWN_SESSION_H

#include <stdbool.h>

/* Returns whether the znode ends with the session of its mount. Returns false after an error. If the root of the mount
 * is out of sight, it briefly creates a hidden directory beside the znode. */
bool session_owns(const char *path);
/* Returns whether the directory's mount has lost its session, and the replicas refuse a new one. Returns false if the
 * root of the mount is out of sight. */
bool session_is_rejected(const char *directory);
/* Returns whether the session of the directory's mount has any state but `connected`. Returns false if the root of the
 * mount is out of sight. */
bool session_is_disconnected(const char *directory);

#endif
