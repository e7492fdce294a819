/* covered.h - finds the files of pactfs itself that its mount would hide. A process that used such a file would wait
 * for its own mount. */
#ifndef PACT_COVERED_H
#define PACT_COVERED_H

#include <stdbool.h>

/* Returns whether an absolute path, which need not exist, leads to the mountpoint or through it. `mountpoint` is
 * absolute and has no symlinks. */
bool is_covered_by(const char *path, const char *mountpoint);

#endif
