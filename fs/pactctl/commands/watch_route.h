/* watch_route.h - finds the znode that a path means now, through symlinks, and tells when that may have changed. */
#ifndef PACT_WATCH_ROUTE_H
#define PACT_WATCH_ROUTE_H

#include <pthread.h>

#include "fs/pactctl/tool/pactctl.h"

struct watch_route {
    /* The caller sets these, and zeroes the rest. The route has a connection of its own. */
    struct tool tool;
    const char *path;
    void (*changed)(void *arg); /* The client thread calls it. */
    void *arg;

    /* The result of watch_route_find. */
    char *target; /* A path without symlinks. */
    uint64_t id;  /* 0 if the path leads nowhere. */
    uint64_t zxid;

    pthread_mutex_t mutex; /* Protects the fields below, which the client thread reads. */
    uint64_t *ids;         /* The znodes on the way. */
    size_t count, room;
    uint64_t awaited; /* The directory that lacks the next name, or 0. */
};

int watch_route_open(struct watch_route *route); /* Returns an exit code. watch_route_close must follow in any case. */
/* Returns ERR_OK, or an error that is not about the path. An error leaves `id` and `zxid` unchanged. */
int watch_route_find(struct watch_route *route);
void watch_route_close(struct watch_route *route);

#endif
