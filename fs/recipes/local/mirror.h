/* mirror.h - a second path at which a check sees a new file under the file's own name.
 *
 * A configuration often includes other files by relative paths. So the mirror repeats the directories above the file,
 * and has a symlink for each of their other entries. A web server may serve the file's directory, and would follow
 * those symlinks. So they lie under a random name, in a directory that other users cannot list. */
#ifndef PACT_RECIPES_MIRROR_H
#define PACT_RECIPES_MIRROR_H

#include "fs/recipes/base/files.h"

/* Creates the directory `root`, and below it the parents of the absolute path `file`. Sets `*shown` to the path of the
 * file in the mirror. Returns 0 or an errno. */
int mirror_create(const char *root, const char *file, struct pathname *shown);
/* Removes the mirror if it exists, and follows no symlink. */
void mirror_remove(const char *root);

#endif
