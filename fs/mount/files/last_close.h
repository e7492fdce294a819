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
    CLOSING_NOT,     /* The opener can still write. */
    CLOSING_COMMIT,  /* The opener's last descriptor is closed. */
    CLOSING_DISCARD, /* it is being killed by a signal other than SIGPIPE, so the file may be half written */
};

/* Judges a FLUSH by thread `flusher` of an inode that the process of table `opener` had opened for writing. `others`
 * counts that process's other handles that write to the inode; that many open files in its table are attributed to
 * them. */
enum closing closing_judge(struct fdtable *opener, pid_t flusher, uint64_t ino, dev_t device, unsigned others);

/* Returns whether no descendant of the opener has the inode open for writing, as one may that got a descriptor before
 * the opener wrote. Returns false if there are too many descendants, if /proc does not tell, or if the opener may have
 * sent them a descriptor through a socket. */
bool closing_alone(pid_t opener, uint64_t ino, dev_t device);

/* The processes that were started in a stretch of time: those with an id above `after`, up to `newest`. */
struct pid_range {
    pid_t after, newest;
};

/* Returns whether one of the `started` processes that descends from thread `flusher` has the inode open for writing.
 * It is cheap enough for every close, because it looks at no other thread and at no older child. */
bool closing_leaves_heir(pid_t opener, pid_t flusher, struct pid_range started, uint64_t ino, dev_t device);

/* Returns whether the standard error of the table's process writes to the inode. */
bool writes_as_stderr(struct fdtable *table, uint64_t ino, dev_t device);

#endif
