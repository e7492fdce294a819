/* reload.h - the supervisor's side of a reload, and of a takeover by another supervisor.
 *
 * The old supervisor stays until the new worker answers. It can therefore always fork a worker of the old program,
 * even if that program's files are gone.
 *
 *   state     what happens                                 next state
 *   IDLE      a request is accepted                        CHECKS
 *   CHECKS    the candidate reads the handover's format    DRAINS; IDLE if it fails
 *             and the options, and contacts a replica
 *   DRAINS    the worker leaves a checkpoint, and ends     STARTS; IDLE if it refuses or is killed
 *   STARTS    the candidate starts as the worker           IDLE, in the new supervisor; RETURNS if it fails
 *   RETURNS   a worker of the old program starts           IDLE
 *
 * In a takeover, the asker is another supervisor, and the candidate is a child of that *successor* (successor.h). The
 * states are the same, but a success in STARTS leads to RETIRED, in which this supervisor has no mount any more.
 *
 * There is an asker and a deadline in each state but IDLE and RETIRED. A reload has a candidate exactly in CHECKS and
 * DRAINS. Further requests wait in the listeners' queues. */
#ifndef PACT_RELOAD_H
#define PACT_RELOAD_H

#include <poll.h>

#include "fs/pactfs/options.h"
#include "fs/pactfs/reload_socket.h"

enum reload_state { RELOAD_IDLE, RELOAD_CHECKS, RELOAD_DRAINS, RELOAD_STARTS, RELOAD_RETURNS, RELOAD_RETIRED };
enum reload_kind { RELOAD_IN_PLACE, RELOAD_TAKEOVER };
enum { RELOAD_CHECK_MS = 15000, RELOAD_DRAIN_MS = 3 * MOUNT_DRAIN_MS };

/* A child of the supervisor. */
struct child {
    pid_t pid;
    int control; /* The supervisor's end of their socket. */
};

struct reload {
    enum reload_state state;
    enum reload_kind kind; /* It has no meaning in IDLE. */
    const struct options *options;
    int listener, takeover_listener, asker;
    int foreign_worker;              /* A pidfd of the successor's candidate in DRAINS and STARTS, or else -1. */
    struct child candidate;          /* Its pid is 0 if there is none. */
    int messages;                    /* The pipe that is the candidate's standard error. */
    struct stat program;             /* The file from which the candidate was started. */
    uint64_t entered_ms;             /* When the state began, by clock_boot_ms. */
    char failure[RELOAD_TEXT_BYTES]; /* Why the new worker has failed, or empty. */
};

/* These open the listeners that are missing, and close all listeners. */
void reload_listen(struct reload *reload);
void reload_stop_listening(struct reload *reload);

/* Sets the descriptors to poll, and returns the timeout for poll. `serves` says whether the worker answers and is not
 * about to end. */
int reload_awaits(const struct reload *reload, bool serves, struct pollfd fds[2]);
/* Handles those descriptors and the deadline. */
void reload_step(struct reload *reload, struct child worker, bool serves);

/* The worker has said SAY_CANNOT. */
void reload_refused(struct reload *reload, const char *reason);
/* The worker has said SAY_ANSWERS. If it is the new one, this process executes the new program. */
void reload_answered(struct reload *reload, struct child worker);
/* The worker has ended with this wait status. Returns true if the candidate has taken its place in *worker. In a
 * takeover, this call lasts for all of STARTS, and returns false. */
bool reload_replace(struct reload *reload, struct child *worker, int status);

/* Reports the success in the new supervisor. */
void reload_conclude(struct reload *reload, const struct inheritance *inheritance);

#endif
