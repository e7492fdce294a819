/* members.h - tracks which simulated replicas vote, in the runs that change the members. */
#ifndef PACT_SIM_MEMBERS_H
#define PACT_SIM_MEMBERS_H

#include "tests/sim/item.h"

struct mount;
void members_turn(struct mount *mount);                        /* asks for some changes of the list */
bool members_list(const struct cluster *cluster, uint32_t id); /* whether the committed list has this replica */
bool members_vote(const struct cluster *cluster, uint32_t id); /* whether this replica votes in that list */
/* Gives a replica that starts the command line of any list that has been committed. */
void members_choose_list(struct server *server);

/* Returns whether this committed entry is durable on a majority of the voters. */
bool members_hold(struct cluster *cluster, const struct item *item);
/* Returns whether this replica is the only voter. No other replica then has an entry that it withdrew on a full
 * disk. */
bool members_alone(struct cluster *cluster, uint32_t id);
/* Returns whether this replica's disk may be lost without losing an acknowledged entry, under every list that may
 * count. */
bool members_spare(struct cluster *cluster, uint32_t id);
/* Returns whether the replicas of `set`, one bit for each index, are a majority under every list that may count. */
bool members_suffice(struct cluster *cluster, unsigned set);

#endif
