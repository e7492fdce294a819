/* fdtable.h - the descriptor tables of processes, as /proc shows them.
 *
 * Opening a process's files in /proc takes far longer than reading them, so they stay open for the most recent callers.
 * A pidfd shows whether the pid still belongs to the same process. */
#ifndef PACT_FDTABLE_H
#define PACT_FDTABLE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "fs/mount/buffer/family.h"

struct fdtable;
struct fdtables;

/* The kept tables are at most LIMIT_KEPT_TABLES, and hold at most descriptors_for_proc() descriptors. So call this
 * after descriptors_allow. */
struct fdtables *fdtables_new(void);
void fdtables_free(struct fdtables *tables);

/* Returns the table of the process that has this pid now. The caller owns it until fdtables_put. It is never NULL: if
 * there is no such process, the table has no descriptors and identity 0. */
struct fdtable *fdtables_take(struct fdtables *tables, pid_t pid);
/* Does the same for the process of a thread. Its pid is 0 if the thread is not known. */
struct fdtable *fdtables_take_of_thread(struct fdtables *tables, pid_t tid);
void fdtables_put(struct fdtables *tables, struct fdtable *table);

/* Returns the newest id that the kernel has assigned to a process or thread, or 0 if /proc does not show it. */
pid_t fdtables_newest_pid(const struct fdtables *tables);

/* Opens a table for a single use. The caller releases it with fdtable_close. */
struct fdtable *fdtable_open(pid_t pid);
void fdtable_close(struct fdtable *table);

pid_t fdtable_pid(const struct fdtable *table);
/* Returns what tells the process from a later one with the same pid (process_identity), or 0 if there is no process. */
uint64_t fdtable_identity(const struct fdtable *table);

/* While execve closes descriptors, it holds a lock that kcmp(2), /proc/PID/stat and the links in /proc/PID/fd need,
 * and it may be waiting for this mount. The new program has no code yet. A process that ends has no memory. */
enum process_phase { PROCESS_RUNS, PROCESS_EXECUTES, PROCESS_ENDS };
enum process_phase fdtable_phase(struct fdtable *table);

/* Returns whether /proc has refused anything since the last call. The other functions then behave as if the table were
 * empty. */
bool fdtable_take_refusal(struct fdtable *table);
/* Restarts the listing at a number. fdtable_next then returns the current descriptors one by one, and -1 at the end. */
void fdtable_seek(struct fdtable *table, int fd);
int fdtable_next(struct fdtable *table);
/* Returns the number of descriptors, including those that opens have reserved. Returns 0 before Linux 6.2. */
unsigned fdtable_count(struct fdtable *table);
/* Returns the number that an open of the process has probably reserved. All numbers below *lowest are taken. */
int fdtable_reserved(struct fdtable *table, int *lowest);

struct fdinfo {
    uint64_t position, ino; /* Before Linux 5.14, `ino` is 0. */
    int64_t flags, mount_id;
    bool has_lease; /* It has a lease of fcntl(2). Behind some dozens of locks, that is missed. */
};
/* Reads a descriptor's entry in /proc/PID/fdinfo. Returns false if there is no such descriptor. The kernel prints the
 * whole set of an epoll or inotify descriptor for that. */
bool fdtable_info(struct fdtable *table, int fd, struct fdinfo *info);
/* Fills in an inode that fdtable_info has left 0. Returns false if there is no such descriptor. The inode stays 0
 * during an execve, and if /proc refuses the link. */
bool fdtable_find_inode(struct fdtable *table, int fd, struct fdinfo *info);
/* Is the descriptor open on the inode? It fills in *info unless the answer is no. Following the link avoids the cost
 * of fdtable_info and is never unknown, but the process must stay PROCESS_RUNS. */
enum answer fdtable_is_on(struct fdtable *table, int fd, uint64_t ino, dev_t device, bool follows_link,
                          struct fdinfo *info);
/* Opens the descriptor's file with O_PATH if that file is the inode. Returns -1 otherwise. It follows the link. */
int fdtable_open_inode(struct fdtable *table, int fd, uint64_t ino, dev_t device);
bool fdtable_is_socket(struct fdtable *table, int fd); /* It follows the link. */

#endif
