/* backlog.h - passes the tree's changes on to the ghosts, and keeps those of a new worker until its ghosts have
 * started.
 *
 * A new worker asks the replica for the changes since the last one that the previous worker had announced. If the
 * replica no longer has them, the backlog stays inactive, and the ghosts compare the kernel's names with the tree
 * instead (ghost_catch_up.c). The functions run in the client thread, except where they say otherwise. */
#ifndef PACT_BACKLOG_H
#define PACT_BACKLOG_H

#include "fs/mount/view/mount.h"

/* Begins as {0}. */
struct backlog {
    struct mount *mount;
    struct view_bytes records; /* VIEW_MISSED */
    uint64_t announced;        /* zxid: by the previous worker; 0: there was none, or the first view has come */
    uint64_t zxid;             /* of the last changes that the ghosts got */
    _Atomic bool active;       /* `records` has every change since the previous worker's last announcement */
};

/* Returns the value for client_options.missed_since. Call it before the client is opened. */
uint64_t backlog_open(struct backlog *backlog, struct mount *mount);
void backlog_close(struct backlog *backlog); /* after the client is closed */

/* Call this when a view has taken the tree's place. It takes the missed changes of the first one. */
void backlog_replaced(struct backlog *backlog);
/* Announces the changes, after those that have waited. `is_difference` is true for the result of state_diff. */
void backlog_announce(struct backlog *backlog, const struct changes *changes, bool is_difference);
/* Announces what has waited, and notes how far the view has come. */
void backlog_idle(struct backlog *backlog);

#endif
