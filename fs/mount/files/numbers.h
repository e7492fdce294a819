/* numbers.h - finds the reader that a process's descriptor number stands for.
 *
 * Neither FUSE nor /proc shows that. The kernel gives an open the lowest free number, so the mount notes that number.
 * The descriptors that have moved since, or have no noted number, are taken to be in the order of their opens. A wrong
 * choice makes fstat(2) show the version of another of the process's readers. */
#ifndef PACT_NUMBERS_H
#define PACT_NUMBERS_H

#include "fs/mount/files/handle.h"

/* Notes the number of a new read-only handle before the reply to its open, if it could be taken for another one. */
void numbers_note(struct handle *handle, pid_t tid);
/* Returns the read-only descriptor that the visit's thread has under this number, or NULL, and sets *position to its
 * offset. With NO_NUMBER it returns the family's newest descriptor. The caller holds the lock of file.h, which is
 * released meanwhile. */
struct descriptor *numbers_find(struct mount *mount, const struct file *file, const struct visit *visit, int fd,
                                uint64_t *position);

#endif
