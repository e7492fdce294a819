/* zk_live.h - the znodes of a running ZooKeeper. Its clients may go on writing: each pass over the tree finds what has
 * changed since the one before, until one finds nothing. */
#ifndef PACT_ZK_LIVE_H
#define PACT_ZK_LIVE_H

#include "fs/pactctl/zookeeper/zk_tree.h"

/* Runs one pass, which updates the tree from the server and sets each znode's `fate`. On failure, returns false with a
 * message in `text`. */
bool zk_live_read(const char *server, const char *auth, struct zk_tree *tree, char *text, size_t text_len);

#endif
