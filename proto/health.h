/* health.h - judges the members that a status shows, for pactctl and for the metrics. */
#ifndef PACT_HEALTH_H
#define PACT_HEALTH_H

#include "proto/message.h"

/* Returns why the member needs attention, as a static text such as "unreachable". Returns NULL if the member is well.
 */
const char *member_problem(const struct message_member *member);
/* Returns how many of the working voters may fail before writes stop. Without a leader, that is 0. */
uint32_t status_failure_tolerance(const struct message_status *status);

#endif
