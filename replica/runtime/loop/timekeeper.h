/* timekeeper.h - the two times of an ensemble, as one replica works them out. It is pure: the caller reads the clocks.
 *
 * The stamp of an entry counts elapsed time. It never jumps, and TTLs, history and retention go by it. The date of an
 * entry is its stamp plus the offset of the time base (proto/request.h), and files are dated with it. The date follows
 * the leader's clock, unless most members' clocks disagree with that clock. When the date jumps, the leader changes
 * the offset. So the offset is 0 in an ensemble whose clocks have always been right. */
#ifndef PACT_TIMEKEEPER_H
#define PACT_TIMEKEEPER_H

#include "proto/peer.h"

/* This host's clocks at one moment. */
struct clock_reading {
    int64_t wall_ns;  /* since 1970; it may be wrong, and may jump */
    uint64_t boot_ns; /* since the host booted */
};

/* What is known of another member's clock. */
struct member_clock {
    uint32_t id;       /* 0: the slot is free */
    bool confirmed;    /* a short round trip has bounded the error of origin_ns */
    int64_t origin_ns; /* the member's clock minus this host's boot_ns */
    uint64_t sent_ns;  /* the member's boot_ns in its last message */
    uint64_t heard_ns; /* this host's boot_ns when that message arrived */
};

struct timekeeper {
    /* base.boot names this host's boot. base.boot_stamp_ns is valid if `runs` is set, base.offset_ns on a leader. */
    struct time_base base;
    bool runs;
    struct member_clock members[LIMIT_ENSEMBLE];
};

/* Fills in the message that tells member `id` of this replica's clocks. */
void timekeeper_message(const struct timekeeper *keeper, struct clock_reading now, uint32_t id, struct peer_clock *to);
/* Takes such a message in. A leader's stamps replace this replica's own count; another member's only fill a gap. */
void timekeeper_hear(struct timekeeper *keeper, struct clock_reading now, uint32_t id, bool from_leader,
                     const struct peer_clock *message);
/* Returns the clock of the member in this slot, or false if nothing was heard from that member lately. */
bool timekeeper_member(const struct timekeeper *keeper, struct clock_reading now, size_t slot, int64_t *wall_ns);

/* Returns the ensemble's date by the members' clocks. `offset_ns` is that of the time base in force. */
int64_t timekeeper_date(const struct timekeeper *keeper, struct clock_reading now, int64_t offset_ns);

/* Begins a term as the leader. `logged` is the state's time base, and no stamp may be below `least_ns`. */
void timekeeper_lead(struct timekeeper *keeper, struct clock_reading now, const struct time_base *logged,
                     int64_t least_ns);
/* Returns the leader's stamp for this moment, and changes base.offset_ns if the date has jumped. The result may be up
 * to twice CLOCK_STEP_MS below an earlier one: zab_time smooths that out. */
int64_t timekeeper_stamp(struct timekeeper *keeper, struct clock_reading now);

#endif
