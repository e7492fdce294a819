/* descriptors.h - prepares a process's file descriptors, before the program opens anything. */
#ifndef PACT_DESCRIPTORS_H
#define PACT_DESCRIPTORS_H

#include <stdbool.h>
#include <stddef.h>

/* Opens /dev/null for each of the descriptors 0, 1 and 2 that is closed. Otherwise a log or a socket could become
 * standard error. The access mode is the opposite of the usual one, so that using them still fails with EBADF. */
void descriptors_fill_standard(void);

/* nanomsg needs one for every connection, and spins or aborts when they run out. */
enum { DESCRIPTORS_LEAST = 128 }; /* one of seven replicas has 40 before the first mount comes, a mount up to 30 */

/* Raises the limit of open files to the hard limit. Do not call it in a process that starts other programs, which
 * would inherit the limit. Returns ERR_OK, or ERR_TOO_MANY with a message if the limit is below DESCRIPTORS_LEAST. */
int descriptors_allow(char *text, size_t text_len);

/* With a high limit, each port for clients may have all but DESCRIPTORS_OF_OTHERS. A low limit is divided instead. */
enum { DESCRIPTORS_OF_OTHERS = 4096 };
/* These return how many connections the port for mounts, and the port for ZooKeeper's clients, may have. */
size_t descriptors_for_mounts(void);
size_t descriptors_for_zookeeper(void);

/* Returns how many descriptors a mount may spend on keeping its callers' files in /proc open. */
size_t descriptors_for_proc(void);

/* Both ports together must leave descriptors to files and other replicas. ZooKeeper's clients leave some to mounts. */
enum { DESCRIPTORS_LEFT_BY_MOUNTS = 1024, DESCRIPTORS_LEFT_BY_ZOOKEEPER = 2048 };
/* Returns whether `newest`, which was just opened, is among the last `reserve` descriptors of a high limit. */
bool descriptors_are_short(int newest, size_t reserve);

#endif
