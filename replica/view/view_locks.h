/* view_locks.h - the locks of the znodes that a view has. Internal to replica/state (view_read.c). */
#ifndef PACT_VIEW_LOCKS_H
#define PACT_VIEW_LOCKS_H

#include "replica/state/base/wire.h"
#include "replica/state/internal.h"

/* Each of these reads the payload of one record, and returns ERR_OK or ERR_CORRUPT. */
int view_take_lock(struct state *view, struct reader *in);    /* VIEW_LOCK */
int view_give_up_lock(struct state *view, struct reader *in); /* VIEW_UNLOCK */
int view_end_session(struct state *view, struct reader *in);  /* VIEW_ENDED; drops the session's locks too */

/* Drops the locks of other sessions on a znode that leaves the view. The locks of the view's own session stay. */
void view_drop_foreign_locks(struct state *view, uint64_t id);

#endif
