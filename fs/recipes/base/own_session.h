/* own_session.h - tells the ephemeral znodes of this mount from those of other mounts. */
#ifndef PACT_RECIPES_OWN_SESSION_H
#define PACT_RECIPES_OWN_SESSION_H

#include <stdbool.h>

/* Returns whether the znode ends with the session of its mount. Returns false after an error. If the root of the mount
 * is out of sight, it briefly creates a hidden directory beside the znode. */
bool session_owns(const char *path);

#endif
