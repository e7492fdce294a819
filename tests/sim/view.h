/* view.h - the invariants of a mount's view. They look only at what a user of client.h and the wire can see, and
 * compare it with a state that follows the committed log up to the view's position.
 *
 *   View      each name in the view is as the tree had it at that position, and its key may know it; a directory that
 *             is not partial has all its names; a subscribed znode, and a directory that the mount has found listed,
 *             stay until the mount unsubscribes
 *   Kept      all that is below a path of `keep` is in the view, whichever directory has that path now
 *   Position  the position never goes back (mount.c)
 *   Told      each change in a subscribed directory is delivered once and in order, also across a reconnect
 *   Secret    the wire carries no name from outside the key's grants, and no content that the key may not read
 *   Cost      the bytes on the wire are in proportion to what has changed and to what was asked for */
#ifndef PACT_SIM_VIEW_H
#define PACT_SIM_VIEW_H

#include "fs/client/client.h"
#include "tests/sim/item.h"

enum { VIEW_ASKS = 48 }; /* subscriptions that are pending or in force */

struct mount;
struct view_ask;

struct view_check *view_check_new(struct mount *mount);
void view_check_free(struct view_check *view); /* NULL is allowed */

/* --- what the mount does --- */

/* Records a subscription before it is requested, and returns the argument for view_answered. Returns NULL if too many
 * are pending; the request must then not be sent. A probe subscribes to almost nothing. Its answer shows that all
 * earlier records have arrived. */
struct view_ask *view_asks(struct view_check *view, enum subscription_kind kind, uint64_t id, bool probe);
void view_answered(void *arg, const struct result *result);
/* Records that the mount uses a directory without a request, because the view lists the directory. */
void view_relies(struct view_check *view, uint64_t id);
void view_lets_go(struct view_check *view, uint64_t id);
void view_drops_content(struct view_check *view, uint64_t id);
/* The client follows a kept path in several round trips. Returns whether the mount should subscribe to the root now,
 * since that answer marks the end of one more round trip. */
bool view_needs_round(const struct view_check *view);
/* Fills `ids` with the mount's subscriptions of this kind (SUBSCRIBE_NODE: of any kind), for the client that takes
 * over. Returns their number. */
size_t view_held(const struct view_check *view, enum subscription_kind kind, uint64_t ids[VIEW_ASKS]);

/* --- what comes --- */

void view_receives(struct view_check *view, struct bytes encoded); /* a message, before the client reads it */
void view_moved(struct view_check *view, bool replaced);           /* after a step, or when a new tree is in place */
void view_compare_changed(struct view_check *view, const struct changes *changes); /* after view_moved */
void told_changes(struct view_check *view, const struct changes *changes);         /* from client_events.changes */
/* `resync` calls this with the part of state_diff that the missed changes do not explain. */
void told_rest(struct view_check *view, const struct changes *difference);
/* The client is idle, so it must have delivered all changes up to its position. */
void told_all(struct view_check *view);

/* --- which marks (tree.h) each key may see, by the reference --- */

struct secrets *secrets_new(void);
void secrets_free(struct secrets *secrets);
void secrets_applied(struct secrets *secrets, const struct state *state, const struct entry *entry,
                     const struct result *result, const struct changes *changes);
/* Returns the zxid since which a mount with this key has been admitted without a break; UINT64_MAX: it is not now. */
uint64_t secrets_open_since(const struct secrets *secrets, uint64_t key);

#endif
