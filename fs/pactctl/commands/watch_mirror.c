#include "fs/pactctl/commands/watch_mirror.h"

#include <stdlib.h>

#define uthash_fatal(message) abort() /* no memory */
#include <uthash.h>

#include "fs/pactctl/tool/long_names.h"
#include "proto/base/memory.h"
#include "replica/state/apply/long_name.h"

struct entry_name {
    uint64_t id, parent;
    char *name;
    UT_hash_handle hh;
};

static struct entry_name *lookup(struct watch_mirror *mirror, uint64_t id)
{
    struct entry_name *entry;
    HASH_FIND(hh, mirror->names, &id, sizeof id, entry);
    return entry;
}

void mirror_put(struct watch_mirror *mirror, uint64_t id, uint64_t parent, const char *name)
{
    struct entry_name *entry = lookup(mirror, id);
    if (entry == NULL) {
        entry = mem_new(sizeof *entry);
        entry->id = id;
        HASH_ADD(hh, mirror->names, id, sizeof entry->id, entry);
    }
    free(entry->name);
    entry->parent = parent;
    entry->name = mem_text(name);
}

void mirror_forget(struct watch_mirror *mirror, uint64_t id)
{
    struct entry_name *entry = lookup(mirror, id);
    if (entry == NULL)
        return;
    HASH_DEL(mirror->names, entry);
    free(entry->name);
    free(entry);
}

static void mirror_node(struct watch_mirror *mirror, const struct node *node)
{
    const struct bytes full = short_name_expand(node_name(node), node_long_name(node));
    char *name = mem_copy(full.at, full.len);
    mirror_put(mirror, node_own_id(node), node_parent_id(node), name);
    free(name);
}

void mirror_clear(struct watch_mirror *mirror)
{
    while (mirror->names != NULL)
        mirror_forget(mirror, mirror->names->id);
}

void mirror_tree(struct watch_mirror *mirror, const struct state *state)
{
    uint64_t cursor = 0;
    mirror_clear(mirror);
    for (const struct node *node; (node = state_each_node(state, &cursor)) != NULL;)
        mirror_node(mirror, node);
    mirror->is_outdated = false;
}

/* A directory outside the watched part comes into the view together with the change that names it. */
static struct entry_name *find_above(struct watch_mirror *mirror, uint64_t id)
{
    if (lookup(mirror, id) == NULL) {
        const struct node *node = state_node(client_lock(mirror->tool->client), id);
        if (node != NULL)
            mirror_node(mirror, node);
        client_unlock(mirror->tool->client);
    }
    return lookup(mirror, id);
}

char *mirror_path(struct watch_mirror *mirror, uint64_t parent, const char *name)
{
    struct path path = {0};
    while (parent != 0) {
        path_prepend(&path, name);
        struct entry_name *above = find_above(mirror, parent);
        name = above == NULL ? "?" : above->name;
        parent = above == NULL ? 0 : above->parent;
    }
    return path_take(&path);
}

char *mirror_full_name(struct watch_mirror *mirror, uint64_t id, const char *name)
{
    const struct bytes kept = bytes_of_text(name);
    if (!short_name_has_form(kept))
        return mem_text(name);
    const struct entry_name *entry = lookup(mirror, id);
    const struct node *node = state_node(client_lock(mirror->tool->client), id);
    struct bytes full = entry != NULL ? short_name_expand(kept, bytes_of_text(entry->name)) : kept;
    if (full.len == kept.len && node != NULL)
        full = short_name_expand(kept, node_long_name(node));
    char *copy = mem_copy(full.at, full.len);
    client_unlock(mirror->tool->client);
    return copy;
}

bool mirror_is_within(struct watch_mirror *mirror, uint64_t directory, uint64_t top)
{
    while (directory != 0 && directory != top) {
        const struct entry_name *entry = find_above(mirror, directory);
        directory = entry == NULL ? 0 : entry->parent;
    }
    return directory != 0;
}
