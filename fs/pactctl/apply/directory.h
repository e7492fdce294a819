/* directory.h - reads a local directory as if it were an archive. */
#ifndef PACT_APPLY_DIRECTORY_H
#define PACT_APPLY_DIRECTORY_H

#include "fs/pactctl/tar/tar.h"

#define GIT_DIRECTORY ".git"

/* Reads all but the names GIT_DIRECTORY. Each name counts as a file of its own, which the caller's user owns. Returns
 * EXIT_DONE, or prints a message and returns another exit code. Call tar_free even then. */
int directory_read(const char *path, struct tar *tar);

#endif
