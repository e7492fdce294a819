#include "replica/runtime/loop/removed.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/access/access.h"
#include "replica/state/principal.h"

enum { REMOVED_MAX = 64 * 1024 }; /* Slot id % REMOVED_MAX keeps its latest removal. */

struct removed {
    uint64_t id, parent;
};

/* Returns whether any principals exist; only then are removals recorded. */
static bool removed_counts(const struct replica *replica)
{
    struct principal_info info;
    size_t index = 0;
    return state_next_principal(replica->state, &index, &info);
}

void removed_note(struct replica *replica, const struct changes *changes)
{
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        if (change->kind != CHANGE_DELETE || change->linked || !removed_counts(replica))
            continue;
        if (!replica->mounts.removed)
            replica->mounts.removed = mem_array(REMOVED_MAX, sizeof *replica->mounts.removed);
        replica->mounts.removed[change->id % REMOVED_MAX] = (struct removed){change->id, change->parent};
    }
}

void removed_free(struct replica *replica)
{
    free(replica->mounts.removed);
}

/* Returns the removed znode's directory, or its nearest ancestor that still exists. Returns NULL if that is not
 * known. */
static const struct node *find_former_place(const struct replica *replica, uint64_t id)
{
    const struct node *node = NULL;
    for (size_t i = 0; i < LIMIT_DEPTH && !node && replica->mounts.removed; i++) {
        const struct removed *removed = &replica->mounts.removed[id % REMOVED_MAX];
        if (removed->id != id)
            return NULL;
        id = removed->parent;
        node = state_node(replica->state, id);
    }
    return node;
}

static bool may_lock(const struct replica *replica, uint64_t principal, const struct op_lock *op)
{
    const struct node *node = state_node(replica->state, op->id);
    if (principal_grant(replica->state, principal, state_node(replica->state, ROOT_ID), op->exclusive))
        return true;
    node = node ? node : find_former_place(replica, op->id);
    return node && principal_grant(replica->state, principal, node, op->exclusive);
}

struct bytes removed_authorize(const struct replica *replica, const struct attachment *attachment, struct bytes encoded,
                               struct buffer *instead)
{
    struct request request;
    arena_reset(replica->request_arena);
    if (!attachment->judged || decode_request(encoded, replica->request_arena, &request) != ERR_OK ||
        request.kind != OP_LOCK || may_lock(replica, attachment->principal, &request.lock))
        return encoded;
    /* This request is certain to be refused, because the key may not write to the root. In case a grant changes that
     * meanwhile, the write also expects an impossible version. */
    request = (struct request){.kind = OP_WRITE, .write = {.at = {.id = ROOT_ID}, .version = INT64_MAX}};
    int code = encode_request(&request, instead);
    assert(code == ERR_OK);
    return (struct bytes){instead->at, instead->len};
}
