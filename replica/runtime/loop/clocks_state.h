/* clocks_state.h - what clocks.c keeps in struct replica. */
#ifndef PACT_CLOCKS_STATE_H
#define PACT_CLOCKS_STATE_H

#include "replica/runtime/loop/timekeeper.h"

struct clocks {
    struct timekeeper keeper;
    uint32_t epoch;                 /* the last term for which timekeeper_lead was called */
    bool is_logged;                 /* an entry of that term has carried keeper.base as it is now */
    int64_t origin_ns;              /* this host's clock minus its time since boot, at the last look */
    int64_t offset_ns;              /* the offset of the state's time base at the last check */
    bool has_served;                /* the replica has been up to date since it started */
    uint64_t sent_ms;               /* when this host's clocks were last sent to the members */
    uint64_t jumps, steps;          /* how often this host's clock, and the ensemble's date, have jumped */
    int64_t step_ns;                /* the size of the last jump of the date */
    uint64_t step_ms;               /* when that jump was seen */
    bool off[LIMIT_REPLICA_ID + 1]; /* by id: the member's clock was reported to disagree */
    char notice[512];               /* for `status`; empty: all is well */
};

#endif
