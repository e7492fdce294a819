/* convert_request.h - converts a client's write into a request for the log. The functions are pure. */
#ifndef PACT_ZK_CONVERT_REQUEST_H
#define PACT_ZK_CONVERT_REQUEST_H

#include "replica/zk/convert/convert.h"

/* The caller sets the first three fields and zeroes the others, and calls conversion_free at the end. */
struct conversion {
    const struct state *state;
    struct bytes ids;        /* of the client */
    struct jute_reader body; /* the operations of a multi */
    struct request request;  /* borrows from the client's request and from `blocks` */
    int32_t failed;          /* 1 + the index of the operation for which a multi was refused, or else 0 */
    struct conversion_block *blocks;
    size_t bytes; /* of `blocks` */
    /* The last ACL list and its packed form are kept, because the operations of a multi mostly have the same list. */
    struct jute_list last_list;
    struct bytes last_acl;
};

/* The handler of a write. It sets to->kind even if it fails. */
typedef enum zk_error convert_handler(struct conversion *conversion, const struct zk_request *from, struct request *to);
convert_handler convert_create, convert_delete, convert_set_data, convert_set_acl, convert_check;

/*
 * Converts a write, or one operation of a multi, with its handler. Returns ZK_OK, or the error for a request that could
 * not succeed in any state.
 */
enum zk_error convert_operation(struct conversion *conversion, convert_handler *handler, const struct zk_request *from,
                                struct request *to);
/* Returns zeroed memory that lasts until conversion_free. */
void *conversion_take(struct conversion *conversion, size_t count, size_t size);
void conversion_free(struct conversion *conversion);

#endif
