/* local_path.h - compares the paths that systemd's units name. All paths are absolute. */
#ifndef PACT_LOCAL_PATH_H
#define PACT_LOCAL_PATH_H

#include <stdbool.h>

/* Follows the symlinks in the part of the path that exists. The caller frees the result. */
char *local_path_resolve(const char *path);
/* Returns whether the path is the directory, or is below it. It asks no filesystem. */
bool local_path_is_in(const char *path, const char *directory);

#endif
