#include "fs/mount/cache/unused.h"

#include <errno.h>
#include <stdlib.h>
#include <uthash.h>

#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/base/kernel.h"
#include "fs/mount/cache/cache.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_nodeid.h"
#include "fs/mount/cache/sweep.h"
#include "fs/mount/versions/versions.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"
#include "replica/view/view_read.h"

enum {
    PRUNED_AT_ONCE = 4096,
    DOUBT_MS = 60000, /* The kernel is assumed to have processed a reply after this long. */
};

struct ids {
    uint64_t *list;
    size_t count, capacity;
};

/* A directory that the kernel has forgotten, but that stays subscribed because the kernel knows one of its entries. The
 * record only saves a search of the entries at each change. */
struct needed {
    uint64_t id;
    struct staleness staleness;
    UT_hash_handle hh;
};

struct unused {
    struct needed *needed;
    struct ids stale;  /* Directories that the kernel is to be asked to forget. */
    struct ids ahead;  /* Znodes to unsubscribe from if the kernel does not know them. */
    bool cannot_prune; /* The kernel does not support NOTIFY_PRUNE. */
    uint64_t asked_ms; /* When the inodes in doubt were last checked. */
    /* The view's size when memory last ran short. The next attempt to evict comes when that size has doubled, or at
     * `retry_ms`. */
    uint64_t tried_bytes, retry_ms;
};

struct unused *unused_new(void)
{
    return mem_new(sizeof(struct unused));
}

static void forget_all_needed(struct unused *unused)
{
    struct needed *needed = unused->needed, *next;
    HASH_CLEAR(hh, unused->needed); /* This frees only the table. The items stay linked. */
    for (; needed; needed = next) {
        next = needed->hh.next;
        free(needed);
    }
}

void unused_free(struct unused *unused)
{
    forget_all_needed(unused);
    free(unused->stale.list);
    free(unused->ahead.list);
    free(unused);
}

/* --- changes by other hosts --- */

static void note_id(struct ids *ids, uint64_t id)
{
    if (ids->count && ids->list[ids->count - 1] == id)
        return;
    ids->list = mem_reserve(ids->list, &ids->capacity, ids->count + 1, sizeof *ids->list);
    ids->list[ids->count++] = id;
}

static struct needed *find_needed(const struct unused *unused, uint64_t id)
{
    struct needed *needed;
    HASH_FIND(hh, unused->needed, &id, sizeof id, needed);
    return needed;
}

/* Counts a change in a directory. A directory that stays subscribed for one of its entries is examined again too,
 * because that entry may have left it. */
static void look_at(struct mount *mount, uint64_t directory)
{
    struct unused *unused = mount->unused;
    if (!directory || directory == mount->root)
        return;
    if (inodes_known(mount->inodes, directory)) {
        if (inodes_is_stale(mount->inodes, directory, UNUSED_CHANGES))
            note_id(&unused->stale, directory);
        return;
    }
    struct needed *needed = find_needed(unused, directory);
    if (needed && !staleness_count(&needed->staleness, UNUSED_CHANGES))
        return;
    if (needed)
        note_id(&unused->stale, directory);
    note_id(&unused->ahead, directory);
}

/* Keeps a znode that the kernel knows, and that has moved into a directory from which the mount is just unsubscribing.
 * A new subscription would come too late for the changes in between, so the view is loaded again. A file also moves
 * when its first name is removed. */
static void hold_moved(struct mount *mount, const struct change *change)
{
    if ((change->kind == CHANGE_RENAME || change->kind == CHANGE_DELETE) &&
        client_is_leaving(mount->client, change->id) && inodes_known_with_control(mount->inodes, change->id))
        client_reload(mount->client);
}

void unused_changed(struct mount *mount, const struct changes *changes)
{
    if (changes->session && changes->session == atomic_load(&mount->own_session))
        return;
    for (size_t i = 0; i < changes->count; i++) {
        look_at(mount, changes->list[i].parent);
        look_at(mount, changes->list[i].to_parent);
        hold_moved(mount, &changes->list[i]);
    }
}

/* --- what the kernel is to forget --- */

static void prune(struct mount *mount, struct ids *ids)
{
    if (ids->count && !kernel_prune(mount, ids->list, ids->count))
        mount->unused->cannot_prune = true;
    ids->count = 0;
}

/* Includes inodes that only ghosts looked up, because they too keep their directory in the kernel's cache. */
static void add_known(const struct mount *mount, uint64_t id, struct ids *known)
{
    if (inodes_kept(mount->inodes, id))
        note_id(known, inodes_nodeid(mount->inodes, inode_of(mount, id)));
    size_t count;
    fuse_ino_t *versions = versions_of(mount->versions, id, true, &count);
    for (size_t i = 0; i < count; i++)
        note_id(known, versions[i]);
    free(versions);
}

/* With -o versions, the use of a cached file causes no request. So a few entries go first, and more only if nobody has
 * looked those up again. */
static size_t most_to_prune(const struct mount *mount, uint64_t directory)
{
    enum { FIRST_PRUNED = 32, GROWTH_BITS = 3, MOST_ROUNDS = 4 };
    const uint32_t rounds =
        mount->versions && !mount->unused->tried_bytes ? inodes_unused_rounds(mount->inodes, directory) : 0;
    return rounds && rounds < MOST_ROUNDS ? (size_t)FIRST_PRUNED << GROWTH_BITS * (rounds - 1) : SIZE_MAX;
}

