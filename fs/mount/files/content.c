#include "fs/mount/files/content.h"

#include <stdlib.h>

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/cache/inode_path.h"
#include "fs/mount/cache/sweep.h"
#include "fs/mount/files/file.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "replica/state/base/hash.h"
#include "replica/view/view_read.h"

enum {
    SLOTS = 4096,     /* Files share a slot by their ids. A collision only makes content stay longer. */
    REPEAT_MS = 2000, /* The kernel is expected to repeat an open within this time. */
};

struct contents {
    _Atomic uint32_t pins[SLOTS];
    _Atomic uint64_t opened[SLOTS]; /* the value of `opens` at the last open */
    _Atomic uint64_t opens;
    /* The content under a name stays while opens wait for it, and until `until_ms` (clock.h). */
    struct {
        _Atomic uint32_t waits;
        _Atomic uint64_t until_ms;
    } names[SLOTS];
    _Atomic uint64_t missed_ms; /* When a wait last ended without the content of its removed file. */
    /* Only the client thread uses these fields. */
    uint64_t left_bytes; /* The view's size after the last scan. */
    uint64_t recheck_ms; /* When to scan again even if the view has not grown. */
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

/* Returns whether the view has the file without its content. */
static bool content_is_absent(struct mount *mount, uint64_t id)
{
    const struct node *node = state_node(client_lock(mount->client), id);
    const bool absent = node && data_is_absent(node_data(node));
    client_unlock(mount->client);
    return absent;
}

/* --- waiting --- */

static uint32_t name_slot(uint64_t directory, struct bytes name)
{
    return (uint32_t)(hash_bytes(name.at, name.len, directory) % SLOTS);
}

/* Returns whether the mount lacks the file's content. The file may be *removed. A file that was replaced during a
 * reload has no data at all. */
static bool lacks_content(struct mount *mount, uint64_t id, bool *removed)
{
    struct node_stat stat;
    struct data *data;
    const bool lacks = inode_data(mount, id, &stat, &data, removed) != ERR_OK || data_is_absent(data);
    data_unref(data);
    return lacks;
}

bool content_begin_wait(struct mount *mount, uint64_t id, struct content_wait *wait)
{
    char name[LIMIT_NAME_BYTES + 1] = "";
    struct node_stat successor;
    bool removed;
    if (!lacks_content(mount, id, &removed))
        return false;
    const uint64_t directory = inodes_found_as(mount->inodes, id, name);
    if (removed && !directory) /* No file can have replaced it. That includes control files. */
        return false;
    *wait = (struct content_wait){id, id, name_slot(directory, bytes_of_text(name))};
    atomic_fetch_add(&mount->contents->names[wait->name].waits, 1);
    content_pin(mount, id);
    if (removed && mount_child(mount, directory, name, &successor))
        wait->wanted = successor.id;
    if (!removed || content_is_absent(mount, wait->wanted))
        return true;
    content_end_wait(mount, wait);
    return false;
}

void content_end_wait(struct mount *mount, const struct content_wait *wait)
{
    bool removed;
    const bool lacks = lacks_content(mount, wait->file, &removed);
    if (lacks)
        atomic_store(&mount->contents->names[wait->name].until_ms, clock_ms() + REPEAT_MS);
    if (lacks && removed)
        atomic_store(&mount->contents->missed_ms, clock_ms());
    atomic_fetch_sub(&mount->contents->names[wait->name].waits, 1);
    content_unpin(mount, wait->file);
}

uint64_t contents_missed_ms(const struct contents *contents)
{
    return atomic_load(&contents->missed_ms);
}

void content_keep_last(struct mount *mount, uint64_t id, struct data *data)
{
    bool removed;
    if (lacks_content(mount, id, &removed) && removed)
        inodes_set_data(mount->inodes, id, data);
}

/* A wait sets the time before it ends, so the count must be checked first. */
static bool is_awaited(const struct contents *contents, const struct node *file)
{
    const uint32_t slot = name_slot(node_parent_id(file), node_name(file));
    return atomic_load(&contents->names[slot].waits) || clock_ms() < atomic_load(&contents->names[slot].until_ms);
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
};

static void add_files(struct mount *mount, const struct node *directory, struct candidates *found)
{
    /* The files of a small directory are loaded and evicted with its listing. */
    if (!node_is_partial(directory) && !node_is_large_directory(directory))
        return;
    for (const struct node *file = node_first_child(directory); file; file = node_next_sibling(file)) {
        const uint64_t id = node_own_id(file);
        if (node_is_hard_link(file) || !node_is_large_file(file) || data_is_absent(node_data(file)) ||
            client_keeps(mount->client, file))
            continue;
        if (!is_closed(mount, id) || is_awaited(mount->contents, file))
            continue;
        found->list = mem_reserve(found->list, &found->capacity, found->count + 1, sizeof *found->list);
        found->list[found->count++] =
            (struct candidate){atomic_load(&mount->contents->opened[id % SLOTS]), id, data_size(node_data(file))};
    }
}

static int compare_opened(const void *a, const void *b)
{
    return number_compare(&((const struct candidate *)a)->opened, &((const struct candidate *)b)->opened);
}

/* Drops content until the view has about `wanted_bytes`. Returns how many names the view has. */
static uint64_t drop_down_to(struct mount *mount, uint64_t wanted_bytes)
{
    struct candidates found = {0};
    const struct node *node;
    const struct state *state = client_lock(mount->client);
    uint64_t bytes = state_view_bytes(state), names = 0;
    for (uint64_t cursor = 0; (node = state_each_node(state, &cursor)); names++)
        if (node_has_names(node))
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
    return names;
}

static uint64_t view_bytes(struct mount *mount)
{
    const uint64_t bytes = state_view_bytes(client_lock(mount->client));
    client_unlock(mount->client);
    return bytes;
}

/* A scan takes time in proportion to the view, so the next one comes early only if the view has grown by an eighth. */
void contents_drop(struct mount *mount)
{
    struct contents *contents = mount->contents;
    const uint64_t bytes = view_bytes(mount);
    contents->left_bytes = number_min(contents->left_bytes, bytes);
    if (bytes <= mount->memory)
        return;
    if (clock_ms() < contents->recheck_ms && bytes <= contents->left_bytes + contents->left_bytes / 8)
        return;
    contents->recheck_ms = sweep_next_ms(drop_down_to(mount, mount->memory / 4 * 3));
    contents->left_bytes = view_bytes(mount);
}
