/* caller.h - which system call has caused a request, as /proc/TID/syscall shows it. */
#ifndef PACT_CALLER_H
#define PACT_CALLER_H

#include <stdbool.h>
#include <sys/types.h>

/* Returns whether the thread waits in a call that changes a file by its path, such as chmod(2). Returns false for a
 * call by descriptor, such as fchmod(2), and if /proc does not say. The thread must be waiting for this mount's reply.
 * If the scheduler has not yet put the thread to sleep, this waits some milliseconds for that. */
bool caller_follows_path(pid_t tid);

/* Returns the rights that the thread's system call needs on the file that it opens or executes (R_OK, W_OK, X_OK).
 * Returns 0 for any other call, and -1 if the call cannot be seen. It waits as caller_follows_path does. */
int caller_open_rights(pid_t tid);

/* What the kernel does if a LOOKUP of the thread's system call is answered with ESTALE. */
enum caller_retry {
    CALLER_UNKNOWN, /* The system call cannot be seen. */
    CALLER_RETRIES, /* The kernel follows the path again. */
    CALLER_FAILS,   /* The call makes a name, as mkdir does, and fails if the lookup of that name fails. */
};
enum caller_retry caller_retry(pid_t tid);

/* What the thread wants attributes for. */
enum caller_stat {
    CALLER_STATS_UNKNOWN,    /* The system call cannot be seen. */
    CALLER_STATS_DESCRIPTOR, /* The call is like fstat(2), and *fd is its descriptor. */
    CALLER_STATS_PATH,       /* Any other call. */
};
enum caller_stat caller_stats(pid_t tid, int *fd);

/* Returns whether the thread waits in sendfile(2) or splice(2), or does not wait at all. Returns false for a page
 * fault, and if /proc does not say. */
bool caller_copies_pages(pid_t tid);

#endif
