/* descriptors.h - what a program sees to before it opens anything. */
#ifndef PACT_DESCRIPTORS_H
#define PACT_DESCRIPTORS_H

#include <stddef.h>

/* Those of 0, 1 and 2 that are closed get /dev/null, or a log or a socket would be standard error. It is opened the
 * other way round, so that who reads or writes them still learns that they are closed (EBADF). */
void descriptors_fill_standard(void);

/* nanomsg needs one for every connection, and spins or aborts when they run out. */
enum { DESCRIPTORS_LEAST = 128 }; /* one of seven replicas has 40 before the first mount comes, a mount up to 30 */

/* Raises the limit of open files as far as it goes: not where other programs are started, which would inherit it.
 * ERR_OK, or ERR_TOO_MANY with a text: that is not enough. */
int descriptors_allow(char *text, size_t text_len);

/* Returns how many connections the port for mounts can have without taking descriptors from ZooKeeper's clients, other
 * replicas or files. */
size_t descriptors_for_mounts(void);

#endif
