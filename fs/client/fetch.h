/* fetch.h - the tree as it is at one zxid, and no more: for who copies it. No session is made, and no entry after it is
 * followed, so that the replica is done with it as soon as it is here. */
#ifndef PACT_FETCH_H
#define PACT_FETCH_H

#include "proto/query.h"
#include "replica/net/link.h"
#include "replica/state/state.h"

struct fetch_options {
    const char *servers; /* as client_options */
    struct link_keys keys;
    struct moment moment;
    /* NULL: only a replica with a leader will do. Else one without a leader gives its own tree, and this says whether
     * that has happened. */
    bool *stale;
    uint32_t patience_ms; /* without any progress */
    void *arg;
    void (*progress)(void *arg, uint64_t nodes, uint64_t of); /* znodes so far and in all; may be NULL */
};

/* Everything that was committed anywhere before this call is in the tree of now. ERR_OK, and the state is the caller's;
 * else a code as client_wait_ready has them, or of servers_parse. For that, and where a replica does not know the past,
 * there is a text, too, as for a stale tree that is refused; else it is "". NO_NODE: the log does not go back so far;
 * NOT_SUPPORTED: the replica is too old.
 */
int client_fetch(const struct fetch_options *options, struct state **state, char *text, size_t text_len);

#endif
