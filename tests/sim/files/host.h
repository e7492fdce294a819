/* host.h - what host.c and calls.c share. */
#ifndef PACT_SIM_HOST_H
#define PACT_SIM_HOST_H

#include "fs/mount/buffer/written.h"
#include "tests/sim/files/calls.h"
#include "tests/sim/mount.h"

struct host_file {
    struct written_file *written;
    uint64_t id;
    unsigned users;
    struct host_file *prev, *next;
};

/* An open file description. All but the machine's descriptor outlives a worker. */
struct handle {
    struct descriptor *descriptor; /* NULL while there is no worker. */
    struct host_file *file;
    struct open_mode mode;
    struct bookmark bookmark, left; /* `left` saves the bookmark while a killed worker is freed. */
    uint64_t id;
    unsigned flags; /* enum open_flag; 0 if the handle is not open */
    bool orphaned;  /* The file was gone when a worker took the handle over. */
};

typedef void task_step(struct task *task, int code);

struct task {
    struct waiter waiter; /* It comes first. */
    struct host *host;
    struct family family;
    struct handle handles[TASK_FDS];
    void (*done)(void *arg, int code);
    void *arg;

    /* The call in progress. */
    task_step *then; /* What follows the waiter's answer or the request's result. NULL if there is no call. */
    task_step *sent; /* What follows the result of `request`. */
    struct request request;
    struct visit visit;
    struct host_file *visited; /* The queued visit is one of its users. */
    struct handle *handle;
    unsigned flags;
    uint64_t id; /* The znode in the last result. */
    int code;
    struct task *prev, *next;
};

enum worker_state { WORKER_STARTS, WORKER_ASKS, WORKER_SERVES };

struct host {
    struct mount *mount;
    enum worker_state state;
    struct written *written;
    uint64_t left_session; /* The session of the last worker that served. */
    uint64_t wakes_ms;     /* When the next tick is planned, or UINT64_MAX. */
    uint64_t faults;
    struct host_file *files;
    struct task *tasks;
    struct submission *submissions;
};

/* Returns the machine, which knows the time. */
struct written *host_machine(const struct host *host);
/* Returns the file with one more user. */
struct host_file *host_open_file(struct host *host, uint64_t id);
struct host_file *host_find_file(const struct host *host, uint64_t id); /* Returns NULL if it is not open. */
void host_put_file(struct host *host, struct host_file *file);
void host_close_handle(struct host *host, struct handle *handle);
struct actor task_actor(const struct task *task);

/* Follows each input: checks the machine and takes its outputs. */
void host_run(struct host *host);
/* Calls `then` when the task's waiter has its result. Returns CALL_WAITS. */
int task_await(struct task *task, task_step *then);
/* Submits a request, and calls `then` with the result. Returns CALL_WAITS. */
int task_submit(struct task *task, const struct request *request, task_step *then);
void task_finish(struct task *task, int code); /* Ends the call. */

#endif
