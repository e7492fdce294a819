/* health.h - judges the members that a status shows, for pactctl and for the metrics. */
#ifndef PACT_HEALTH_H
#define PACT_HEALTH_H

#include "proto/message.h"

void id_set_add(struct id_set *set, uint32_t id); /* An id above LIMIT_REPLICA_ID is in no set. */
bool id_set_has(const struct id_set *set, uint32_t id);
bool id_set_is_empty(const struct id_set *set);

/* Returns why the member needs attention, as a static text such as "unreachable". Returns NULL if the member is well.
 */
const char *member_problem(const struct message_member *member);
/* Returns how many of the working voters may fail before writes stop. Without a leader, that is 0. */
uint32_t status_failure_tolerance(const struct message_status *status);
/* Returns whether a voter may still fail, or that member is no working voter anyway. */
bool status_can_spare(const struct message_status *status, uint32_t id);

#endif