/* Adds a directory's entries and then the directory, because cached entries would keep it in the kernel's cache. */
static void add_with_names(struct mount *mount, uint64_t directory, struct ids *known)
{
    struct node_stat stat;
    const size_t first = known->count, most = most_to_prune(mount, directory);
    const struct state *state = client_lock(mount->client);
    const struct node *node = state_node(state, directory);
    for (node = node ? node_first_child(node) : NULL; node && known->count - first < most;
         node = node_next_sibling(node)) {
        node_stat(node, &stat);
        add_known(mount, stat.id, known);
    }
    client_unlock(mount->client);
    add_known(mount, directory, known);
}

/* Sorts newer znodes first, because they usually lie below older ones. */
static int compare_younger(const void *a, const void *b)
{
    uint64_t first = *(const uint64_t *)a, second = *(const uint64_t *)b;
    return (first < second) - (first > second);
}

static void prune_stale(struct mount *mount)
{
    struct ids *stale = &mount->unused->stale, known = {0};
    qsort(stale->list, stale->count, sizeof *stale->list, compare_younger);
    for (size_t i = 0; i < stale->count && mount->session && !mount->unused->cannot_prune; i++) {
        add_with_names(mount, stale->list[i], &known);
        if (known.count >= PRUNED_AT_ONCE)
            prune(mount, &known);
    }
    if (mount->session)
        prune(mount, &known);
    stale->count = 0;
    free(known.list);
}

/* If the view exceeds its memory limit, treats every directory that is not in use as stale. */
static void look_at_memory(struct mount *mount)
{
    struct unused *unused = mount->unused;
    const struct node *node;
    const struct state *state = client_lock(mount->client);
    const uint64_t bytes = state_view_bytes(state);
    if (bytes <= mount->memory)
        unused->tried_bytes = 0;
    if (bytes > mount->memory && (bytes > 2 * unused->tried_bytes || clock_ms() >= unused->retry_ms)) {
        uint64_t names = 0;
        unused->tried_bytes = bytes;
        for (uint64_t cursor = 0; (node = state_each_node(state, &cursor)); names++)
            if (node_has_names(node) && !node_is_partial(node) && node_own_id(node) != mount->root &&
                !client_keeps(mount->client, node)) {
                note_id(&unused->stale, node_own_id(node));
                note_id(&unused->ahead, node_own_id(node));
            }
        unused->retry_ms = sweep_next_ms(names);
    }
    client_unlock(mount->client);
}

/* Finds out whether the kernel still has each inode in doubt. The only way is to invalidate its attributes, which fails
 * if it does not. */
static void settle_doubts(struct mount *mount)
{
    uint64_t now_ms = clock_ms();
    size_t count;
    if (now_ms < mount->unused->asked_ms + DOUBT_MS)
        return;
    mount->unused->asked_ms = now_ms;
    uint64_t *ids = inodes_doubted(mount->inodes, now_ms - DOUBT_MS, &count);
    for (size_t i = 0; i < count; i++)
        inodes_settle(mount->inodes, ids[i], now_ms - DOUBT_MS,
                      cache_forget_attr(mount, ids[i]) || versions_exist(mount->versions, ids[i]));
    free(ids);
}

/* --- unsubscribing --- */

/* An uncommitted file of this mount counts too, because the mount must remove it if no writer is left. */
static bool has_known_entry(struct mount *mount, uint64_t directory)
{
    struct node_stat stat;
    const struct node *node = state_node(client_lock(mount->client), directory);
    for (node = node ? node_first_child(node) : NULL; node; node = node_next_sibling(node)) {
        node_stat(node, &stat);
        if (inodes_known(mount->inodes, stat.id) ||
            (stat.unborn_of && stat.unborn_of == atomic_load(&mount->own_session)))
            break;
    }
    client_unlock(mount->client);
    return node;
}

static void set_needed(struct unused *unused, uint64_t id, bool is_needed)
{
    struct needed *needed = find_needed(unused, id);
    if (needed && !is_needed) {
        HASH_DEL(unused->needed, needed);
        free(needed);
    }
    if (needed || !is_needed)
        return;
    if (HASH_COUNT(unused->needed) >= LIMIT_SUBSCRIPTIONS) /* Some records may be for directories that are gone. */
        forget_all_needed(unused);
    needed = mem_new(sizeof *needed);
    needed->id = id;
    HASH_ADD(hh, unused->needed, id, sizeof needed->id, needed);
}

static bool is_unused(void *arg, uint64_t id)
{
    struct mount *mount = arg;
    if (id == mount->root || inodes_known(mount->inodes, id))
        return false;
    const bool needed = inodes_known_with_control(mount->inodes, id) || has_known_entry(mount, id);
    set_needed(mount->unused, id, needed);
    return !needed;
}

/* Notes a znode that the kernel has forgotten, and each directory that may have stayed subscribed only for it. */
static void note_forgotten(struct mount *mount, uint64_t id)
{
    struct unused *unused = mount->unused;
    note_id(&unused->ahead, control_is(id) ? control_id(id) : id);
    if (!unused->needed)
        return;
    for (const struct node *name = state_node(client_lock(mount->client), id); name; name = node_next_name(name))
        if (find_needed(unused, node_parent_id(name))) {
            set_needed(unused, node_parent_id(name), false);
            note_id(&unused->ahead, node_parent_id(name));
        }
    client_unlock(mount->client);
}

void unused_unsubscribe(struct mount *mount)
{
    struct unused *unused = mount->unused;
    size_t count;
    settle_doubts(mount);
    uint64_t *forgotten = inodes_take_forgotten(mount->inodes, &count);
    look_at_memory(mount);
    if (unused->stale.count)
        prune_stale(mount);
    for (size_t i = 0; i < count; i++)
        note_forgotten(mount, forgotten[i]);
    free(forgotten);
    if (unused->ahead.count)
        client_unsubscribe(mount->client, unused->ahead.list, unused->ahead.count, is_unused, mount);
    unused->ahead.count = 0;
}
