/* learner_requests.h - the requests of one session in their order: those with a number, then those without.
 *
 * Pure list keeping; learner.c decides. A request completes when its entry is taken, or before: then its number is
 * *abandoned*, and stays until its entry comes, as a number must not be left out. */
#ifndef PACT_LEARNER_REQUESTS_H
#define PACT_LEARNER_REQUESTS_H

#include "fs/client/session/learner_types.h"
#include "proto/base/pace.h"

struct pending {
    struct pending *next, *previous;
    uint64_t ticket;
    uint64_t number; /* 0: never sent */
    uint64_t deadline_ms;
    uint64_t sent_ms;     /* when it got its number */
    size_t flight_parts;  /* the parts that were unanswered then, this request included */
    bool abandoned;       /* completed already; `request` is empty */
    bool late;            /* and completes again when the outcome is known */
    bool part;            /* It is a part of a draft, and has the ticket of the request that follows the parts. */
    bool has_parts;       /* It is that request. */
    bool overtakes;       /* as in client_terms */
    bool is_patient;      /* as in client_terms */
    uint64_t tag;         /* as in client_terms */
    struct author author; /* Its pid is 0 for a request that was inherited. */
    client_done done;     /* NULL: nobody waits; it was inherited */
    void *arg;
    struct bytes request; /* owned */
    struct data *body;    /* as in client_terms; counted, and kept even if the request is abandoned */
};

struct requests {
    struct pending *first, *last;
    struct pending *unsent; /* the first without a number */
    size_t sent_count, unsent_count;
    size_t sent_bytes, unsent_bytes;
    size_t sent_parts, unsent_parts;
    size_t unsent_overtaking; /* those with `overtakes` */
    struct pace pace;     /* of the parts: their round trip includes the commit, so the link's window does not fit */
    bool drafting;        /* The session may have a draft: only overtaking requests have followed the last part. */
    uint64_t last_number; /* given */
    uint64_t last_ticket;
};

void requests_init(struct requests *requests);
/* Returns whether the queue can take all of these. */
bool requests_have_room(const struct requests *requests, const struct bytes *list, size_t count);
/* Appends copies without numbers, and returns the last. Those before the last are its parts. */
struct pending *requests_add(struct requests *requests, const struct bytes *list, size_t count, uint64_t deadline_ms);
/* Lets a request without a number and without parts go ahead of a part that has to wait. */
void requests_let_overtake(struct requests *requests, struct pending *pending);
/* Appends a copy with the next number, which it has had before; to what has numbers alone. */
void requests_restore(struct requests *requests, struct bytes request, uint64_t tag, const struct author *author);
/* Gives the next number to the first one without a number, or to one that overtakes it. Returns NULL if there is none
 * or too many are in flight. */
struct pending *requests_send_next(struct requests *requests, uint64_t now_ms);
/* The lowest number whose result is still wanted, at most `number`. */
uint64_t requests_awaited(const struct requests *requests, uint64_t number);
/* The caller has gone: only the number is left. */
void requests_abandon(struct requests *requests, struct pending *pending);
void requests_remove(struct requests *requests, struct pending *pending); /* and frees it */
/* Returns the request with this ticket, and not one of its parts. Returns NULL if the request has a number. */
struct pending *requests_find_unsent(const struct requests *requests, uint64_t ticket);
/* The first that has not completed; NULL: none. */
struct pending *requests_first_waiting(const struct requests *requests);
/* Numbers begin again at 1. No request with a number is left (asserted). */
void requests_new_session(struct requests *requests);
void requests_free(struct requests *requests);

#endif
