/* backlog.h - passes the tree's changes on to the ghosts, and knows which of them a previous worker has announced.
 *
 * Before a reload, busy ghosts get no further changes, so that they can finish. The next worker asks a replica for
 * those changes. If the reload fails, this worker announces them. The functions run in the client thread, except the
 * first two. */
#ifndef PACT_BACKLOG_H
#define PACT_BACKLOG_H

#include "fs/mount/base/mount.h"

/* Begins as {0}. */
struct backlog {
    struct view_bytes records; /* The changes that are kept from the ghosts, as VIEW_MISSED records. */
    uint64_t announced;        /* The last zxid that the previous worker has announced, or 0. */
    uint64_t zxid;             /* The zxid of the last changes that the ghosts got. */
    /* Any thread may set this, so that busy ghosts get no more work and can pause. client_wake_idle follows its end. */
    _Atomic bool is_held;
};

/* Returns the value for client_options.missed_since. Call it before the client is opened. */
uint64_t backlog_open(struct backlog *backlog, const struct handover *handover);
void backlog_close(struct backlog *backlog); /* Call it after the client is closed. */

/* Returns whether a missed entry is newer than the last one that the previous worker has announced. */
bool backlog_is_new(const struct backlog *backlog, const struct changes *changes);
/* Announces those changes of an older entry whose events the previous worker may have delayed. */
void backlog_announce_delayed(struct backlog *backlog, struct mount *mount, const struct changes *changes);
/* Announces the changes, after those that have waited. */
void backlog_announce(struct backlog *backlog, struct mount *mount, const struct changes *changes);
/* Announces the changes that have waited, and records the view's zxid as announced. */
void backlog_idle(struct backlog *backlog, struct mount *mount);

#endif
