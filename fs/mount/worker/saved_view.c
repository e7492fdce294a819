#include "fs/mount/worker/saved_view.h"

#include "proto/base/hash_table.h"
#include "proto/base/memory.h"
#include "replica/state/base/hash.h"
#include "replica/state/tree_limit.h"
#include "replica/view/view_read.h"

struct written {
    uint64_t id;
    UT_hash_handle hh;
};

struct saving {
    const struct state *view;
    struct view_bytes *to;
    struct written *written;
    uint64_t gaps;
};

/* Returns false if the node was written before. */
static bool note_written(struct saving *saving, uint64_t id)
{
    struct written *written;
    HASH_FIND(hh, saving->written, &id, sizeof id, written);
    if (written)
        return false;
    written = mem_new(sizeof *written);
    written->id = id;
    HASH_ADD(hh, saving->written, id, sizeof written->id, written);
    return true;
}

static void forget_written(struct saving *saving)
{
    struct written *written = saving->written, *next;
    HASH_CLEAR(hh, saving->written); /* This frees only the table. The items stay linked. */
    for (; written; written = next) {
        next = written->hh.next;
        free(written);
    }
}

/* Records a gap. The hash includes the number of entries, so that a listing in progress gives a different hash each
 * time. */
static void note_gap(struct saving *saving, const struct node *node)
{
    struct node_stat stat;
    node_stat(node, &stat);
    saving->gaps += hash_mix(hash_mix(stat.id) + stat.children);
}

/* Writes a node after what it needs: the directories above it, and the file of a hard link. A large file has its
 * content only if it is `kept`. */
static void save_node(struct saving *saving, const struct node *node, bool kept)
{
    if (!node || !note_written(saving, node_own_id(node)))
        return;
    save_node(saving, node_parent(saving->view, node), false);
    if (node_is_hard_link(node)) {
        save_node(saving, node_znode(node), kept);
        view_copy_node(saving->to, node, VIEW_WHOLE);
        return;
    }
    const bool absent = data_is_absent(node_data(node));
    if (absent && kept)
        note_gap(saving, node);
    view_copy_node(saving->to, node, absent || (!kept && node_is_large_file(node)) ? VIEW_ABSENT : VIEW_WHOLE);
}

static bool ends_with_session(const struct node *node)
{
    struct node_stat stat;
    node_stat(node, &stat);
    return stat.ephemeral_owner || stat.unborn_of;
}

/* Writes a node with its entries. With `kept` it also writes everything below them. */
static void save_with_entries(struct saving *saving, const struct node *node, bool kept)
{
    if (ends_with_session(node))
        return;
    save_node(saving, node, kept);
    if (!node_has_names(node))
        return;
    for (const struct node *entry = node_first_child(node); entry; entry = node_next_sibling(entry)) {
        if (kept)
            save_with_entries(saving, entry, true);
        else if (!ends_with_session(entry))
            save_node(saving, entry, false);
    }
    if (node_is_partial(node))
        note_gap(saving, node);
    else
        view_write_id(saving->to, VIEW_LISTED, node_own_id(node));
}

/* Follows a path, and writes either what it leads to (`kept`) or the directories on its way. */
static void save_path(struct saving *saving, const struct node *node, const char *path, bool kept)
{
    for (path += strspn(path, "/"); node && *path && node_has_names(node); path += strspn(path, "/")) {
        const size_t len = strcspn(path, "/");
        if (!kept)
            save_with_entries(saving, node, false);
        node = node_child(saving->view, node, path, len);
        path += len;
    }
    if (kept && node && !*path)
        save_with_entries(saving, node, true);
}

uint64_t saved_view_write(struct view_bytes *to, const struct state *view, uint64_t root, const char *const *keep)
{
    struct saving saving = {.view = view, .to = to};
    view_write_globals(to, view);
    view_write_room(to, state_tree_room(view));
    /* Each node is written once, so what is kept comes first: a file on the way may also be kept. */
    for (const char *const *path = keep; *path; path++)
        save_path(&saving, state_node(view, root), *path, true);
    for (const char *const *path = keep; *path; path++)
        save_path(&saving, state_node(view, root), *path, false);
    view_write_position(to, view, 0, 0);
    forget_written(&saving);
    return saving.gaps;
}

void saved_view_write_outline(struct view_bytes *to, const struct state *view)
{
    struct saving saving = {.view = view, .to = to};
    view_write_globals(to, view);
    for (const struct node *node = NULL; (node = view_next_node(view, node));) {
        if (node_has_names(node) || node_is_partial(node_parent(view, node)))
            save_node(&saving, node, false);
        if (node_has_names(node) && !node_is_partial(node))
            view_write_id(to, VIEW_LISTED, node_own_id(node));
    }
    view_write_position(to, view, 0, 0);
    forget_written(&saving);
}

struct state *saved_view_read(struct bytes records)
{
    struct state *view = view_new();
    struct view_step step = {0};
    size_t len;
    const bool is_whole = view_step_len(records, &len) == ERR_OK && len == records.len &&
                          view_install(view, records, &step) == ERR_OK && state_zxid(view) > 0;
    view_step_free(&step);
    if (is_whole)
        return view;
    state_free(view);
    return NULL;
}
