/* missed_move.h - warns of the voters that do not know of a member's move.
 *
 * Such a voter still accepts the original of a copied machine. Together they could elect a second leader, and no rule
 * of a replica can prevent that. */
#ifndef PACT_MISSED_MOVE_H
#define PACT_MISSED_MOVE_H

#include "fs/pactctl/setup/member_site.h"

/* Before the replica starts: names the voters in `members` that have not answered the survey. */
void missed_move_forewarn(const struct host *host, const struct membership *members,
                          const struct member_survey *survey);
/* After the move is recorded: asks this host's replica at `address`, and names the voters that lack the newest list.
 * It gives them a few seconds. */
void missed_move_warn(const struct host *host, const char *address);

#endif
