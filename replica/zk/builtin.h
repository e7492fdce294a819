/*
 * builtin.h - the synthetic znodes below /zookeeper, which are in neither the tree nor the log. The functions are pure.
 *
 * /zookeeper/config lists the replicas. quota.h handles the znodes below /zookeeper/quota. If a mount creates the name
 * "zookeeper" in the root, clients do not see that znode.
 */
#ifndef PACT_ZK_BUILTIN_H
#define PACT_ZK_BUILTIN_H

#include "proto/jute/jute.h"
#include "proto/request.h"
#include "replica/zk/answer.h"

#define BUILTIN_NAME "zookeeper" /* in the root */
enum { BUILTIN_ZNODES = 3 };     /* /zookeeper, /zookeeper/config and /zookeeper/quota */

/* Whether a path is /zookeeper or below it. */
bool builtin_has(struct jute_bytes path);
/* Works like answer_read. */
enum zk_error builtin_read(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                           struct zk_reply *reply);
/* Returns the error for a write to /zookeeper or below it. */
enum zk_error builtin_refusal(struct jute_bytes path, enum op_kind kind);

#endif
