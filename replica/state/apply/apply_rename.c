#include <string.h>

#include "replica/state/apply/apply_internal.h"
#include "replica/state/apply/inherit.h"

/* One end of a move: the weight that leaves one directory for another. */
struct load {
    int64_t bytes, nodes;
};

static struct load load_of(const struct node *node)
{
    struct load load = {0, 0};
    if (node != NULL)
        tree_weight(node, &load.bytes, &load.nodes);
    return load;
}

/* Whether `into` can take `gain` in place of `loss`, which comes from a directory below `common`. */
static int fits(struct state *state, const struct node *into, const struct node *common, const struct node *gain,
                const struct node *loss)
{
    ancestry_before_change(state, gain);
    if (loss != NULL)
        ancestry_before_change(state, loss);
    struct load more = load_of(gain), less = load_of(loss);
    if (into->more->attr.ephemeral_owner != 0)
        return ERR_EPHEMERAL_PARENT;
    if (ancestry_depth(state, into) + 1 + tree_reach(gain) > LIMIT_DEPTH)
        return ERR_NAME_TOO_LONG;
    return quota_check(state, into, common, more.bytes - less.bytes, more.nodes - less.nodes);
}

/* Completes a CHANGE_RENAME once the znode is where it goes. */
static void note_move(struct change *change, const struct node *node, bool exchange)
{
    if (change == NULL)
        return;
    change->to_parent = node->parent->id;
    change->to_name = changes_name(node_name(node));
    change->exchange = exchange;
}

/* Takes a znode from where it is, with its weight. */
static void take_out(struct apply *apply, struct node *node)
{
    apply_changed(apply, node);
    apply_take_out(apply, node);
}

static uint32_t version_of(const struct node *node)
{
    return node_target(node)->attr.version;
}

/* The version at a path only grows, even if another znode takes the path. So a reader sees that the data has changed,
 * and a write that expects the version of the replaced file fails. The znode must have been touched. */
static void succeed(struct apply *apply, struct node *node, uint32_t version)
{
    struct node *target = node_target(node);
    if (apply->state->version >= STATE_VERSION_SUCCESSORS && target->attr.version <= version)
        target->attr.version = version + 1;
}

static void move(struct apply *apply, struct node *node, const struct place *place)
{
    struct node *from = node->parent;
    struct change *change = changes_add(apply->changes, CHANGE_RENAME, node);
    take_out(apply, node);
    if (from != place->parent)
        apply_children_changed(apply, from);
    apply_take_place(apply, node, place);
    note_move(change, node, false);
}

static int may_replace(const struct node *node, const struct node *existing)
{
    if (node_is_directory(node) && !node_is_directory(existing))
        return ERR_NOT_DIR;
    if (!node_is_directory(node) && node_is_directory(existing))
        return ERR_IS_DIR;
    return node_children(existing) > 0 ? ERR_NOT_EMPTY : ERR_OK;
}

/* Whether both are names of one znode. NULL is none. */
static bool same_znode(const struct node *a, const struct node *b)
{
    return a != NULL && b != NULL && node_target(a) == node_target(b);
}

static int may_move(struct apply *apply, const struct node *node, const struct op_rename *op, const struct place *place)
{
    bool onto_itself = same_znode(node, place->existing);
    if (place->existing != NULL && op->flag == RENAME_NO_REPLACE)
        return ERR_EXISTS;
    if (node_is_directory(node) && tree_within(place->parent, node))
        return ERR_INVALID; /* into itself */
    int code = place->existing == NULL || onto_itself ? ERR_OK : may_replace(node, place->existing);
    if (code == ERR_OK)
        code = lifetime_check(&op->lifetime, node_target(node), apply->entry->session);
    if (code != ERR_OK || onto_itself)
        return code;
    return fits(apply->state, place->parent, tree_common(node->parent, place->parent), node, place->existing);
}

static bool sets_lifetime(const struct lifetime *lifetime)
{
    return lifetime->ephemeral || lifetime->container || lifetime->ttl_ms > 0;
}

/* Onto a name of its own: nothing moves, but a token says how it lives from now on. */
static void rename_to_itself(struct apply *apply, struct node *node, const struct lifetime *lifetime)
{
    if (!sets_lifetime(lifetime))
        return;
    apply_changed(apply, node);
    apply_lifetime(apply, node, lifetime);
    changes_add(apply->changes, CHANGE_ATTR, node);
}

