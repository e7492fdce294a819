/* reply_watches.h - handles setWatches, addWatch, checkWatches and removeWatches. */
#ifndef PACT_ZK_REPLY_WATCHES_H
#define PACT_ZK_REPLY_WATCHES_H

#include "replica/zk/queue.h"

/*
 * Adds a watch of an enum watch_kind. If a limit on watches is reached, the connection ends and the client reconnects.
 */
void reply_add_watch(struct zk_queue *queue, struct jute_bytes path, unsigned kind);
/* Performs one of these requests. Returns ZK_OK or an error, and the caller writes the reply. */
enum zk_error reply_watches(struct zk_queue *queue, const struct zk_request *request);

#endif
