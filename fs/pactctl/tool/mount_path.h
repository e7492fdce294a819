/* mount_path.h - recognises a local path in a mount, which a user has given in place of the path of a znode. */
#ifndef PACT_MOUNT_PATH_H
#define PACT_MOUNT_PATH_H

#include "proto/request.h"

/* Returns the innermost mount point of pactfs at or above the path, or NULL. The caller frees it. *rest borrows the
 * part of the path below that point. No mount is asked. */
char *mount_path_split(struct where at, struct bytes *rest);
/* Warns once if the path lies in a mount. The path keeps its released meaning, which may hold data by now. */
void mount_path_warn(struct where at);
/* Call this if the command handles such a path itself. */
void mount_path_allow(void);

#endif
