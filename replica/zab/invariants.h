/* invariants.h - asserts the invariants that zab.c lists, as far as one replica can see them. No message may break
 * these assertions, whatever a peer says. The simulator checks what holds between replicas. */
#ifndef PACT_ZAB_INVARIANTS_H
#define PACT_ZAB_INVARIANTS_H

#include "replica/zab/zab.h"

/* These fields of struct zab are compared across a step. */
struct zab_before {
    struct zab_epochs epochs;
    enum zab_phase phase;
    uint64_t last, durable, committed, now_zxid;
    uint64_t now_ms, run_ms;
};

struct zab_before zab_before_step(const struct zab *zab);
/* Takes constant time. With PACT_CHECKS, it also looks at each peer and at the history. */
void zab_check_step(const struct zab *zab, const struct zab_before *before, enum zab_event_kind event);

#endif
