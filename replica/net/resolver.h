/* resolver.h - where the host of a name is, for loops that connect anew.
 *
 * A name server that does not answer keeps its caller for many seconds; a loop that waited for it would send no
 * heartbeats. So the caller waits only the first time that this process asks for a name: when a program starts. From
 * then on what was found last is the answer, at once, and a thread of its own asks again: the next caller hears of it.
 * From any thread. A process that forks keeps what it knows; it should not fork while it connects. */
#ifndef PACT_RESOLVER_H
#define PACT_RESOLVER_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

enum {
    RESOLVER_HOST_BYTES = 256, /* of a name, with its end */
    RESOLVER_AGAIN_S = 1,      /* an answer is good for so long */
    RESOLVER_PLACES = 8,       /* of one name; what it has beyond is left out */
};

struct place {
    struct sockaddr_storage at; /* port 0 */
    socklen_t len;
};

struct places {
    struct place list[RESOLVER_PLACES]; /* in the order in which to try them, each once */
    size_t count;
};

/* A name, IPv4 first, or a numeric address, for which nobody is asked. False: it has no address, as far as is known. */
bool resolver_find(const char *host, struct places *places);
/* Begins to look a name up in the background, so that resolver_find never waits for that name. */
void resolver_expect(const char *host);
/* This one does not answer: from now on all others of the name come before it. */
void resolver_put_last(const char *host, const struct sockaddr_storage *at);

#endif
