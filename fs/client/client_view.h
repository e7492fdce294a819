/* client_view.h - a client that is told only of what it holds: its tree is a view (replica/state/view.h). Only
 * client*.c include it. */
#ifndef PACT_CLIENT_VIEW_H
#define PACT_CLIENT_VIEW_H

#include "fs/client/client.h"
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
    char *root;      /* the path that is held from the beginning; NULL: the client wants no view */
    uint64_t *known; /* what the first view is to have as well */
    size_t known_count;
    char **keep; /* the paths below which everything is held; ends with NULL */

    /* The client thread's own. */
    struct state *loading; /* the next view, until all is there that was asked for when the link came up; or NULL */
    uint64_t *kept;        /* the directories below which the view is told everything */
    size_t kept_count;
    bool all;                  /* of the whole tree, as there is so much that is used, or nobody knows what is */
    uint64_t last_number;      /* the ask that is answered last of those */
    struct view_bytes pending; /* a step whose end has not come */
    struct view_step step;

    /* Under the client's mutex. */
    struct hold_wait *waits; /* in the order of their numbers */
    uint64_t asked;          /* the last number given */
    bool attached;           /* to a replica that serves views: what is asked for is sent at once */
};

void client_view_open(struct client *client, const struct client_options *options);
void client_view_close(struct client *client); /* when the client thread has ended */
/* The link is down: what is being loaded is forgotten. In the client thread. */
void client_view_stop(struct client *client);
/* Asks for all that the present tree has, and more that somebody waits for. */
void client_view_begin(struct client *client);
void client_view_take(struct client *client, struct bytes records);
bool nobody_answers(const struct client *client); /* nor will soon. With the mutex held */
/* With the mutex held: takes out those who have waited too long, or all; without it they are told so. */
struct hold_wait *client_view_late(struct client *client, bool all);
void hold_waits_tell(struct hold_wait *taken, int code);
uint64_t hold_waits_deadline(const struct hold_wait *waits); /* UINT64_MAX: none */

#endif
