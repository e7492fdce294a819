/* principals.h - admits and ends links and sessions by their principals' rights, which replica/state/principal.h
 * decides. */
#ifndef PACT_PRINCIPALS_H
#define PACT_PRINCIPALS_H

#include "replica/runtime/loop/runtime.h"

/* Implements port_events.key: judges the key of that name. */
int principals_find_key(const struct replica *replica, uint64_t name, uint8_t public_key[LINK_KEY_BYTES]);
/* Records the key and the principal of a link that has come up. */
void principals_welcome(const struct replica *replica, struct attachment *attachment);
/* Returns whether an attachment may be sent the whole tree or, as a view (views.h), at least a part of it. */
bool principals_may_have(const struct replica *replica, const struct attachment *attachment, bool view);
/* Checks like principals_may_have. If the check fails, it refuses the attachment and tells it why. */
bool principals_admit(struct replica *replica, struct attachment *attachment, bool view);
/* Runs after each apply. Disconnects attachments whose rights have changed, and counts denied requests. */
void principals_applied(struct replica *replica, const struct entry *entry, const struct result *result);
/* Runs once a turn. The leader closes the sessions of principals that have no rights left. */
void principals_settle(struct replica *replica);
/* Call it after replica.key has changed. */
void principals_follow_keys(struct replica *replica);
/* Call it after the tree was replaced. Disconnects the links that have not attached yet, such as those that only query,
 * if the new tree does not give their keys the same owner. */
void principals_recheck_keys(struct replica *replica);

#endif
