/* calls.h - the system calls of a simulated process. All files are in the root.
 *
 * A call returns ERR_OK, an error, or CALL_WAITS. After CALL_WAITS, the task's `done` gets the result, possibly before
 * the call returns. A task makes one call at a time, and only while its host serves. If the call has waited for
 * a rewrite, `done` gets CALL_AGAIN, and the task makes the same call again. */
#ifndef PACT_SIM_CALLS_H
#define PACT_SIM_CALLS_H

#include "tests/sim/cluster.h"

enum { CALL_WAITS = -1, CALL_AGAIN = -2, TASK_FDS = 4, FIRST_PID = 1000 };
enum open_flag { OPEN_READ = 1, OPEN_WRITE = 2, OPEN_TRUNCATE = 4, OPEN_APPEND = 8 };

/* A process, and the one child that it may be waiting for. */
struct task;

struct host *host_new(struct mount *mount);
void host_free(struct host *host); /* It frees the tasks too. */
/* Returns false while a worker starts. Each call advances the start. */
bool host_serves(struct host *host);
bool host_is_idle(const struct host *host); /* It has no version, timer or open file. */
uint64_t host_own_session(const struct host *host);
uint64_t host_faults(const struct host *host); /* Counts failed commits, lost sessions and lost workers. */

struct task *task_new(struct host *host, int32_t pid, void (*done)(void *arg, int code), void *arg);
void task_free(struct task *task);              /* Its descriptors are closed. */
void task_fork(struct task *task, int32_t pid); /* The child makes the calls from now on. With 0, the child exits. */
unsigned task_flags(const struct task *task, unsigned fd); /* Returns 0 if the descriptor is not open. */
bool task_has_lost(const struct task *task, unsigned fd);  /* Returns whether a close would fail. */
uint64_t task_waited_ms(const struct task *task);          /* How long its call has waited for rewrites so far. */
/* Copies what a writable descriptor of the file would read, and returns the file's size. */
size_t task_peek(struct task *task, const char *name, void *to, size_t len);

/* --- descriptors --- */

int call_open(struct task *task, unsigned fd, const char *name, unsigned flags);
int call_create(struct task *task, unsigned fd, const char *name, unsigned flags);
int call_read(struct task *task, unsigned fd, uint64_t offset, void *to, size_t *len);
/* The caller keeps the bytes until the result. With OPEN_APPEND, the offset is ignored. */
int call_write(struct task *task, unsigned fd, uint64_t offset, struct bytes bytes);
int call_ftruncate(struct task *task, unsigned fd, uint64_t size);
int call_fallocate(struct task *task, unsigned fd, uint64_t size);
void call_fstat(struct task *task, unsigned fd, uint64_t position, struct node_stat *stat);
int call_fsync(struct task *task, unsigned fd);
/* The descriptor stays open only if the worker is killed during the call. */
int call_close(struct task *task, unsigned fd, bool killed);

/* --- names, attributes and locks --- */

int call_stat(struct task *task, const char *name, struct node_stat *stat);
int call_chmod(struct task *task, const char *name, uint32_t mode); /* The mode takes no access away. */
int call_rename(struct task *task, const char *from, const char *to);
int call_mkdir(struct task *task, const char *name); /* The directory ends with the session. */
int call_remove(struct task *task, const char *name, uint64_t id);
int call_lock(struct task *task, const char *name); /* It does not wait for a holder. */
int call_unlock(struct task *task, const char *name);
/* Creates a file with its content in one request, unless the file exists. */
int call_provide(struct task *task, const char *name, uint32_t mode, struct bytes content);
/* Commits an edit past the host's open files, as another host would. The caller keeps the bytes until the result. */
int call_edit_elsewhere(struct task *task, const char *name, struct edit edit);
int call_announce(struct task *task); /* Commits what an unlock would commit. */
/* Succeeds only after all earlier requests of the host have ended. */
int call_barrier(struct task *task);

#endif
