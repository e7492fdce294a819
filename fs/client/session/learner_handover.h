/* learner_handover.h - the state that a learner leaves to its successor if its process is killed: the session and the
 * requests in flight. The state is in memory that outlives the process. The process can die between any two writes, so
 * the state must be valid after each write.
 *
 * The next learner continues the same session. It sends each unanswered request again under its original number
 * (learner.c, invariant 2), and so learns the result. It accepts only the same cluster, and no tree older than one that
 * was shown before. Each request carries a tag, by which the caller can look up the outcome. */
#ifndef PACT_LEARNER_HANDOVER_H
#define PACT_LEARNER_HANDOVER_H

#include <stdatomic.h>

#include "fs/client/session/learner_types.h"

enum {
    /* Answered requests need slots too, because their callers may not have the result yet. */
    HANDOVER_REQUESTS = 2 * LIMIT_IN_FLIGHT,
    /* The ring holds the requests in flight and the unused gap at its end, with room to spare. */
    HANDOVER_BYTES = 2 * LIMIT_IN_FLIGHT_BYTES,
};

struct handover_request {
    uint64_t session, number, tag;
    struct author author;
    size_t at, len; /* The request's place in `bytes`. `len` is 0 if it was abandoned. */
    bool drafting;  /* as in struct requests, after this request */
    _Atomic bool done;
    struct result result;
};

/* The newest entry that the tree has shown. A replica that lacks it, or has another entry at that zxid, is rejected. */
struct handover_shown {
    uint64_t zxid;
    int64_t stamp_ns;
};

/* All zeros means that there was no earlier learner. */
struct client_handover {
    _Atomic uint64_t session; /* 0 if there is no session. */
    uint8_t nonce[SESSION_NONCE_BYTES], secret[SESSION_SECRET_BYTES];
    uint8_t cluster[CLUSTER_ID_BYTES]; /* This field and `shown` remain valid after the session ends. */
    struct handover_shown shown[2]; /* The two slots are written alternately. The newest is shown[shown_count % 2]. */
    _Atomic uint64_t shown_count;
    uint32_t timeout_ms;
    _Atomic uint64_t renewed_ms;  /* A copy of learner.renewed_ms, on CLOCK_BOOTTIME. */
    _Atomic uint64_t last_number; /* The number of the newest request. */
    _Atomic uint64_t answered;    /* All requests up to this number are answered. */
    size_t next_byte;
    struct handover_request requests[HANDOVER_REQUESTS]; /* The index is number % HANDOVER_REQUESTS. */
    uint8_t bytes[HANDOVER_BYTES];
    _Atomic uint64_t members_zxid; /* The zxid of the member list in `servers`, or 0 if the members have not changed. */
    struct servers servers;
    _Atomic bool knows_members; /* `members` is valid. */
    struct servers members;     /* All members, for a client with client_options.asks_members. */
};

/* Looks up the result of the last request with this tag. Returns false if no such request was sent. The result is
 * OUTCOME_UNKNOWN if the session ended before the answer. Call it once the client is ready, before any new request. */
bool handover_find(const struct client_handover *handover, uint64_t tag, struct result *result);

#endif
