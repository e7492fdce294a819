/* ignored.h - finds the files of a plan that git ignores. Such files often hold secrets. */
#ifndef PACT_APPLY_IGNORED_H
#define PACT_APPLY_IGNORED_H

#include "fs/pactctl/apply/plan.h"

/* Warns of each such file that the plan copies from the local directory to `path`. Prints nothing if git is missing, or
 * does not accept the directory as a part of a checkout. */
void ignored_warn(const struct plan *plan, const char *directory, const char *path);

#endif
