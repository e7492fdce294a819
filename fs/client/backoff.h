/* backoff.h - when a client with several servers gives up a dial, and how long it pauses before the next.
 *
 * A dead, hung or unreachable server is left quickly and causes no pause, so a failover is quick. A replica that greets
 * is alive, and gets the full time of a handshake. If it still does not answer, other clients keep it busy, and each
 * new dial adds to its load. The client then pauses for a random time that grows, and waits longer for the next
 * replica.
 *
 * It has no clock and no socket, so a simulator can run it. Times are milliseconds of the caller's clock. */
#ifndef PACT_BACKOFF_H
#define PACT_BACKOFF_H

#include "proto/net/port.h"

enum {
    BACKOFF_PATIENCE_MS = 300, /* the least time for each stage of a dial */
    BACKOFF_BUSY_MS = 2000, /* the time for a stage while the replicas are busy, if the session has twice that left */
    BACKOFF_PAUSE_MAX_MS =
        4000,                  /* The first pause is at most BACKOFF_PATIENCE_MS, and that limit doubles up to this. */
    BACKOFF_SESSION_SHARE = 4, /* A pause takes at most one part in so many of the time that the session has left. */
};

/* Initialize it with {0}. */
struct backoff {
    enum dial_stage stage; /* the furthest that the present dial has reached */
    uint64_t stage_ms;     /* when it did */
    uint64_t busy_ms;      /* BACKOFF_BUSY_MS, or what the session could afford when the dial began */
    size_t missed;         /* the dials that were given up since a link was last up */
    unsigned unanswered;   /* those that were given up after a greeting, and backoff_note_stall */
};

struct backoff_look {
    enum dial_stage stage;
    bool was_refused; /* as dial_was_refused */
    size_t servers;
    uint64_t trip_ms; /* the round trip of the last link; UINT64_MAX: none is known */
};

/* `session_ms` is the time that the session has left, or UINT64_MAX if there is none. */
void backoff_begin_dial(struct backoff *backoff, uint64_t session_ms, uint64_t now_ms);
/* Call it whenever a dial without a link has run. Returns whether to give up that dial. */
bool backoff_is_overdue(struct backoff *backoff, const struct backoff_look *look, uint64_t now_ms);
/* Returns the pause before the next dial. `random` is uniform. */
uint64_t backoff_give_up(struct backoff *backoff, uint64_t session_ms, uint32_t random);
/* The link has ended in silence, and no other server has answered meanwhile. All clients may be about to dial. */
void backoff_note_stall(struct backoff *backoff);
void backoff_link_up(struct backoff *backoff);

#endif
