/* mirror.h - a second path at which a check sees a new file under the file's own name.
 *
 * A configuration often includes other files by relative paths. So the mirror repeats the directories above the file,
 * and has a symlink for each of their other entries. */
#ifndef PACT_RECIPES_MIRROR_H
#define PACT_RECIPES_MIRROR_H

/* Creates the directory `root`, and below it the parents of the absolute path `file`. Returns 0 or an errno. */
int mirror_create(const char *root, const char *file);
/* Removes the mirror if it exists, and follows no symlink. */
void mirror_remove(const char *root);

#endif
