/* first_tree.h - gets the tree that a mount begins with: from a replica, or from the file of cache=FILE.
 *
 * Both functions return ERR_OK, or an error that they describe in `text`. */
#ifndef PACT_FIRST_TREE_H
#define PACT_FIRST_TREE_H

#include "fs/mount/worker/serving.h"

/* Opens the mount's client, and waits for its tree as long as the options say. After an error the client may be open;
 * mount_stop closes it. */
int first_tree_get(struct serving *serving, char *text, size_t text_len);
/* Sets the mount's root znode and its current session. */
int first_tree_find_root(struct serving *serving, char *text, size_t text_len);

#endif
