/* round_trip.h - the measured round trip to one peer, and how long that peer may therefore be silent. */
#ifndef PACT_ZAB_ROUND_TRIP_H
#define PACT_ZAB_ROUND_TRIP_H

#include "replica/zab/zab.h"

enum round_trip_state {
    ROUND_TRIP_UNKNOWN = 0, /* The peer has sent no time. */
    ROUND_TRIP_AWAITED,     /* The peer sends times, but has not echoed one yet. */
    ROUND_TRIP_MEASURED,
};

struct round_trip { /* Zero-initialise. */
    enum round_trip_state state;
    uint64_t echo_ms;    /* the peer's last time that is still to be echoed; 0: none */
    uint64_t arrived_ms; /* when that time arrived */
    uint64_t mean_us, deviation_us;
    uint64_t window_ms;                 /* when the present window began */
    uint64_t least_us, least_before_us; /* the shortest samples of the present window and of the window before */
};

/* Fills in the times of a message that is about to be sent. */
void round_trip_send(struct round_trip *trip, uint64_t now_ms, struct zab_message *message);
void round_trip_receive(struct round_trip *trip, uint64_t now_ms, const struct zab_message *message);
/* Forgets the peer's clock, because the peer may have restarted. The measurements stay. */
void round_trip_new_link(struct round_trip *trip);
/* Returns the shortest recent round trip, or 0 if none is known. */
uint64_t round_trip_least_ms(const struct round_trip *trip);
/* Returns how long delay and loss alone may keep the peer silent: at most LINK_SILENCE_MS, and 0 if nothing is known.
 */
uint64_t round_trip_timeout_ms(const struct round_trip *trip);

#endif
