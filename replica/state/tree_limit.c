#include "replica/state/tree_limit.h"

#include "proto/base/number.h"
#include "replica/state/base/wire.h"
#include "replica/state/internal.h"

enum {
    RESERVE_SHARE = 16, /* The reserve is the limit divided by this number. */
    /* A tree above the default limit may still grow by this fraction of its size, so that its files can be replaced. */
    HEADROOM_SHARE = 16,
};

struct tree_limit state_tree_limit(const struct state *state)
{
    return state->tree_limit;
}

uint64_t state_tree_bytes(const struct state *state)
{
    return state->tree_bytes;
}

uint64_t state_tree_room(const struct state *state)
{
    const uint64_t limit = state->tree_limit.bytes;
    if (state->view)
        return state->view_room;
    return limit == 0 ? TREE_ROOM_ANY : limit - number_min(limit, state->tree_bytes);
}

bool tree_has_room_for(const struct state *state, const struct node *file, uint64_t size)
{
    const uint64_t before = node_cost(file), after = node_cost_written(file, size);
    const bool ephemeral = file->more != NULL && file->more->attr.ephemeral_owner != 0;
    return after <= before || after - before <= state_tree_room(state) ||
           (ephemeral && after <= LIMIT_RESERVE_NODE_BYTES);
}

bool tree_is_nearly_full(uint64_t tree_bytes, uint64_t limit_bytes)
{
    return limit_bytes != 0 && tree_bytes * 100 >= limit_bytes * TREE_WARNING_PERCENT;
}

/* --- setting the limit --- */

int set_limits_check(const struct op_set_limits *op)
{
    if (op->mask == 0 || (op->mask & ~(uint32_t)LIMITS_ALL) != 0)
        return ERR_INVALID;
    if (((op->mask & LIMITS_TREE) == 0 && op->tree_bytes != 0) ||
        ((op->mask & LIMITS_FILE) == 0 && op->file_bytes != 0) ||
        ((op->mask & LIMITS_TREE_DEFAULT) != 0) != (op->tree_default_bytes != 0))
        return ERR_INVALID;
    if (op->tree_bytes > LIMIT_TREE_BYTES || op->tree_default_bytes > LIMIT_TREE_BYTES)
        return ERR_TOO_BIG;
    return file_limit_check(op->file_bytes);
}

/*
 * Returns the size of the existing tree plus headroom, below which a default limit must not fall. The headroom is given
 * only once, so a later default does not raise the limit again.
 */
static uint64_t existing_bytes(const struct state *state)
{
    const struct tree_limit *before = &state->tree_limit;
    const uint64_t bytes = number_min(state->tree_bytes + state->tree_bytes / HEADROOM_SHARE, LIMIT_TREE_BYTES);
    return before->set_bytes == 0 && before->bytes != 0 ? number_min(bytes, before->bytes) : bytes;
}

static struct tree_limit changed_limit(const struct state *state, const struct op_set_limits *op)
{
    struct tree_limit limit = state->tree_limit;
    if (op->mask & LIMITS_TREE)
        limit.set_bytes = op->tree_bytes;
    if (op->mask & LIMITS_TREE_DEFAULT)
        limit.default_bytes = op->tree_default_bytes;
    limit.bytes = limit.set_bytes;
    if (limit.set_bytes == 0 && limit.default_bytes != 0)
        limit.bytes = number_max(limit.default_bytes, existing_bytes(state));
    if (limit.bytes != state->tree_limit.bytes)
        limit.reserve_from = limit.bytes == 0 ? 0 : number_max(limit.bytes, state->tree_bytes);
    return limit;
}

uint64_t tree_limit_after(const struct state *state, const struct op_set_limits *op)
{
    return changed_limit(state, op).bytes;
}

int tree_limit_set(struct state *state, const struct op_set_limits *op)
{
    if (op->mask & (LIMITS_TREE | LIMITS_TREE_DEFAULT))
        state->tree_limit = changed_limit(state, op);
    if (op->mask & LIMITS_FILE)
        state->file_limit = op->file_bytes;
    return ERR_OK;
}

/* --- checking an entry --- */

/* How much of the reserve a growth may use, in halves. */
enum reserve { RESERVE_NONE, RESERVE_HALF, RESERVE_ALL };

static uint64_t cost_before(const struct journal *journal, const struct step *step)
{
    if (step->kind == STEP_ADD)
        return 0;
    struct image *image = &journal->images[step->image];
    if (image->node.more != NULL) /* The array may have moved since the image was taken. */
        image->node.more = &image->more.more;
    return node_cost(&image->node);
}

/* Returns by how much the node of a step has grown. Each changed node has exactly one step that touches or adds it. */
static int64_t step_growth(const struct journal *journal, const struct step *step)
{
    if (step->kind != STEP_TOUCH && step->kind != STEP_ADD)
        return 0;
    const uint64_t after = step->node->attr.touch & REMOVED ? 0 : node_cost(step->node);
    return (int64_t)after - (int64_t)cost_before(journal, step);
}

