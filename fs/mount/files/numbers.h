/* numbers.h - finds the handle that a process's descriptor number stands for.
 *
 * Neither FUSE nor /proc shows that. The kernel gives an open the lowest free number, so the mount notes that number.
 * The descriptors that have moved since, or have no noted number, are taken to be in the order of their opens. */
#ifndef PACT_NUMBERS_H
#define PACT_NUMBERS_H

#include "fs/mount/files/handle.h"
#include "fs/mount/files/last_close.h"

/* Notes the number of a new handle, before the reply to its open. A file's only handle needs none. */
void numbers_note(struct handle *handle, struct fdtable *opener);
/* Returns the descriptor of a process's number, or NULL. An inherited descriptor is an ancestor's. The caller holds the
 * lock of file.h. */
struct descriptor *numbers_find(const struct file *file, const struct family *family, const struct numbered *numbered);

#endif
