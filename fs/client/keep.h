/* keep.h - follows the paths below which a view has everything (client_options.keep).
 *
 * A path leads to whatever znode has that name now. So the view holds the names of each directory on the path, and
 * resolves the path again when names change. The module is pure: it says what to ask for, and the caller sends that. */
#ifndef PACT_KEEP_H
#define PACT_KEEP_H

#include "proto/message.h"
#include "replica/state/view.h"

/* A list of subscribe requests that begins as {0}. The caller frees `list`. Paths are borrowed. */
struct asks {
    struct subscribe_item *list;
    size_t count, capacity;
};
/* Appends a subscribe request without a number. Slashes at either end of the path are dropped. */
void asks_add(struct asks *asks, enum subscription_kind kind, uint64_t id, const char *path);

struct keeps;

/* `root` is the path of the directory from which the paths count. If `root_id` is not 0, that directory is known by
 * this id instead. `paths` ends with NULL, or is NULL. All strings are copied. */
struct keeps *keeps_new(const char *root, uint64_t root_id, const char *const *paths);
void keeps_free(struct keeps *keeps); /* NULL is allowed */

/* Adds the first subscribe requests for a new link. `view` is the tree that the previous link left. */
void keeps_begin(struct keeps *keeps, const struct state *view, struct asks *asks);
/* Resolves the paths in the view, and adds what has not been asked for on this link yet. */
void keeps_follow(struct keeps *keeps, const struct state *view, struct asks *asks);

/* Returns whether the node is at or below a kept path. */
bool keeps_cover(const struct keeps *keeps, const struct state *view, const struct node *node);
/* Returns whether a kept path leads through this directory. */
bool keeps_pass(const struct keeps *keeps, uint64_t id);

#endif
