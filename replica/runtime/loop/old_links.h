/* old_links.h - records who still uses the handshake of protocol version 2, so that the operator can end that version
 * without locking anybody out. */
#ifndef PACT_OLD_LINKS_H
#define PACT_OLD_LINKS_H

#include "replica/runtime/loop/runtime.h"

/* Call these when a client's link has come up, and when that link has gone down. */
void old_links_add(struct replica *replica, struct attachment *attachment);
void old_links_remove(struct replica *replica, struct attachment *attachment);
/* Counts a refused handshake if this replica has ended version 2. Returns the reason for the log, as a static text. */
const char *old_links_count_refusal(struct replica *replica, int code);

/* Records what a status says about the member's old clients. */
void old_links_hear(struct member *member, const struct message_member *reported);
/* Adds the clients' addresses to the members of a status. A key without full access must not get them. */
void old_links_add_addresses(const struct replica *replica, struct message_member *members, size_t count);
/* Fills in old_hosts and old_sessions, as far as the asker may see them. The caller frees the result afterwards. */
uint64_t *old_links_list(const struct replica *replica, const struct attachment *asker, struct message_status *status);

#endif
