/* directory.h - reads a local directory as if it were an archive. */
#ifndef PACT_APPLY_DIRECTORY_H
#define PACT_APPLY_DIRECTORY_H

#include "fs/pactctl/tar/tar.h"

/* The patterns of --exclude. The name .git is always excluded. */
struct exclusions {
    const char **patterns;
    size_t count;
};
/* Takes a path below the top, without a slash at its start. The patterns work as in a .gitignore. */
bool is_excluded(const struct exclusions *exclusions, const char *path, bool is_directory);

/* Reads all names that are not excluded. Each name counts as a file of its own, which the caller's user owns. Returns
 * EXIT_DONE, or prints a message and returns another exit code. Call tar_free even then. */
int directory_read(const char *path, const struct exclusions *exclusions, struct tar *tar);
/* Adds up the sizes of the same files, and reads none. Returns an exit code. */
int directory_measure(const char *path, const struct exclusions *exclusions, uint64_t *bytes);

#endif
