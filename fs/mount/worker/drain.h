/* drain.h - brings a worker to rest for a reload, and carries its state to the next worker.
 *
 * An attempt pauses the ghosts, the time of the buffers and the reading of requests. It then waits until each call is
 * answered or *parked*. A parked call waits for another process, as for a lock, and the next worker handles it anew. A
 * call can also depend on a request that is held back, so an attempt that makes no progress ends, and is repeated. */
#ifndef PACT_DRAIN_H
#define PACT_DRAIN_H

#include "fs/mount/base/checkpoint.h"
#include "fs/mount/base/mount.h"

enum client_rest { CLIENT_THREAD_RUNS, CLIENT_THREAD_ASKED, CLIENT_THREAD_RESTS };

/* Begins as {0}. */
struct drain {
    _Atomic enum client_rest client;
    _Atomic unsigned syncs; /* How many checks of the majority have no result yet. */
    _Atomic int sync_code;  /* The last result. */
};

/* The client thread calls this between its turns. It blocks while the worker's state is examined or exported. */
void drain_client_idle(struct drain *drain);

/* Imports all of the checkpoint except its end, which is for ghosts_import. */
void drain_import(struct mount *mount, struct checkpoint *checkpoint, bool session_lives);
/* Lets a mount at rest serve: in the next worker, or in the same one after an attempt that has failed. */
void drain_resume(struct mount *mount);

#endif
