/*
 * audit_follow.h - gathers new changes for the clients of `pactctl log --follow`, between one query and the next.
 *
 * A follower only saves the work of replaying the log. When it would need too much memory or time, its page becomes
 * full, and the client's next query is answered from the log. So no change is ever lost.
 */
#ifndef PACT_AUDIT_FOLLOW_H
#define PACT_AUDIT_FOLLOW_H

#include "replica/runtime/history/audit_page.h"
#include "replica/runtime/loop/runtime.h"

struct audit_follower;

/* Starts gathering the changes after the current state. Returns ERR_OK, or ERR_TOO_MANY (LIMIT_AUDIT_FOLLOWERS). */
int audit_follow_begin(struct replica *replica, uint64_t principal, const struct query *query,
                       struct audit_follower **follower);
void audit_follow_end(struct replica *replica, struct audit_follower *follower); /* NULL is allowed */
/* Returns the follower's page if it can answer the query, or else NULL. The page is borrowed. */
struct audit_page *audit_follow_page(const struct replica *replica, struct audit_follower *follower,
                                     const struct query *query);

/* Call these two around each entry that is applied to the current state. */
void audit_follow_applying(struct replica *replica, const struct entry *entry);
void audit_follow_applied(struct replica *replica, const struct entry *entry, const struct result *result);

#endif
