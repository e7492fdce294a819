/* learner_sim_internal.h - what the parts of the simulation share. Only learner_sim*.c include it. */
#ifndef PACT_TEST_LEARNER_SIM_INTERNAL_H
#define PACT_TEST_LEARNER_SIM_INTERNAL_H

#include "tests/support/learner_sim.h"

/* What a view learns of one entry. */
struct sim_step {
    struct entry entry; /* without its request */
    struct result result;
};

struct sim_message {
    struct sim_message *next;
    struct message message;
    uint8_t bytes[]; /* what the message borrows */
};

/* learner_sim.c: the link */
void sim_put(struct sim_queue *queue, const struct message *message, const void *bytes, size_t len); /* copies */
void sim_hang_up(struct sim *sim); /* what is on the link is lost */

/* learner_sim_replica.c */
void sim_replica_receive(struct sim *sim, const struct message *message);
void sim_pump(struct sim *sim); /* sends the steps of what is committed */
void sim_check_trust(const struct sim *sim);
void sim_expire_session(struct sim *sim);
void sim_free_request(struct entry *entry);

/* learner_sim_mount.c */
void sim_mount_receive(struct sim *sim, const struct message *message);
void sim_carry_out(struct sim *sim); /* what the learner asked for */

#endif
