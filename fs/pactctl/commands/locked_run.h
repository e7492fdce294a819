/* locked_run.h - the code that `pactctl lock` and `pactctl elect` share. Both acquire something that lasts as long as
 * the session, a lock or the leadership, and run a command only while they have it. */
#ifndef PACT_LOCKED_RUN_H
#define PACT_LOCKED_RUN_H

#include <stdatomic.h>

#include "fs/pactctl/tool/pactctl.h"
#include "fs/pactctl/tool/runner.h"

struct hold {
    struct tool *tool;
    struct runner runner;
    const char *path;
    uint64_t until_ms;     /* The deadline for acquiring it, or NO_LIMIT_MS. */
    _Atomic uint64_t node; /* Changes to this znode, its locks or its children wake the runner. */
    _Atomic bool expired;  /* The session has expired. */
};

/* Opens the session. Returns EXIT_DONE, or prints a message and returns another exit code. */
int hold_open(struct hold *hold, struct tool *tool);
/* Subscribes to a znode and its locks, and with HOLD_NAMES to its children too. Their changes wake the runner from then
 * on. Returns ERR_OK or an error code. */
int hold_watch(struct hold *hold, enum hold_kind kind, uint64_t id);
/* Waits while `look` returns ERR_LOCK_WAITS, then returns the code of `look`. The wait also ends with ERR_LOCKED at the
 * deadline, ERR_INTERRUPTED after a signal, or ERR_SESSION_EXPIRED. */
int hold_wait(struct hold *hold, int (*look)(void *arg), void *arg);
/* Runs the command and returns the exit code. If `look` stops returning ERR_OK or the session is lost, prints a message
 * and terminates the command. */
int hold_run(struct hold *hold, char *const *command, int (*look)(void *arg), void *arg);
/* Closes the session, which releases the lock or the leadership. Call it last, because runner_end may not return. */
int hold_close(struct hold *hold, int code);

#endif
