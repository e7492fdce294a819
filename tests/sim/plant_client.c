/* The hooks of the bugs that are planted in the client. */
#include "tests/sim/plant.h"

#include "fs/client/session/learner_internal.h"
#include "tests/sim/wrap.h"

WRAP(learner_message);

enum learner_verdict __wrap_learner_message(struct learner *learner, uint64_t now_ms, const struct message *message,
                                            struct learner_output *output)
{
    if (PLANTED(ATTACHED_BEHIND) && message->kind == MESSAGE_ATTACHED)
        learner->applied = learner->floor = 0;
    const enum learner_verdict verdict = __real_learner_message(learner, now_ms, message, output);
    if (PLANTED(RENEWED_ON_ACK) && message->kind == MESSAGE_HEARTBEAT_ACK)
        learner->renewed_ms = learner->now_ms;
    if (PLANTED(LAG_NOT_TOLD)) {
        learner->replica_lags = false;
        learner->behind = lag_new(now_ms);
    }
    return verdict;
}
