/* queries.h - the queries that this client has not had answered yet. Queries need no session, so they are kept outside
 * the learner. On a new link each query starts again from the beginning. Only client*.c include it. */
#ifndef PACT_CLIENT_QUERIES_H
#define PACT_CLIENT_QUERIES_H

#include "fs/client/client.h"
#include "proto/codec.h"

struct pending_query {
    struct pending_query *next;
    bool sent;         /* It was sent on the current link. */
    uint64_t until_ms; /* The query fails if no part of the answer arrives by then. */
    struct client_answer answer;
    struct buffer records; /* The records received so far. */
    client_answered answered;
    void *arg;
    struct message_query asked; /* at.path borrows from `path` */
    char path[];
};

/* The client owns this structure, and its mutex protects it. */
struct queries {
    struct pending_query *list; /* The unanswered queries, oldest first. */
    struct pending_query *done; /* Finished queries whose callbacks have not run yet. */
    uint64_t last_id;
    bool known;       /* The replica has reported which kinds of query it answers. */
    uint32_t kinds;   /* The highest of those kinds. */
    uint32_t wait_ms; /* The timeout for the next part of an answer. */
};

void queries_add(struct queries *queries, const struct query *query, uint64_t now_ms, client_answered answered,
                 void *arg);
/* Returns the next query to send, and marks it as sent. Returns NULL if there is none or too many are in flight. */
const struct message_query *queries_next(struct queries *queries);
void queries_link(struct queries *queries); /* Call it when a new link is up. */
void queries_known(struct queries *queries, uint32_t kinds);
/* Adds a part of an answer. Returns ERR_NO_QUORUM if the caller should try another replica, and otherwise ERR_OK. */
int queries_hear(struct queries *queries, const struct message_answer *part, uint64_t now_ms);
/* Fails the queries that have timed out, with `code`. A now_ms of UINT64_MAX fails all of them. */
void queries_expire(struct queries *queries, uint64_t now_ms, int code);
uint64_t queries_deadline(const struct queries *queries);    /* Returns UINT64_MAX if nothing is pending. */
struct pending_query *queries_done(struct queries *queries); /* Removes and returns the finished queries. */
void queries_tell(struct pending_query *done); /* Runs their callbacks and frees them. The mutex is not held. */

#endif
