/* worker.h - the process that serves the mount. */
#ifndef PACT_WORKER_H
#define PACT_WORKER_H

#include "fs/pactfs/options.h"

/* What worker and supervisor say to each other, a byte each. The words are a part of HANDOVER_FORMAT. */
enum control_word {
    SAY_ATTACH = 'A',  /* the worker: mount now; answered by the same with the descriptor, or … */
    SAY_NO = 'N',      /* … the supervisor: it cannot be mounted; why has been said */
    SAY_ENDS = 'E',    /* the worker, with its status as a second byte: it ends by itself */
    SAY_ANSWERS = 'M', /* the worker: the mount answers */
    SAY_WAITS = 'W',   /* the worker: it is mounted, and waits in the background for replicas, as calls do */
    SAY_TOLD = 'T',    /* the worker: somebody else has told it to end; it ends as the supervisor says */
    SAY_READY = 'R',   /* a reload's candidate: it can take over */
    SAY_DRAIN = 'D',   /* the supervisor: leave a checkpoint, and end */
    SAY_START = 'S',   /* the supervisor, to the candidate: the previous worker has ended */
    SAY_CANNOT = 'C',  /* the worker, with a reason behind the byte: it cannot do one of those two */
};

/* Sends SAY_CANNOT. */
void say_cannot(int peer, const char *reason);

/* Into the background: a session of its own, and from now on lines go to syslog. */
void leave_terminal(void);

/* From a mountpoint to the end of the mount; the exit status. */
int work(struct options *options, int control);
/* Checks that this program can take over the mount, waits for its turn, and then does the same. */
int work_as_candidate(struct options *options, const struct inheritance *inheritance);
/* Does that as the first worker of a successor, whose servers may be those of another cluster. */
int work_for_successor(struct options *options, int control);

#endif
