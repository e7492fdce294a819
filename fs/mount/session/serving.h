/* serving.h - a mount that is being started, served and stopped: between the files of this folder. */
#ifndef PACT_SERVING_H
#define PACT_SERVING_H

#include "fs/mount/session/backlog.h"
#include "fs/mount/session/outage.h"
#include "fs/mount/session/readers.h"
#include "fs/mount/session/start.h"
#include "fs/mount/view/mount.h"

struct serving {
    struct mount mount; /* first: one pointer for both */
    const struct mount_options *options;
    pthread_t loop;
    struct readers readers;
    struct backlog backlog;
    struct outage outage;
    _Atomic int device; /* the descriptor of /dev/fuse; -1: nothing is mounted */
    bool looping;
    bool early; /* mounted before the tree was there */
    bool stays; /* taking over an existing mount failed: the supervisor leaves it dead */
    _Atomic bool stopping;
};

/* Returns the client's callbacks for changes of the tree and session, and for progress (told.c). They are valid as long
 * as `serving` lives. */
struct client_events told_events(struct serving *serving);
/* The mount has this session from now on. */
void told_session(struct mount *mount, uint64_t session);

#endif
