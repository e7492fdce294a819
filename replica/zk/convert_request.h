/* convert_request.h - converts a client's write into a request for the log. The functions are pure. */
#ifndef PACT_ZK_CONVERT_REQUEST_H
#define PACT_ZK_CONVERT_REQUEST_H

#include "replica/zk/convert/convert.h"

struct conversion {
    struct request request; /* borrows from the client's request and from `blocks` */
    struct conversion_block *blocks;
    const struct state *state;
    int32_t failed; /* the index of the operation for which a multi was refused */
};

/*
 * Converts create*, delete, setData, setACL, check or multi. `body` has the operations of a multi, and `ids` are the
 * client's packed ids. Returns ZK_OK, or the error for a request that could not succeed in any state. Call
 * conversion_free in either case.
 */
enum zk_error convert_request(const struct state *state, const struct zk_request *from, struct jute_reader body,
                              struct bytes ids, struct conversion *to);
void conversion_free(struct conversion *conversion);

#endif
