/*
 * quota.h - quotas as ZooKeeper clients see and set them, as znodes below /zookeeper/quota. The functions are pure.
 *
 * /zookeeper/quota/PATH/zookeeper_limits has the limits of PATH, and zookeeper_stats has its usage. The hard limits are
 * the same quota that mounts use (op_set_quota). The soft limits only cause warnings, and are stored in a real znode at
 * the path of zookeeper_limits. The rest is synthetic, but clients see no difference.
 */
#ifndef PACT_ZK_QUOTA_H
#define PACT_ZK_QUOTA_H

#include "replica/zk/answer.h"

/* These two return whether a path is below /zookeeper/quota, and whether quota_read answers a read request. */
bool quota_has(struct jute_bytes path);
bool quota_answers(const struct zk_request *request);
/* Works like answer_read. */
enum zk_error quota_read(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                         struct zk_reply *reply);

/*
 * The operations that a write below /zookeeper/quota expands to. They are applied atomically, and the reply reports the
 * outcome of the last one. They borrow from this struct and from the client's request.
 */
struct quota_change {
    struct request *ops; /* The caller provides room for quota_ops_max operations. */
    size_t count;
    struct edit edits[2];
    char child[LIMIT_PATH_BYTES + LIMIT_NAME_BYTES];
};
size_t quota_ops_max(struct jute_bytes path);
/*
 * Expands a write of this kind. `state` only determines which operations are needed. Whether they succeed is decided
 * when the entry is applied.
 */
enum zk_error quota_change(const struct state *state, const struct zk_request *from, enum op_kind kind,
                           struct quota_change *to);

enum { QUOTA_TEXT_BYTES = 256 };
/* Returns whether a creation or write in `changes` exceeds a soft limit. If so, `text` has the warning. */
bool quota_exceeded(const struct state *state, const struct changes *changes, char text[QUOTA_TEXT_BYTES]);

#endif
