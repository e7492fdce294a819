/* zk_live.h - reads the znodes of a running ZooKeeper. Its clients may go on writing, so the caller repeats its passes
 * over the tree until a pass finds no change. */
#ifndef PACT_ZK_LIVE_H
#define PACT_ZK_LIVE_H

#include "fs/pactctl/zookeeper/zk_tree.h"

#define ZK_WITHOUT_SASL "import cannot log in with SASL, but ZooKeeper's data directory works as SOURCE without a login"

/* Returns the end of HOST:PORT[,HOST:PORT…][/CHROOT] from the first slash on, or "". */
const char *zk_chroot_of(const char *source);

/* Runs one pass, which updates the tree from the first server that answers, and sets each znode's `fate` and `refusal`.
 * The chroot must not end in a slash, and becomes the root of the tree. On failure, returns false with a message in
 * `text`. */
bool zk_live_read(const char *source, const char *auth, struct zk_tree *tree, char *text, size_t text_len);

#endif
