/* member.h - the steps of a change of members, for join and leave. The tool must be connected FOR_WRITES. */
#ifndef PACT_PACTCTL_MEMBER_H
#define PACT_PACTCTL_MEMBER_H

#include "fs/pactctl/tool/pactctl.h"
#include "replica/state/base/membership.h"

/* Asks the leader for a change, and retries while another change is pending. `place` is NULL for a removal. Returns
 * ERR_OK or an error code. After a removal, the removed replica can be stopped at once. */
int member_request(struct tool *tool, enum member_change change, uint32_t id, const struct member_place *place);
/* Explains such an error code. */
const char *member_error_text(enum member_change change, int code);
/* Says on standard error how to change replica.key, which a removed member still knows. */
void member_advise_rotation(void);

/* These three return EXIT_DONE, or print a message and return another exit code. */

/* Gets the logged list of members. The list is empty if the ensemble still has its first members. */
int member_list(struct tool *tool, struct membership *members);
/* Waits until a new member has caught up and votes. A pending signal ends the wait (is_interrupted). */
int member_await(struct tool *tool, uint32_t id, const struct member_place *place);
/* Waits until all members know that the last change, which concerned this id, is committed. */
int member_await_settled(struct tool *tool, uint32_t id);

#endif
