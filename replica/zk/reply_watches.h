/* reply_watches.h - the handlers of setWatches, addWatch, checkWatches and removeWatches. */
#ifndef PACT_ZK_REPLY_WATCHES_H
#define PACT_ZK_REPLY_WATCHES_H

#include "replica/zk/call.h"

call_handler watch_restore, watch_persistently, watch_check, watch_cancel;

/*
 * Adds a watch of an enum watch_kind. Returns ZK_SYSTEMERROR if there is no memory for it. An invalid path needs no
 * watch, because no znode can ever have that path.
 */
enum zk_error reply_add_watch(struct zk_queue *queue, struct jute_bytes path, unsigned kind);

#endif
