#include "replica/runtime/history/audit_name.h"

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/access/access.h"

/* --- the tree within an entry --- */

static int compare_moves(const void *one, const void *other)
{
    const struct audit_move *a = one, *b = other;
    return a->id != b->id ? number_compare(&a->id, &b->id) : (a->index > b->index) - (a->index < b->index);
}

void audit_tree_set(struct audit_tree *tree, const struct state *state, const struct changes *changes)
{
    tree->state = state;
    tree->changes = changes;
    tree->count = 0;
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        if (change->node_kind != KIND_DIRECTORY || (change->kind != CHANGE_RENAME && change->kind != CHANGE_DELETE))
            continue;
        tree->moves = mem_reserve(tree->moves, &tree->capacity, tree->count + 1, sizeof *tree->moves);
        tree->moves[tree->count++] = (struct audit_move){change->id, i};
    }
    if (tree->count > 1)
        qsort(tree->moves, tree->count, sizeof *tree->moves, compare_moves);
}

void audit_tree_free(struct audit_tree *tree)
{
    free(tree->moves);
}

/* Returns the first change after `index` that took the directory from its place, or NULL. */
static const struct change *next_move(const struct audit_tree *tree, uint64_t id, size_t index)
{
    const struct audit_move wanted = {id, index};
    size_t low = 0, high = tree->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (compare_moves(&tree->moves[middle], &wanted) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < tree->count && tree->moves[low].id == id ? &tree->changes->list[tree->moves[low].index] : NULL;
}

/* --- names --- */

static void add_directory(struct audit_name *name, const struct node *node, uint64_t id, uint64_t parent)
{
    struct directory_place place = {.id = id};
    if (node)
        directory_place_of(node, &place);
    place.parent = parent;
    name->way = mem_reserve(name->way, &name->way_capacity, name->way_count + 1, sizeof place);
    name->way[name->way_count++] = place;
}

static void add_component(struct audit_name *name, struct bytes component)
{
    name->components = mem_reserve(name->components, &name->component_capacity, name->depth + 1u, sizeof component);
    name->components[name->depth++] = component;
}

static void join_components(struct audit_name *name)
{
    struct buffer *path = &name->path;
    path->len = 0;
    for (uint32_t i = name->depth; i-- > 0;) {
        buffer_append(path, bytes_of_text("/"));
        buffer_append(path, name->components[i]);
    }
    if (path->len == 0)
        buffer_append(path, bytes_of_text("/"));
}

void audit_name_set(struct audit_name *name, const struct audit_tree *tree, size_t index, struct audit_place place)
{
    name->depth = 0;
    name->way_count = 0;
    if (place.directory)
        add_directory(name, state_node(tree->state, place.directory), place.directory, place.parent);
    while (place.parent && name->depth <= LIMIT_DEPTH) {
        const uint64_t id = place.parent;
        const struct node *node = state_node(tree->state, id);
        const struct change *move = next_move(tree, id, index);
        add_component(name, place.name);
        if (move)
            place = (struct audit_place){.parent = move->parent, .name = bytes_of_text(move->name)};
        else if (node)
            place = (struct audit_place){.parent = node_parent_id(node), .name = node_name(node)};
        else
            place.parent = 0; /* The scratch file has failed, and the caller drops the page. */
        add_directory(name, node, id, place.parent);
    }
    join_components(name);
}

void audit_name_of_node(struct audit_name *name, const struct state *state, const struct node *node)
{
    struct node_stat stat;
    node_stat(node, &stat);
    audit_name_set(
        name, &(struct audit_tree){.state = state}, 0,
        (struct audit_place){stat.kind == KIND_DIRECTORY ? stat.id : 0, node_parent_id(node), node_name(node)});
}

void audit_name_free(struct audit_name *name)
{
    buffer_free(&name->path);
    free(name->way);
    free(name->components);
}

uint32_t audit_name_common(const struct audit_name *name, struct bytes path)
{
    const char *at = path.at;
    uint32_t common = 0;
    for (size_t start = 0; common < name->depth && start < path.len; common++) {
        const char *slash = memchr(at + start, '/', path.len - start);
        const size_t len = slash ? (size_t)(slash - at) - start : path.len - start;
        if (!bytes_equal((struct bytes){at + start, len}, name->components[name->depth - 1 - common]))
            break;
        start += len + 1;
    }
    return common;
}

/* --- rights --- */

struct ascent {
    const struct directory_place *way;
    size_t count;
    uint32_t known;
    size_t *next; /* Directories are asked for from way[0] upwards. */
};

/* A directory that hides an unknown component counts as closed to a user who may search it but not list it. */
static bool find_next(const void *arg, uint64_t id, struct directory_place *place)
{
    const struct ascent *ascent = arg;
    const size_t index = (*ascent->next)++;
    if (index >= ascent->count || ascent->way[index].id != id)
        return false;
    *place = ascent->way[index];
    if (ascent->count - 1 - index >= ascent->known)
        place->mode &= ~(~place->mode >> 2 & 0111u);
    return true;
}

bool audit_way_is_listable(const struct state *state, uint64_t principal, const struct directory_place *way,
                           size_t count, uint32_t known)
{
    size_t next = 0;
    const struct ascent ascent = {way, count, known, &next};
    return count > 0 && (principal_directory_rights(state, principal, way[0].id, find_next, &ascent) & DIRECTORY_LIST);
}
