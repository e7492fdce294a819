/* request_id.h - which of the kernel's calls a thread is handling.
 *
 * The kernel keeps each call until it is answered, and numbers it: `unique`, with the highest bit set when it sends it
 * again after a worker was killed (resend.h). The number tags the request that the call makes. If the previous worker
 * had already sent that request, its result is taken from the handover, so that it is not sent twice. */
#ifndef PACT_REQUEST_ID_H
#define PACT_REQUEST_ID_H

#include "fs/mount/base/handover.h"
#include "fs/mount/base/mount.h"

#define REQUEST_RESENT   (1ull << 63)
/* The kernel's numbers are even. This bit marks the tag of a request whose changes the kernel cannot tell from the
 * call. The bit alone marks a request that comes from no call. */
#define REQUEST_INDIRECT 1ull

/* The requests that a previous worker had sent, with their results, and that worker's ghost threads. */
struct resumed {
    size_t requests, ghosts;
    struct {
        uint64_t unique;
        struct result result;
    } request[HANDOVER_REQUESTS];
    struct {
        pid_t tid, process;
    } ghost[HANDOVER_GHOSTS];
};

/* Returns the number of the call that this thread handles, or 0 outside of a handler. */
uint64_t request_unique(void);
/* Sets that number, so that another thread can answer the call in its name. */
void request_set_unique(uint64_t unique);
/* Returns whether a previous worker had made a request for this resent call. If so, *result is its outcome. */
bool request_resumed(const struct mount *mount, uint64_t unique, struct result *result);
/* Returns whether the kernel knows of these changes, because they are those of its own call. Call it in the client
 * thread. */
bool request_has_made(const struct mount *mount, const struct changes *changes);

#endif
