/* mounted.h - the public calls by which a recipe tells a mount from a bare directory, and asks the mount about a znode.
 */
#ifndef PACT_RECIPES_MOUNTED_H
#define PACT_RECIPES_MOUNTED_H

#include <stdbool.h>
#include <stdint.h>

/* Returns 0 if the directory is in a mount of pactfs, or an errno. */
int mounted_error(const char *directory);
/* Returns whether the path, which need not exist, would be in a mount. */
bool is_below_mount(const char *path);
/* Returns whether the errno only says that no leader answers now. */
bool is_outage_errno(int error);

/* These five return an exit code, and print a message on failure. */
int require_mount(const char *path);
/* Also needs the directory to exist. */
int require_existing(const char *directory);
/* Also creates the directory and its parents. */
int require_directory(const char *path);
/* Does the same for a directory that others fill, and warns if it was missing, because the path may be mistyped. */
int require_source(const char *path);
int fail_on(const char *path, int error);

/* These three return 0 or an errno. */
/* Creates the directory and its parents, but only in a mount. */
int mounted_make_directories(const char *path);
/* Waits until the mount shows all that was committed before. */
int mounted_sync(const char *directory);
/* Reads a numeric attribute, such as "user.pact.czxid". */
int mounted_number(const char *path, const char *attribute, uint64_t *number);

/* A working directory in a mount dies with that mount. The first function notes the directory's path. The second
 * enters that path again, so that relative paths lead into the present mount. */
void working_directory_note(void);
void working_directory_renew(void);

#endif
