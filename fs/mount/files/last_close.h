/* last_close.h - uses /proc to find the thread group behind a request, and to decide whether a FLUSH is a writer's last
 * close. The kernel sends FLUSH for each close of each duplicate of a descriptor, with the id of a thread. The mount
 * therefore checks whether the opener's descriptor table still has the file open for writing. */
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

/* The other handles that write to an inode. Their open files in a descriptor table do not count as the closed one. */
struct other_writers {
    unsigned own;   /* How many of them the same process has opened. */
    pid_t ancestor; /* The nearest ancestor that has opened one, or 0. The process may have inherited those. */
};

/* Decides what a FLUSH by the thread `flusher` means. The process with the descriptor table `opener` had opened the
 * inode for writing. */
enum closing closing_judge(struct fdtable *opener, pid_t flusher, uint64_t ino, dev_t device,
                           struct other_writers others);

/* Returns whether no descendant of the opener has the inode open for writing. A descendant may have inherited a
 * descriptor before the opener wrote. Returns false if there are too many descendants, if /proc cannot be read, or if
 * the opener may have sent a descriptor through a socket. */
bool closing_alone(pid_t opener, uint64_t ino, dev_t device);

/* The processes that were started in a stretch of time: those with an id above `after`, up to `newest`. */
struct pid_range {
    pid_t after, newest;
};

/* Returns whether one of the `started` processes that descends from thread `flusher` has the inode open for writing.
 * It is cheap enough for every close, because it looks at no other thread and at no older child. */
bool closing_leaves_heir(pid_t opener, pid_t flusher, struct pid_range started, uint64_t ino, dev_t device);

/* Returns whether a signal other than SIGPIPE is ending the thread's process. */
bool closing_is_killed(pid_t flusher);

enum { NO_NUMBER = -1, NUMBERED_MAX = 32 };

/* One of the descriptors that a process has of an inode. A rank says how many open files of the inode have a lower
 * number. Duplicates have one rank. */
struct numbered {
    int fd;               /* NO_NUMBER if it is not known. */
    unsigned rank, count; /* `count` is that of the open files, or 0 if it is not known. */
    uint64_t position;    /* Its offset in the file. */
    unsigned listed;
    struct {
        int fd;
        unsigned rank;
    } list[NUMBERED_MAX]; /* The lowest descriptors of the inode. */
};
/* Describes the descriptor `fd` of a process. Returns false if it is not one of the inode. */
bool descriptor_describe(pid_t pid, int fd, uint64_t ino, dev_t device, struct numbered *numbered);

/* Returns whether the standard error of the table's process writes to the inode. */
bool writes_as_stderr(struct fdtable *table, uint64_t ino, dev_t device);

#endif
