/* link_lookup.h - finds the inode of another process's descriptor on a kernel whose fdinfo has no inode.
 *
 * The link in /proc/PID/fd waits for an execve of that process, and the execve can wait for this mount. A further
 * thread therefore follows the link, and the caller can give up. */
#ifndef PACT_LINK_LOOKUP_H
#define PACT_LINK_LOOKUP_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Waits while `may_wait` returns true. Returns 0, ENOENT if there is no such descriptor, or another errno. */
int link_lookup(pid_t pid, int fd, bool (*may_wait)(void *arg), void *arg, uint64_t *ino);

#endif
