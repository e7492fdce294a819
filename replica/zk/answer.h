/* answer.h - fills in the fields of replies to reads and writes. The functions are pure. */
#ifndef PACT_ZK_ANSWER_H
#define PACT_ZK_ANSWER_H

#include "replica/zk/convert/convert.h"
#include "replica/zk/convert/output.h"
#include "replica/zk/watch/visibility.h"

/* The context of a read: the state to read, and the client that reads it. */
struct asking {
    const struct state *state;
    struct viewer viewer;
    const char *config;   /* the text of /zookeeper/config */
    uint64_t config_zxid; /* the entry that last changed that text */
};

/*
 * Answers a read of one znode. The reply borrows from `asking` and from `scratch`, which is overwritten. Returns ZK_OK
 * or the error for the client.
 */
typedef enum zk_error answer_read(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                                  struct zk_reply *reply);
answer_read answer_stat, answer_data, answer_acl, answer_children, answer_descendants;

/* Answers getEphemerals with the paths of the session's ephemeral znodes that begin with the request's path. */
void answer_ephemerals(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                       struct zk_reply *reply);
/* Answers whoAmI with the session's ids, without their password digests. */
void answer_identity(const struct asking *asking, struct output *scratch, struct zk_reply *reply);

/*
 * Estimates the bytes of the reply to a read, without building the reply. Names count as short ones, and counting may
 * stop above LIMIT_PORT_SMALL_BYTES. `body` has the operations of a multiRead.
 */
uint64_t answer_estimate(const struct state *state, uint64_t session, const struct zk_request *request,
                         struct jute_reader body);

/* Appends a text to `list`, which must be the only content of `scratch`. */
void answer_add_text(struct output *scratch, struct jute_list *list, struct jute_bytes text);

/* Fills in the reply to a write that has succeeded. */
void answer_change(const struct zk_request *request, const struct op_outcome *outcome, struct output *scratch,
                   struct zk_reply *reply);

#endif
