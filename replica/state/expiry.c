/*
 * expiry.c - the index of the znodes that have a TTL or are containers, and the search for those that have expired.
 *
 * The keys of state.due form three ranges, so that a search visits hardly more than what it returns:
 *
 *     empty containers that had children   by id        The leader deletes them within CONTAINER_REST_NS.
 *     childless znodes with a TTL          by deadline  A search ends at the present.
 *     all others                           by id        They cannot expire before an entry changes them.
 */
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/base/hash.h"
#include "replica/state/base/plant.h"
#include "replica/state/base/time_math.h"
#include "replica/state/internal.h"

#define FIRST_TTL_KEY (4 * LIMIT_NODE_ID)

/* Keys must be unique, so the key for a deadline may be a little lower than the exact one. One unit is 2 ns. */
enum { FIRST_SPREAD_BITS = 16, LAST_SPREAD_BITS = 40, KEPT_SPREAD_BITS = 22 };

static struct node *node_of_due(const struct branch *due)
{
    return CONTAINER_OF(due, struct more, due)->node;
}

static bool is_container(const struct node *node)
{
    return node_is_directory(node) && node_directory(node)->attr.container;
}

static bool is_used_container(const struct node *node)
{
    return is_container(node) && node_directory(node)->attr.had_children;
}

static int64_t ttl_start_ns(const struct node *node)
{
    return STATE_BUG(TTL_BY_MTIME) ? node->attr.mtime_ns : node->more->attr.ttl_from_ns;
}

static uint64_t ttl_ns(const struct node *node)
{
    return node->more->attr.ttl_ms * 1000000;
}

/* --- the index --- */

static uint64_t key_of_stamp(int64_t stamp_ns)
{
    return FIRST_TTL_KEY + ((uint64_t)stamp_ns - (uint64_t)INT64_MIN) / 2;
}

/* Returns 0 if the znode does not belong in the index. The height is tested in place of the children, because a loader
 * indexes a directory before it has found its children. */
static uint64_t exact_key(const struct node *node)
{
    const bool has_ttl = node->more->attr.ttl_ms > 0, is_empty = tree_reach(node) == 0;
    if (is_empty && is_used_container(node))
        return node->id;
    if (is_empty && has_ttl)
        return key_of_stamp(ttl_start_ns(node)) + ttl_ns(node) / 2;
    return has_ttl || is_container(node) ? UINT64_MAX - node->id : 0;
}

/* Only a key for a deadline can be taken already. Each further try spreads the keys twice as wide. */
static uint64_t free_key(const struct treap *due, uint64_t exact, uint64_t id)
{
    uint64_t key = exact;
    for (uint64_t bits = FIRST_SPREAD_BITS; treap_find(due, key) != NULL; bits++)
        key = exact - hash_mix(hash_mix(id) + bits) % (UINT64_C(1) << number_min(bits, LAST_SPREAD_BITS));
    return key;
}

void expiry_forget(struct state *state, struct node *node)
{
    if (node->more == NULL || node->more->due.key == 0)
        return;
    treap_remove(&state->due, &node->more->due);
    node->more->due.key = 0;
}

void expiry_index(struct state *state, struct node *node)
{
    if (node->more == NULL)
        return;
    struct branch *due = &node->more->due;
    const uint64_t exact = exact_key(node);
    if (due->key == exact ||
        (due->key >= FIRST_TTL_KEY && due->key < exact && (exact - due->key) >> KEPT_SPREAD_BITS == 0))
        return;
    expiry_forget(state, node);
    if (exact == 0)
        return;
    due->key = free_key(&state->due, exact, node->id);
    treap_insert(&state->due, due);
}

/* Each znode is committed by itself, because a journal of a million znodes would be large. The znodes are listed
 * first, because a commit moves them in the index. */
void expiry_postpone(struct state *state, int64_t by_ns)
{
    struct node **nodes = mem_array(state->due.count + 1, sizeof(struct node *));
    size_t count = 0;
    for (struct branch *due = treap_from(&state->due, 0); due != NULL; due = treap_from(&state->due, due->key + 1))
        if (node_of_due(due)->more->attr.ttl_ms > 0)
            nodes[count++] = node_of_due(due);
    for (size_t i = 0; i < count; i++) {
        journal_touch(state, nodes[i]);
        nodes[i]->attr.change_zxid = state->zxid;
        nodes[i]->more->attr.ttl_from_ns = time_plus(nodes[i]->more->attr.ttl_from_ns, by_ns);
        journal_commit(state);
    }
    free(nodes);
}

/* --- the search --- */

static bool ttl_is_over(const struct node *node, int64_t now_ns)
{
    const int64_t from_ns = ttl_start_ns(node);
    return ttl_ns(node) > 0 && now_ns > from_ns && time_distance(now_ns, from_ns) >= ttl_ns(node);
}

/* A change that is dated after the newest entry was made before the date jumped back, unless its time was raised. */
static bool has_rested(const struct state *state, const struct node *node, int64_t now_ns)
{
    const int64_t date_ns = time_plus(now_ns, state->time_base.offset_ns), ctime_ns = node->attr.ctime_ns;
    return time_minus(date_ns, CONTAINER_REST_NS) >= ctime_ns ||
           (ctime_ns > state_date_ns(state) && !time_is_near(ctime_ns, state_date_ns(state), LIMIT_TIME_RAISE_MS));
}

static bool has_expired(const struct state *state, const struct node *node, int64_t now_ns)
{
    return (is_used_container(node) && has_rested(state, node, now_ns)) || ttl_is_over(node, now_ns);
}

bool state_next_due(const struct state *state, int64_t now_ns, uint64_t after_id, struct op_delete *del)
{
    const struct node *after = after_id == 0 ? NULL : tree_node(state, after_id);
    const uint64_t after_key = after == NULL || after->more == NULL ? 0 : after->more->due.key;
    for (const struct branch *due = treap_from(&state->due, after_key + 1);
         due != NULL && due->key <= key_of_stamp(now_ns); due = treap_from(&state->due, due->key + 1)) {
        const struct node *node = node_of_due(due);
        if (!has_expired(state, node, now_ns))
            continue;
        *del = (struct op_delete){.at = {node->id, {"", 0}},
                                  .type = DELETE_ANY,
                                  .version = NO_VERSION_CHECK,
                                  .expect_id = node->id,
                                  .expect_zxid = node_last_change(node)};
        return true;
    }
    return false;
}
