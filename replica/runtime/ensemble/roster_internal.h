/* roster_internal.h - what the files behind roster.h share. */
#ifndef PACT_ENSEMBLE_ROSTER_INTERNAL_H
#define PACT_ENSEMBLE_ROSTER_INTERNAL_H

#include "replica/runtime/ensemble/roster.h"
#include "replica/runtime/leader/members_internal.h"

/* --- members_answers.c --- */

/* Forgets old answers, and introduces this replica to the members that have no link with it. Runs every tick. */
void answers_tick(struct replica *replica);
enum rule_peers answers_sum(struct replica *replica, enum rule_disk disk);
/* Returns a connected member that would lose less by --recover than this replica, or 0. */
uint32_t answers_ahead(const struct replica *replica);
/* Returns a replica that has contacted this one and may have data, or 0. */
uint32_t answers_caller(const struct replica *replica);

/* --- members_adopt_tick.c --- */

/* Ends an adoption that has taken effect. Runs every tick. */
void adopt_tick(struct replica *replica);

/* --- members_recover.c --- */

/* Writes the state to the disk as that of a new ensemble of one, and reports what may be lost. The caller must load the
 * state again. Returns ERR_OK or the store's error. */
int recover_alone(struct replica *replica);
/* Returns whether `cluster` was recovered from `former`. */
bool recover_descends(const uint8_t *cluster, const uint8_t *former);

#endif
