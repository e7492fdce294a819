#include "fs/mount/files/content.h"

#include <stdlib.h>

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/files/file.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/os/clock.h"

enum {
    SLOTS = 4096,     /* Files share a slot by their ids. A collision only makes content stay longer. */
    RECHECK_MS = 500, /* While open files keep the view too large, it is checked this often. */
};

struct contents {
    _Atomic uint32_t pins[SLOTS];
    _Atomic uint64_t opened[SLOTS]; /* the value of `opens` at the last open */
    _Atomic uint64_t opens;
    /* Only the client thread uses these fields. */
    uint64_t left_bytes; /* The view's size after the last scan. */
    uint64_t recheck_ms; /* When to scan again even if the view has not grown, or 0. */
};

struct contents *contents_new(void)
{
    return mem_new(sizeof(struct contents));
}

void contents_free(struct contents *contents)
{
    free(contents);
}

void content_pin(struct mount *mount, uint64_t id)
{
    struct contents *contents = mount->contents;
    atomic_fetch_add(&contents->pins[id % SLOTS], 1);
    atomic_store_explicit(&contents->opened[id % SLOTS], atomic_fetch_add(&contents->opens, 1) + 1,
                          memory_order_relaxed);
}

void content_unpin(struct mount *mount, uint64_t id)
{
    atomic_fetch_sub(&mount->contents->pins[id % SLOTS], 1);
}

bool content_is_absent(struct mount *mount, uint64_t id)
{
    const struct node *node = state_node(client_lock(mount->client), id);
    const bool absent = node && data_is_absent(node_data(node));
    client_unlock(mount->client);
    return absent;
}

/* --- dropping --- */

/* An open creates its handle before it unpins the file, so the pin must be checked first. */
static bool is_closed(void *arg, uint64_t id)
{
    struct mount *mount = arg;
    return !atomic_load(&mount->contents->pins[id % SLOTS]) && !files_is_open(mount->files, inode_of(mount, id));
}

struct candidate {
    uint64_t opened, id;
    size_t bytes;
};

struct candidates {
    struct candidate *list;
    size_t count, capacity;
    bool has_open; /* some content could go if its file were closed */
};

static void add_files(struct mount *mount, const struct node *directory, struct candidates *found)
{
    for (const struct node *file = node_first_child(directory); file; file = node_next_sibling(file)) {
        const uint64_t id = node_own_id(file);
        if (node_is_hard_link(file) || !node_is_large_file(file) || data_is_absent(node_data(file)) ||
            client_keeps(mount->client, file))
            continue;
        if (!is_closed(mount, id)) {
            found->has_open = true;
            continue;
        }
        found->list = mem_reserve(found->list, &found->capacity, found->count + 1, sizeof *found->list);
        found->list[found->count++] =
            (struct candidate){atomic_load(&mount->contents->opened[id % SLOTS]), id, data_size(node_data(file))};
    }
}

static int compare_opened(const void *a, const void *b)
{
    return number_compare(&((const struct candidate *)a)->opened, &((const struct candidate *)b)->opened);
}

/* Drops content until the view has about `wanted_bytes`. The files of a small directory keep their content as long as
 * the directory is subscribed. Returns whether more could be dropped later. */
static bool drop_down_to(struct mount *mount, uint64_t wanted_bytes)
{
    struct candidates found = {0};
    const struct node *node;
    const struct state *state = client_lock(mount->client);
    uint64_t bytes = state_view_bytes(state);
    for (uint64_t cursor = 0; (node = state_each_node(state, &cursor));)
        if (node_has_names(node) && (node_is_partial(node) || node_is_large_directory(node)))
            add_files(mount, node, &found);
    client_unlock(mount->client);
    if (found.count > 1)
        qsort(found.list, found.count, sizeof *found.list, compare_opened);
    uint64_t *ids = mem_array(found.count + 1, sizeof *ids);
    size_t count = 0;
    for (; count < found.count && count < LIMIT_SUBSCRIPTIONS && bytes > wanted_bytes; count++) {
        ids[count] = found.list[count].id;
        bytes -= found.list[count].bytes;
    }
    if (count)
        client_unsubscribe_content(mount->client, ids, count, is_closed, mount);
    for (size_t i = 0; i < count; i++)
        inode_follow(mount, ids[i]);
    free(ids);
    free(found.list);
    return found.has_open || count == LIMIT_SUBSCRIPTIONS;
}

static uint64_t view_bytes(struct mount *mount)
{
    const uint64_t bytes = state_view_bytes(client_lock(mount->client));
    client_unlock(mount->client);
    return bytes;
}

/* A scan takes time in proportion to the view, so the next one waits until the view has grown by an eighth. */
void contents_drop(struct mount *mount)
{
    struct contents *contents = mount->contents;
    const uint64_t bytes = view_bytes(mount);
    contents->left_bytes = number_min(contents->left_bytes, bytes);
    if (bytes <= mount->memory)
        return;
    const bool is_due = contents->recheck_ms && clock_ms() >= contents->recheck_ms;
    if (!is_due && bytes <= contents->left_bytes + contents->left_bytes / 8)
        return;
    const bool has_more = drop_down_to(mount, mount->memory / 4 * 3);
    contents->left_bytes = view_bytes(mount);
    contents->recheck_ms = has_more ? clock_ms() + RECHECK_MS : 0;
}
