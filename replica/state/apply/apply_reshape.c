/*
 * apply_reshape.c - turns a znode with the any_kind flag from a file into a directory or back, as its use requires. The
 * kernel of a mount does not accept an inode that changes its type, so a new znode replaces the old one.
 */
#include "replica/state/apply/apply_internal.h"
#include "replica/state/internal.h"

/* A directory stays a directory once it has had a child, or if it has an attribute that only directories can have. */
static bool may_become_file(const struct node *node)
{
    const struct directory_attr *directory = &node_directory(node)->attr;
    return !directory->had_children && !directory->container && directory->cversion == 0 && directory->sequence == 0 &&
           directory->policy == NULL && directory->max_bytes == 0 && directory->max_nodes == 0;
}

bool apply_may_reshape(const struct apply *apply, const struct node *node)
{
    if (!apply->reshapes || (node->attr.flags & NODE_ANY_KIND) == 0 || node->parent == NULL)
        return false;
    if (grant_knows(apply->state, node->id))
        return false; /* A grant refers to the znode's id, which would change. */
    return node_is_directory(node) ? may_become_file(node) : node->attr.links == 0;
}

static void copy_more(struct node *to, const struct node *from)
{
    if (from->more == NULL || more_is_plain(&from->more->attr))
        return;
    struct more *more = node_need_more(to);
    more->attr = from->more->attr;
    more->attr.name_id = 0; /* The name takes the id of the new znode. */
    more_ref(&more->attr);
}

/* Returns the mode for the new kind: a file is not executable, and a directory is searchable if it is readable. */
static uint16_t mode_of(const struct node *from)
{
    uint16_t mode = from->attr.mode & 0666;
    return node_is_directory(from) ? mode : (uint16_t)(mode | (mode & 0444) >> 2);
}

static struct node *copy(struct state *state, const struct node *from)
{
    struct node *to = node_new(state->next_id++, node_is_directory(from) ? KIND_FILE : KIND_DIRECTORY);
    const unsigned kind = to->attr.kind;
    to->attr = from->attr;
    to->attr.kind = kind & KIND_BITS;
    to->attr.name_len = 0;
    to->attr.touch = 0;
    to->attr.mode = mode_of(from) & 07777u;
    data_ref(to->attr.data);
    copy_more(to, from);
    if (!node_is_directory(to)) {
        to->attr.change_zxid = state->zxid; /* Snapshot cursors have no other way to see that a file is new. */
        return to;
    }
    struct directory *directory = node_directory(to);
    directory->attr.pzxid = from->attr.czxid;
    directory->attr.data_mtime_ns = from->attr.mtime_ns;
    directory->subtree_bytes = data_size(from->attr.data);
    return to;
}

static void note(struct apply *apply, enum change_kind kind, const struct node *node)
{
    struct change *change = changes_add(apply->changes, kind, node);
    if (change != NULL)
        change->reshaped = true;
}

struct node *apply_reshape(struct apply *apply, struct node *node)
{
    struct state *state = apply->state;
    struct node *parent = node->parent;
    if (state->next_id > LIMIT_NODE_ID)
        return NULL;
    apply_birth(apply, node); /* A directory cannot be unborn, because it must not end with a session. */
    note(apply, CHANGE_DELETE, node);
    journal_touch(state, node);
    journal_touch(state, parent);
    if (state->version >= STATE_VERSION_DISTINCT_TIMES) /* Mounts list another inode, of another type. */
        times_set_listed(apply_date(apply), parent);
    struct node *other = copy(state, node);
    tree_add(state, other);
    tree_unlink(state, node);
    tree_remove(state, node);
    lifetime_index(state, other);
    tree_place(state, other, parent, node_name(node)); /* The size is unchanged, so the subtree sums stay. */
    note(apply, CHANGE_CREATE, other);
    return other;
}
