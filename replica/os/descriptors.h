/* descriptors.h - prepares a process's file descriptors, before the program opens anything. */
#ifndef PACT_DESCRIPTORS_H
#define PACT_DESCRIPTORS_H

#include <stddef.h>

/* Opens /dev/null for each of the descriptors 0, 1 and 2 that is closed. Otherwise a log or a socket could become
 * standard error. The access mode is the opposite of the usual one, so that using them still fails with EBADF. */
void descriptors_fill_standard(void);

/* nanomsg needs one for every connection, and spins or aborts when they run out. */
enum { DESCRIPTORS_LEAST = 128 }; /* one of seven replicas has 40 before the first mount comes, a mount up to 30 */

/* Raises the limit of open files to the hard limit. Do not call it in a process that starts other programs, which
 * would inherit the limit. Returns ERR_OK, or ERR_TOO_MANY with a message if the limit is below DESCRIPTORS_LEAST. */
int descriptors_allow(char *text, size_t text_len);

/* Returns how many connections the port for mounts can have without taking descriptors from ZooKeeper's clients, other
 * replicas or files. */
size_t descriptors_for_mounts(void);

#endif
