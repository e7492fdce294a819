/* client_view.h - a client that is told only of what it holds: its tree is a view (replica/state/view.h). Only
 * client*.c include it. */
#ifndef PACT_CLIENT_VIEW_H
#define PACT_CLIENT_VIEW_H

#include "fs/client/client.h"
#include "fs/client/keep.h"
#include "fs/client/missed.h"
#include "replica/state/view.h"

/* Somebody waits for something to be in the view. */
struct hold_wait {
    struct hold_wait *next;
    struct hold_ask ask; /* without a path */
    uint64_t until_ms;
    client_done done; /* NULL: it was asked for ahead */
    void *arg;
    bool joinable; /* others who need these names may wait for the same answer, under the same number */
};

struct client_view {
    struct keeps *keeps;    /* NULL: the client wants no view */
    uint64_t *known, *open; /* as in client_options; `open` is sorted */
    size_t known_count, open_count;
    uint64_t missed_since;

    /* The client thread's own. */
    struct state *loading;     /* the next view, until all is there that was asked for when the link came up; or NULL */
    uint64_t last_number;      /* the ask that is answered last of those */
    unsigned rounds;           /* of asks for it, so far */
    struct missed missed;      /* the changes that lead to it */
    bool all;                  /* it is told of the whole tree, as so much is used, or nobody knows what is */
    uint64_t installed;        /* bytes of this link's records */
    struct view_bytes pending; /* a step whose end has not come */
    struct view_step step;

    /* Under the client's mutex. */
    struct hold_wait *waits; /* in the order of their numbers */
    uint64_t asked;          /* the last number given */
    bool attached;           /* to a replica that serves views: what is asked for is sent at once */
    bool knows_content;      /* as that replica's ATTACHED said */
};

void client_view_open(struct client *client, const struct client_options *options);
void client_view_close(struct client *client); /* when the client thread has ended */
/* The link is down: what is being loaded is forgotten. In the client thread. */
void client_view_stop(struct client *client);
void client_view_take(struct client *client, struct bytes records);
/* Sends asks, with the mutex held. For a replica of an earlier release it changes their kinds to those that it knows.
 */
void client_view_send(struct client *client, struct hold_ask *asks, size_t count);
/* Completes the waits up to this number. The mutex is not held. */
void client_view_answered(struct client *client, uint64_t last_number);

/* client_load.c: asks for all that the present tree has, and more that somebody waits for; installs a step of the view
 * that is being loaded, and returns what view_install does. */
void client_view_begin(struct client *client, bool knows_content);
int client_view_load(struct client *client, struct bytes records);

bool nobody_answers(const struct client *client); /* nor will soon. With the mutex held */
/* With the mutex held: takes out those who have waited too long, or all; without it they are told so. */
struct hold_wait *client_view_late(struct client *client, bool all);
void hold_waits_tell(struct hold_wait *taken, int code);
uint64_t hold_waits_deadline(const struct hold_wait *waits); /* UINT64_MAX: none */

#endif
