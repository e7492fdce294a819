/* replace_file.h - replaces a small file so that a power failure leaves the old content or the new one. */
#ifndef PACT_REPLACE_FILE_H
#define PACT_REPLACE_FILE_H

#include <sys/types.h>

/* Creates or replaces the file, and waits until its content and its name are on the disk. Several processes may do
 * that at once. Returns 0 or an errno. */
int replace_file(const char *path, const char *content, mode_t mode);
/* Waits until the name `path` is on the disk. Returns 0 or an errno. */
int sync_name(const char *path);

#endif
