/* backlog.h - passes the tree's changes on to the ghosts, and keeps those of a new worker until its ghosts have
 * started.
 *
 * A new worker asks the replica for the changes since the last one that the previous worker had announced. If the
 * replica no longer has them, the backlog stays inactive, and the ghosts compare the kernel's names with the tree
 * instead (ghost_catch_up.c). The functions run in the client thread, except where they say otherwise. */
#ifndef PACT_BACKLOG_H
#define PACT_BACKLOG_H

#include "fs/mount/base/mount.h"

/* Begins as {0}. */
struct backlog {
    struct mount *mount;
    struct view_bytes records; /* VIEW_MISSED records. */
    /* The last zxid that the previous worker announced. It is 0 without such a worker, and after the first view has
     * come. */
    uint64_t announced;
    uint64_t zxid;       /* The zxid of the last changes that the ghosts got. */
    _Atomic bool active; /* `records` has every change since the previous worker's last announcement */
    /* Any thread may set this, so that busy ghosts get no more work and can pause. client_wake_idle follows its end. */
    _Atomic bool is_held;
};

/* Returns the value for client_options.missed_since. Call it before the client is opened. A client that begins with a
 * saved view (`has_view`) has missed nothing. */
uint64_t backlog_open(struct backlog *backlog, struct mount *mount, bool has_view);
void backlog_close(struct backlog *backlog); /* Call it after the client is closed. */

/* Call this when a new view has replaced the tree. For the first view, it collects the missed changes. */
void backlog_replaced(struct backlog *backlog);
/* Announces the changes, after those that have waited. `is_difference` is true for the result of state_diff. */
void backlog_announce(struct backlog *backlog, const struct changes *changes, bool is_difference);
/* Announces the changes that have waited, and records the view's zxid as announced. */
void backlog_idle(struct backlog *backlog);

#endif
