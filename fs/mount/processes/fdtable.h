/* fdtable.h - the descriptor tables of processes, as /proc shows them.
 *
 * Opening a process's files in /proc takes far longer than reading them, so they stay open for the most recent callers.
 * A pidfd shows whether the pid still belongs to the same process. */
#ifndef PACT_FDTABLE_H
#define PACT_FDTABLE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct fdtable;
struct fdtables;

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
/* Restarts the listing. fdtable_next then returns the current descriptors one by one, and -1 at the end. */
void fdtable_rewind(struct fdtable *table);
int fdtable_next(struct fdtable *table);
/* Reads a descriptor's entry in /proc/PID/fdinfo, at most `cap` - 1 bytes, and adds a NUL. Returns the length, or 0 if
 * there is no such descriptor. */
size_t fdtable_info(struct fdtable *table, int fd, char *to, size_t cap);

#endif
