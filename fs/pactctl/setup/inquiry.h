/* inquiry.h - asks replicas for their status, each at one address and without a session. */
#ifndef PACT_INQUIRY_H
#define PACT_INQUIRY_H

#include <pthread.h>

#include "fs/pactctl/tool/pactctl.h"
#include "proto/codec.h"
#include "replica/state/base/membership.h"

enum { INQUIRY_MS = 3000 }; /* the usual timeout */

struct inquiry {
    char server[MEMBER_PLACE_BYTES]; /* HOST:CLIENTPORT */
    struct message_status status;    /* all zero without an answer; borrows from the following fields */
    const struct link_keys *keys;
    uint32_t timeout_ms;
    struct buffer reply;
    struct arena *arena;
    pthread_t thread;
    bool has_thread;
};

/* Begins to ask in the background, so that several silent servers cost only one timeout. `keys` is
 * borrowed, and *inquiry must not move until inquiry_await. */
void inquiry_begin(struct inquiry *inquiry, const char *server, const struct link_keys *keys, uint32_t timeout_ms);
/* Waits for the answer. Returns false if there is none. Call it once for each inquiry, and then inquiry_free. */
bool inquiry_await(struct inquiry *inquiry);
void inquiry_free(struct inquiry *inquiry);

#endif