static int rename_plain(struct apply *apply, struct node *node, const struct op_rename *op)
{
    struct place place;
    int code = apply_find_place(apply, op->to, &op->lifetime, &place);
    if (code == ERR_OK)
        code = may_move(apply, node, op, &place);
    if (code == ERR_OK && place.existing != NULL)
        code = apply_may_take(apply, place.existing);
    if (code == ERR_OK && sets_lifetime(&op->lifetime))
        code = apply_may_take_others(apply, node, op->user.root != 0 ? &op->user : NULL);
    if (code != ERR_OK)
        return code;
    if (same_znode(node, place.existing)) {
        rename_to_itself(apply, node_target(node), &op->lifetime);
        apply_result_name(apply, place.existing);
        return ERR_OK;
    }
    const bool replaces = place.existing != NULL;
    const uint32_t replaced = replaces ? version_of(place.existing) : 0;
    const struct node *predecessor =
        replaces ? place.existing : inherit_find_backup(apply, place.parent, op->backup_id);
    const struct inheritance inheritance = inheritance_of(apply, predecessor);
    if (replaces)
        apply_unlink(apply, place.existing, true);
    move(apply, node, &place);
    if (replaces)
        succeed(apply, node, replaced);
    apply_lifetime(apply, node_target(node), &op->lifetime);
    inherit_by_rename(apply, node, &inheritance, &op->user);
    apply_result_name(apply, node);
    return ERR_OK;
}

/* --- exchange --- */

static struct place place_of_name(const struct node *node)
{
    struct bytes name = node_name(node);
    struct place place = {.parent = node->parent, .name_len = name.len};
    memcpy(place.name, name.at, name.len);
    return place;
}

static int may_swap(struct state *state, const struct node *a, const struct node *b)
{
    if (a->parent == NULL || b->parent == NULL)
        return ERR_BUSY;
    if (tree_within(a, b) || tree_within(b, a))
        return ERR_INVALID;
    const struct node *common = tree_common(a->parent, b->parent);
    int code = fits(state, b->parent, common, a, b);
    return code == ERR_OK ? fits(state, a->parent, common, b, a) : code;
}

/* Each directory loses a name and gets one. */
static int may_exchange(const struct apply *apply, const struct node *a, const struct node *b)
{
    int code = apply_may_take(apply, b);
    if (code == ERR_OK)
        code = apply_may(apply, a->parent, ACL_CREATE);
    return code == ERR_OK ? apply_may(apply, b->parent, ACL_CREATE) : code;
}

static int rename_swap(struct apply *apply, struct node *a, const struct op_rename *op)
{
    int code;
    struct node *b = apply_find(apply, op->to, &code);
    if (b == NULL)
        return code;
    code = b->parent == NULL ? ERR_OK : may_exchange(apply, a, b);
    if (code != ERR_OK)
        return code;
    apply_result_name(apply, b);
    apply->result->id = node_target(a)->id;
    if (same_znode(a, b))
        return ERR_OK;
    code = may_swap(apply->state, a, b);
    if (code != ERR_OK)
        return code;
    struct place place_a = place_of_name(a), place_b = place_of_name(b);
    const uint32_t version_a = version_of(a), version_b = version_of(b);
    const struct inheritance of_a = inheritance_of(apply, a), of_b = inheritance_of(apply, b);
    size_t first = apply->changes == NULL ? 0 : apply->changes->count;
    changes_add(apply->changes, CHANGE_RENAME, a);
    changes_add(apply->changes, CHANGE_RENAME, b);
    take_out(apply, a);
    take_out(apply, b);
    apply_take_place(apply, a, &place_b);
    apply_take_place(apply, b, &place_a);
    succeed(apply, a, version_b);
    succeed(apply, b, version_a);
    inherit_by_rename(apply, a, &of_b, &op->user);
    inherit_by_rename(apply, b, &of_a, &op->user);
    if (apply->changes != NULL) {
        note_move(&apply->changes->list[first], a, true);
        note_move(&apply->changes->list[first + 1], b, true);
    }
    return ERR_OK;
}

int apply_rename(struct apply *apply, const struct op_rename *op)
{
    int code;
    struct node *node = apply_find(apply, op->from, &code);
    if (node == NULL)
        return code;
    code = node->parent == NULL ? ERR_OK : apply_may_take(apply, node);
    if (code != ERR_OK)
        return code;
    if (op->expect_from_id != 0 && op->expect_from_id != node_target(node)->id)
        return ERR_NO_NODE;
    if (node->parent == NULL)
        return ERR_BUSY; /* the root */
    return op->flag == RENAME_SWAP ? rename_swap(apply, node, op) : rename_plain(apply, node, op);
}
