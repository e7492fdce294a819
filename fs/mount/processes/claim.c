#include "fs/mount/processes/claim.h"

#include "replica/state/base/hash.h"

uint64_t claim_of_name(struct where at, enum claim_kind kind)
{
    return (hash_bytes(at.path.at, at.path.len, at.id) | 1) << 2 | kind;
}

uint64_t claim_of_node(struct where at, const struct lifetime *lifetime)
{
    at.path.len = lifetime->sequential ? 0 : at.path.len;
    return claim_of_name(at, CLAIM_NODE);
}

static enum claim_kind kind_of_space(enum lock_space space)
{
    return space == LOCK_FLOCK ? CLAIM_FLOCK : CLAIM_POSIX;
}

uint64_t claim_of_lock(struct mount *mount, uint64_t id, enum lock_space space)
{
    struct node_stat stat;
    uint64_t claim = 0;
    const struct node *node = state_node(client_lock(mount->client), id);
    if (node) {
        node_stat(node, &stat);
        claim = claim_of_name((struct where){stat.parent, node_name(node)}, kind_of_space(space));
    }
    client_unlock(mount->client);
    return claim;
}

uint64_t claim_in_space(uint64_t claim, enum lock_space space)
{
    return claim ? claim >> 2 << 2 | kind_of_space(space) : 0;
}
