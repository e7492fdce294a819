/* roles.h - an ensemble of the machines 1 to 3, for scripts that name its replicas by their roles. */
#ifndef PACT_SIM_ROLES_H
#define PACT_SIM_ROLES_H

#include "tests/sim/operator.h"

#define THREE_MEMBERS "1 2 3"

struct roles {
    struct server *leader, *follower, *other;
};

/* Founds the ensemble, and waits until it is steady. */
struct roles start_ensemble(struct cluster *cluster);
/* Cuts the machine off from all others, or joins it again. */
void cut_off(const struct server *server, bool cut);
void restart(struct server *server, enum power power);

#endif
