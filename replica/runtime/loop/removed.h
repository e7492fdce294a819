/* removed.h - remembers the parents of removed znodes. A process that has a removed file open may still lock it by its
 * id. Ids can be guessed, so the lock is allowed only if the principal has access to where the file was. */
#ifndef PACT_REMOVED_H
#define PACT_REMOVED_H

#include "replica/runtime/loop/runtime.h"

/* Records the znodes that an entry removed. Runs after each apply. */
void removed_note(struct replica *replica, const struct changes *changes);
void removed_free(struct replica *replica);

/* Returns the request to log for a mount with limited rights. A lock that the principal may not take is replaced by a
 * request that apply refuses. Other requests are unchanged. The caller frees `instead`. */
struct bytes removed_authorize(const struct replica *replica, const struct attachment *attachment, struct bytes request,
                               struct buffer *instead);

#endif
