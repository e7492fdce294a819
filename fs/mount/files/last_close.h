/* last_close.h - what /proc tells of the process behind a request: its thread group, and whether a FLUSH is the last
 * close of a writer.
 *
 * FLUSH comes for each close of each duplicate of a descriptor, and its pid is a thread's. So the opener's descriptor
 * table is asked whether it still has the file open for writing. */
#ifndef PACT_LAST_CLOSE_H
#define PACT_LAST_CLOSE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct fdtable;

enum closing {
    CLOSING_NOT,     /* the opener can still write */
    CLOSING_COMMIT,  /* its last descriptor is closed */
    CLOSING_DISCARD, /* it is being killed by a signal: half a file must not be committed */
};

/* Judges a FLUSH by thread `flusher` of an inode that the process of table `opener` had opened for writing. `others`
 * counts that process's other handles that write to the inode; that many open files in its table are attributed to
 * them. */
enum closing closing_judge(struct fdtable *opener, pid_t flusher, uint64_t ino, dev_t device, unsigned others);

/* Returns whether no descendant of the opener has the inode open for writing, as one may that got a descriptor before
 * the opener wrote. Returns false if there are too many descendants, if /proc does not tell, or if the opener may have
 * sent them a descriptor through a socket. */
bool closing_alone(pid_t opener, uint64_t ino, dev_t device);

#endif
