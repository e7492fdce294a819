/* replace_file.h - replaces a local file so that a power failure leaves the old content or the new one. */
#ifndef PACT_REPLACE_FILE_H
#define PACT_REPLACE_FILE_H

enum { REPLACE_UNSYNCED = -1 };

/* Gives the finished file `temporary`, which is open as `fd`, the name `path`. Both names are relative to `directory`,
 * as for renameat(2). The call waits until the content and the name are on the disk, unless `fd` is REPLACE_UNSYNCED.
 * Returns 0 or an errno. The caller closes `fd`, and removes `temporary` after an error. */
int replace_with(int fd, int directory, const char *temporary, const char *path);
/* Waits until the name `path` is on the disk. Returns 0 or an errno. */
int sync_name(int directory, const char *path);

#endif
