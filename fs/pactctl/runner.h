/* runner.h - a user's command that pactctl runs, and what it waits for meanwhile: signals, the command's end, and what
 * the client thread tells. One runner a process, used by the main thread alone but for runner_wake. */
#ifndef PACT_RUNNER_H
#define PACT_RUNNER_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/types.h>

enum { EXIT_NOT_RUNNABLE = 126, EXIT_NOT_FOUND = 127, EXIT_SIGNAL = 128 }; /* as a shell has them; 128 + the signal */
#define NO_LIMIT_MS UINT64_MAX

struct runner {
    int signals, wake; /* descriptors to poll */
    sigset_t mask;     /* this and the next: as the command gets them */
    struct rlimit files;
    pid_t child;      /* 0: none runs */
    int status;       /* of the last one, as an exit code */
    int signal;       /* what told this program to end; 0: nothing did, or the command has dealt with it */
    bool told_to_end; /* even so */
};

/* Before tool_open, which starts threads. */
void runner_begin(struct runner *runner);
/* To be called last, the session closed: returns `code`, or ends this program by the signal that ended its work, so
 * that a shell learns of it. */
int runner_end(struct runner *runner, int code);
/* From any thread: ends a runner_wait. */
void runner_wake(struct runner *runner);

enum runner_event {
    RUNNER_WOKEN,
    RUNNER_SIGNAL, /* runner->signal; a command that runs has it, too */
    RUNNER_CHILD,  /* the command has ended: runner->status */
    RUNNER_LATE
};
/* `until_ms`: as clock_boot_ms, or NO_LIMIT_MS. */
enum runner_event runner_wait(struct runner *runner, uint64_t until_ms);

/* Starts the command. EXIT_DONE, or EXIT_NOT_RUNNABLE or EXIT_NOT_FOUND after a message. */
int runner_start(struct runner *runner, char *const *command);
/* Ends it, if it runs, with all that it has started: SIGTERM, and SIGKILL a second later. */
void runner_stop(struct runner *runner);
/* Waits for its end: its exit code. */
int runner_finish(struct runner *runner);

#endif
