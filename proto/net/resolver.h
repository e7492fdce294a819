/* resolver.h - the addresses of host names.
 *
 * A silent name server keeps its caller for many seconds, and a loop that waited would send no heartbeats. The resolver
 * therefore answers with the addresses that it found last, and looks the name up in a thread. A name that stops
 * resolving keeps its addresses.
 *
 * Any thread may call these functions. A process that is going to fork may call only resolver_await and resolver_share,
 * because the child of a process with a running lookup could inherit a lock of the C library. */
#ifndef PACT_RESOLVER_H
#define PACT_RESOLVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

enum {
    RESOLVER_HOST_BYTES = 256, /* of a name, with its end */
    RESOLVER_AGAIN_MS = 1000,  /* A name is looked up at most once in this time. */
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

enum resolver_answer {
    RESOLVER_PENDING, /* The first lookup has not ended. */
    RESOLVER_UNKNOWN, /* No lookup has found an address so far. */
    RESOLVER_FOUND,
};

/* Gives the known addresses of a name, IPv4 first, and begins a lookup if one is due. A numeric address needs no
 * lookup. The call waits for a name's first lookup until `until_ms` of clock_ms, so it never waits with 0. */
enum resolver_answer resolver_find(const char *host, uint64_t until_ms, struct places *places);
/* Does the same for a program's start. It waits for a name's first lookup without a limit, and starts no thread. */
enum resolver_answer resolver_await(const char *host, struct places *places);
/* This one does not answer: from now on all others of the name come before it. */
void resolver_put_last(const char *host, const struct sockaddr_storage *at);
/* Makes the addresses that a child process finds outlive that child, so that the next child knows them. Afterwards only
 * one child at a time may use the resolver, and the parent may not. Returns false if there is no memory. */
bool resolver_share(void);

#endif
