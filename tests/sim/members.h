/* members.h - which replicas of the simulated ensemble vote, in the runs in which that changes. */
#ifndef PACT_SIM_MEMBERS_H
#define PACT_SIM_MEMBERS_H

#include "tests/sim/item.h"

struct mount;
void members_turn(struct mount *mount);                        /* asks for some changes of the list */
bool members_list(const struct cluster *cluster, uint32_t id); /* whether the committed list has this replica */
/* Gives a replica that starts the command line of any list that has been committed. */
void members_choose_list(struct server *server);

/* The entry, which is committed, is durable on a majority of those that vote. */
bool members_hold(struct cluster *cluster, const struct item *item);
/* It alone votes: what it withdrew, as its disk was full, nobody else has had. */
bool members_alone(struct cluster *cluster, uint32_t id);
/* This replica's disk may be lost: in every list that may count so many are left that no promise is broken. */
bool members_spare(struct cluster *cluster, uint32_t id);

#endif