/* Returns whether everything that the request creates is made for a lock. */
static bool creates_for_lock(const struct request *request)
{
    const bool multi = request->kind == OP_MULTI;
    const struct request *ops = multi ? request->multi.ops : request;
    bool creates = false;
    for (size_t i = 0; i < (multi ? request->multi.count : 1); i++) {
        if (ops[i].kind == OP_CREATE && !ops[i].create.for_lock)
            return false;
        creates |= ops[i].kind == OP_CREATE;
    }
    return creates;
}

/* Returns whether a client's file has just become a directory. That happens for a new child, which is checked too. */
static bool became_directory(const struct state *state, const struct node *node)
{
    return (node->attr.touch & ADDED) != 0 && node_children(node) > 0 && node->attr.czxid != state->zxid;
}

static enum reserve reserve_for(const struct state *state, const struct node *node, bool for_lock)
{
    const struct session *owner = node->more == NULL ? NULL : session_find(state, node->more->attr.ephemeral_owner);
    if (became_directory(state, node))
        return RESERVE_ALL;
    if (node_cost(node) > LIMIT_RESERVE_NODE_BYTES)
        return RESERVE_NONE;
    if (owner != NULL)
        return owner->info.ephemerals <= LIMIT_RESERVE_EPHEMERALS ? RESERVE_ALL : RESERVE_HALF;
    if (node_is_directory(node) && node_directory(node)->attr.container)
        return RESERVE_HALF;
    return for_lock && (node->attr.touch & ADDED) != 0 && node->attr.data == NULL ? RESERVE_HALF : RESERVE_NONE;
}

/* Returns the size to which the entry may grow the tree. In a multi, the operation that may use the least of the
 * reserve decides. */
static uint64_t ceiling_of(const struct state *state, const struct request *request)
{
    const struct tree_limit *limit = &state->tree_limit;
    const struct journal *journal = &state->journal;
    const bool for_lock = creates_for_lock(request);
    uint64_t halves = RESERVE_ALL;
    for (size_t i = 0; i < journal->step_count; i++)
        if (step_growth(journal, &journal->steps[i]) > 0)
            halves = number_min(halves, reserve_for(state, journal->steps[i].node, for_lock));
    if (halves == RESERVE_NONE)
        return limit->bytes;
    const uint64_t reserve =
        number_min(number_max(limit->bytes / RESERVE_SHARE, LIMIT_RESERVE_MIN_BYTES), LIMIT_RESERVE_MAX_BYTES);
    return limit->reserve_from + reserve * halves / RESERVE_ALL;
}

/* A multi is checked as a whole, so the error is reported for its last operation that can grow the tree. */
static uint32_t blamed_op(const struct op_multi *multi)
{
    size_t index = multi->count - 1;
    while (index > 0 && (multi->ops[index].kind == OP_DELETE || multi->ops[index].kind == OP_CHECK))
        index--;
    return (uint32_t)index;
}

int tree_limit_check(const struct state *state, const struct entry *entry, uint32_t *failed)
{
    const struct journal *journal = &state->journal;
    int64_t growth = 0;
    if (state->tree_limit.bytes == 0 || entry->session == 0)
        return ERR_OK;
    for (size_t i = 0; i < journal->step_count; i++)
        growth += step_growth(journal, &journal->steps[i]);
    const uint64_t after = state->tree_bytes + (uint64_t)growth;
    if (growth <= 0 || after <= state->tree_limit.bytes || after <= ceiling_of(state, &entry->request))
        return ERR_OK;
    if (entry->request.kind == OP_MULTI)
        *failed = blamed_op(&entry->request.multi);
    return ERR_TREE_FULL;
}

/* --- snapshots --- */

size_t tree_limit_record(const struct state *state, uint8_t to[TREE_LIMIT_RECORD_BYTES])
{
    const struct tree_limit *limit = &state->tree_limit;
    struct writer out = {to};
    if (limit->bytes == 0)
        return 0;
    put_u64(&out, limit->set_bytes);
    put_u64(&out, limit->default_bytes);
    put_u64(&out, limit->bytes);
    put_u64(&out, limit->reserve_from);
    return (size_t)(out.at - to);
}

int tree_limit_read(struct bytes from, struct state *state)
{
    struct reader in = {from.at, from.len, false};
    struct tree_limit limit;
    limit.set_bytes = get_u64(&in);
    limit.default_bytes = get_u64(&in);
    limit.bytes = get_u64(&in);
    limit.reserve_from = get_u64(&in);
    const bool follows = limit.set_bytes != 0 ? limit.bytes == limit.set_bytes
                                              : limit.default_bytes != 0 && limit.bytes >= limit.default_bytes;
    if (in.bad || in.left > 0 || state->version < STATE_VERSION_LIMITS || state->tree_limit.bytes != 0 || !follows ||
        limit.default_bytes > LIMIT_TREE_BYTES || limit.bytes > limit.reserve_from ||
        limit.reserve_from > LIMIT_TREE_BYTES)
        return ERR_CORRUPT;
    state->tree_limit = limit;
    return ERR_OK;
}
