#include "fs/client/tree.h"

#include "replica/state/apply/apply.h"
#include "replica/state/load/loader.h"

void tree_open(struct tree *tree)
{
    rwlock_init(&tree->lock, RANK_TREE);
    tree->state = state_new();
    tree->arena = arena_new();
    tree->loader = NULL;
}

void tree_close(struct tree *tree)
{
    tree_load_stop(tree);
    arena_free(tree->arena);
    state_free(tree->state);
    rwlock_destroy(&tree->lock);
}

int tree_apply(struct tree *tree, struct bytes encoded, struct entry *entry, struct result *result,
               struct changes *changes, bool *known)
{
    arena_reset(tree->arena);
    int code = decode_entry(encoded, tree->arena, entry);
    if (code != ERR_OK)
        return code;
    *known = entry->zxid <= state_zxid(tree->state);
    if (*known)
        return ERR_OK;
    rwlock_write(&tree->lock);
    state_apply(tree->state, entry, result, changes);
    rwlock_unlock(&tree->lock);
    return ERR_OK;
}

void tree_load_begin(struct tree *tree, uint64_t nodes)
{
    tree_load_stop(tree);
    tree->loader = loader_new();
    tree->nodes = nodes;
}

int tree_load(struct tree *tree, struct bytes chunk)
{
    return loader_feed(tree->loader, chunk.at, chunk.len);
}

int tree_load_end(struct tree *tree, struct state **loaded)
{
    int code = loader_finish(tree->loader, loaded);
    if (code == ERR_OK)
        tree->loader = NULL;
    return code;
}

struct state *tree_exchange(struct tree *tree, struct state *loaded)
{
    struct state *before = tree->state;
    rwlock_write(&tree->lock);
    tree->state = loaded;
    rwlock_unlock(&tree->lock);
    return before;
}

void tree_load_stop(struct tree *tree)
{
    loader_free(tree->loader);
    tree->loader = NULL;
}
