/* leaving.h - the znodes from which a mount has unsubscribed, until the replica has confirmed that.
 *
 * The records that arrive in between may have been written before the replica heard of the unsubscribe. Such records
 * can list the directory again, or move a znode into the directory. The replica's VIEW_LEFT or VIEW_GONE then removes
 * what those records have brought, and reports no change. So the mount must not begin to rely on a leaving znode.
 *
 * The mount sends a numbered request after each unsubscribe. The answer to that request is the confirmation.
 *
 * Invariants
 * 1. A leaving directory is partial, whatever listings arrive.
 * 2. After the confirmation, a directory is partial only if the view lacks names of the directory.
 *
 * Only the thread that installs the view's steps may call these functions, and it holds the view's lock for writing
 * when it passes a view that is not const. Other threads may call leaving_covers under that lock. */
#ifndef PACT_LEAVING_H
#define PACT_LEAVING_H

#include "replica/state/view.h"

/* Initialize it with {0}. It is empty, and owns no memory, after leaving_end with UINT64_MAX. */
struct leaving {
    struct leaving_node *nodes;  /* a uthash table, in the order of the requests' numbers */
    struct leaving_node *unsent; /* the first of those that have no number yet, or NULL */
};

/* Returns false if the znode is leaving already, or if LIMIT_SUBSCRIPTIONS znodes are. */
bool leaving_has_room(const struct leaving *leaving, uint64_t id);
/* Adds a znode for which there is room. leaving_sent must follow before the next step is installed. */
void leaving_add(struct leaving *leaving, struct state *view, uint64_t id);
/* Notes the number whose answer confirms the znodes that were added since the last call. Numbers never go down. */
void leaving_sent(struct leaving *leaving, uint64_t number);
/* Takes the answer with this number. UINT64_MAX says that the link has ended, so that no further record comes. */
void leaving_end(struct leaving *leaving, struct state *view, uint64_t number);
/* Takes a VIEW_LISTED. `leaving` may be NULL. */
void leaving_take_listed(const struct leaving *leaving, struct node *directory);

/* Returns whether an unconfirmed unsubscribe may remove the znode, or its names, from the view. */
bool leaving_covers(const struct leaving *leaving, const struct state *view, uint64_t id);

#endif
