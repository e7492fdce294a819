/* stale_copy.h - gives `pactctl backup --stale` the tree of a replica that has no leader. */
#ifndef PACT_STALE_COPY_H
#define PACT_STALE_COPY_H

#include "replica/runtime/runtime.h"

/* Returns whether the client asks for the whole tree of now, and takes it from a replica without a leader too. */
bool stale_copy_is_asked(const struct message_attach *attach);
/* Begins to send a snapshot of the tree, or refuses the client. After a start the tree includes the end of the log,
 * which may not be committed. The client is sent away when a leader comes or the tree is replaced. */
void stale_copy_begin(struct replica *replica, struct attachment *attachment, const struct message_attach *attach);

#endif
