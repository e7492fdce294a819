/* locked_run.h - the code that `pactctl lock` and `pactctl elect` share. Both acquire something that lasts as long as
 * the session, a lock or the leadership, and run a command only while they have it. */
#ifndef PACT_LOCKED_RUN_H
#define PACT_LOCKED_RUN_H

#include <stdatomic.h>

#include "fs/job/guard.h"
#include "fs/pactctl/tool/pactctl.h"

struct locked_run {
    struct tool *tool;
    struct guard guard;
    const char *path;
    uint64_t until_ms;     /* The deadline for acquiring it, or NO_LIMIT_MS. */
    _Atomic uint64_t node; /* Changes to this znode, its locks or its children wake the runner. */
    _Atomic bool expired;  /* The session has expired. */
};

/* The options that both commands take. */
extern const struct option_row locked_run_options[];

/* Opens the session. Returns EXIT_DONE, or prints a message and returns another exit code. */
int locked_run_open(struct locked_run *locked, struct tool *tool);
/* Subscribes to a znode and its locks, and with SUBSCRIBE_NAMES to its children too. Their changes wake the runner from
 * then on. Returns ERR_OK or an error code. */
int locked_run_watch(struct locked_run *locked, enum subscription_kind kind, uint64_t id);
/* Waits while `look` returns ERR_LOCK_WAITS, then returns the code of `look`. The wait also ends with ERR_LOCKED at the
 * deadline, ERR_INTERRUPTED after a signal, or ERR_SESSION_EXPIRED. */
int locked_run_wait(struct locked_run *locked, int (*look)(void *arg), void *arg);
/* Gives the command its fencing token. Other services can use it to reject the command once there is a later holder. */
void locked_run_export_token(struct locked_run *locked, uint64_t zxid);
/* Runs the command and returns the exit code. If `look` stops returning ERR_OK or the session is lost, prints a message
 * and terminates the command. */
int locked_run_command(struct locked_run *locked, int (*look)(void *arg), void *arg);
/* Closes the session, which releases the lock or the leadership. Call it last, because runner_end may not return. */
int locked_run_close(struct locked_run *locked, int code);

#endif
