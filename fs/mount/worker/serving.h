/* serving.h - the state of a mount while it starts, serves and stops. Only the files of this folder include it. */
#ifndef PACT_SERVING_H
#define PACT_SERVING_H

#include "fs/mount/base/mount.h"
#include "fs/mount/worker/backlog.h"
#include "fs/mount/worker/drain.h"
#include "fs/mount/worker/early.h"
#include "fs/mount/worker/inflow.h"
#include "fs/mount/worker/outage.h"
#include "fs/mount/worker/readers.h"
#include "fs/mount/worker/saver.h"
#include "fs/mount/worker/start.h"

enum { LOOP_THREADS = 4 };

struct serving {
    struct mount mount; /* It comes first, so that one pointer serves for both structures. */
    const struct mount_options *options;
    pthread_t threads[LOOP_THREADS];
    unsigned thread_count; /* How many of them run. */
    struct readers readers;
    struct inflow *inflow;
    struct drain drain;
    struct checkpoint *checkpoint; /* That of the previous worker, until the start is over. Otherwise NULL. */
    struct backlog backlog;
    struct outage outage;
    bool has_lost_root;            /* The log has said so. Only the client thread uses this. */
    struct saved_file *saved_file; /* These two are NULL without cache=FILE. */
    struct saver *saver;
    bool woke_path_units; /* systemd was told that the mount serves its saved view. Only the client thread uses it. */
    struct early *early;  /* NULL unless the mount was served before the tree had arrived. */
    /* The mount serves, or has begun to wait. Until then the starting command reports problems itself. */
    _Atomic bool in_use;
    bool backgrounded; /* options->waits has been called. */
    bool stays;        /* The start of a mount that is in use has failed, so the supervisor leaves it dead. */
    _Atomic bool stopping;
};

/* Returns the client's callbacks for changes of the tree and session, and for progress (told.c). They are valid as long
 * as `serving` lives. */
struct client_events told_events(struct serving *serving);
/* Makes this the mount's current session. */
void told_session(struct mount *mount, uint64_t session);
/* Fences all holders, and forgets their nodes and locks. */
void told_loss(struct mount *mount);

#endif
