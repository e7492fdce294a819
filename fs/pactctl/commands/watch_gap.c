#include "fs/pactctl/commands/watch_gap.h"

#include "replica/state/state.h"

struct gap {
    const struct state *before, *after;
    uint64_t top;
    bool deep;
};

static bool is_in(const struct gap *gap, const struct node *directory)
{
    struct node_stat stat;
    for (; directory != NULL; directory = node_parent(gap->after, directory)) {
        node_stat(directory, &stat);
        if (stat.id == gap->top || !gap->deep)
            return stat.id == gap->top;
    }
    return false;
}

/* Returns how often a directory's names changed between the two trees. Returns 0 for a directory that became visible or
 * readable meanwhile, because its earlier count is unknown. */
static uint32_t count_changes(const struct gap *gap, const struct node *directory)
{
    struct node_stat was = {0}, is;
    node_stat(directory, &is);
    if (is.kind != KIND_DIRECTORY || !is_in(gap, directory))
        return 0;
    const struct node *old = state_node(gap->before, is.id);
    if (old != NULL)
        node_stat(old, &was);
    const bool known = old != NULL ? was.mtime_ns != 0 : is.czxid > state_zxid(gap->before);
    return known && is.cversion > was.cversion ? is.cversion - was.cversion : 0;
}

static bool has_changed(const struct gap *gap, uint64_t id)
{
    const struct node *directory = id != 0 ? state_node(gap->after, id) : NULL;
    return directory != NULL && count_changes(gap, directory) > 0;
}

static uint64_t count_told(const struct gap *gap, const struct changes *changes)
{
    uint64_t told = 0;
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        const bool moves = change->kind == CHANGE_RENAME;
        if ((change->kind == CHANGE_CREATE && !change->birth) || change->kind == CHANGE_DELETE ||
            (moves && change->parent != change->to_parent))
            told += has_changed(gap, change->parent);
        if (moves)
            told += has_changed(gap, change->to_parent);
    }
    return told;
}

bool gap_has_more(const struct state *before, const struct state *after, const struct changes *changes, uint64_t top,
                  bool deep)
{
    const struct gap gap = {.before = before, .after = after, .top = top, .deep = deep};
    const struct node *node;
    uint64_t made = 0;
    for (uint64_t cursor = 0; (node = state_each_node(after, &cursor)) != NULL;)
        made += count_changes(&gap, node);
    return made > count_told(&gap, changes);
}
