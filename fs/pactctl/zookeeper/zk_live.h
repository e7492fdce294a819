/* zk_live.h - reads the znodes of a running ZooKeeper. Its clients may go on writing, so the caller repeats its passes
 * over the tree until a pass finds no change. */
#ifndef PACT_ZK_LIVE_H
#define PACT_ZK_LIVE_H

#include "fs/pactctl/zookeeper/zk_tree.h"

/* Runs one pass, which updates the tree from the server and sets each znode's `fate` and `refusal`. On failure, returns
 * false with a message in `text`. */
bool zk_live_read(const char *server, const char *auth, struct zk_tree *tree, char *text, size_t text_len);

#endif
