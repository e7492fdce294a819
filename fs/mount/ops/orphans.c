#include "fs/mount/ops/orphans.h"

#include <pthread.h>
#include <stdlib.h>

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/ops/ops.h"
#include "proto/base/memory.h"
#include "replica/os/clock.h"

/* After a reconnect or under a new worker, the view can show a file shortly before its create is answered. */
enum { SWEEP_MS = 500 };

struct watched {
    uint64_t id;
    bool was_closed; /* The file had no handle at the previous sweep. */
};

struct watch_list {
    struct watched *files;
    size_t count, capacity;
};

struct orphans {
    pthread_mutex_t lock; /* Protects `list`. No other lock is taken under it. */
    struct watch_list list;
    uint64_t swept_ms;
};

struct orphans *orphans_new(void)
{
    struct orphans *orphans = mem_new(sizeof *orphans);
    pthread_mutex_init(&orphans->lock, NULL);
    return orphans;
}

void orphans_free(struct orphans *orphans)
{
    pthread_mutex_destroy(&orphans->lock);
    free(orphans->list.files);
    free(orphans);
}

static void add_watched(struct orphans *orphans, struct watched file)
{
    struct watch_list *list = &orphans->list;
    pthread_mutex_lock(&orphans->lock);
    list->files = mem_reserve(list->files, &list->capacity, list->count + 1, sizeof *list->files);
    list->files[list->count++] = file;
    pthread_mutex_unlock(&orphans->lock);
}

/* Empties the list. The caller frees the files. */
static struct watch_list take_list(struct orphans *orphans)
{
    pthread_mutex_lock(&orphans->lock);
    const struct watch_list list = orphans->list;
    orphans->list = (struct watch_list){0};
    pthread_mutex_unlock(&orphans->lock);
    return list;
}

void orphans_watch(struct orphans *orphans, uint64_t id)
{
    add_watched(orphans, (struct watched){.id = id});
}

/* A file that is still to be watched, and the mount that watches it. */
struct late_file {
    struct mount *mount;
    uint64_t id;
};

static void watch_subscribed(void *arg, const struct result *result)
{
    const struct late_file file = *(struct late_file *)arg;
    free(arg);
    (void)result;
    orphans_watch(file.mount->orphans, file.id);
}

void orphans_created_late(struct mount *mount, uint64_t id)
{
    struct late_file *file = mem_alloc(sizeof *file);
    *file = (struct late_file){mount, id};
    client_subscribe(mount->client, SUBSCRIBE_NODE, id, watch_subscribed, file);
}

void orphans_changed(struct mount *mount, const struct changes *changes)
{
    if (changes->session != atomic_load(&mount->own_session))
        return;
    for (size_t i = 0; i < changes->count; i++)
        if (changes->list[i].kind == CHANGE_CREATE && changes->list[i].unborn)
            orphans_watch(mount->orphans, changes->list[i].id);
}

/* The list may have files of other sessions, because the mount may not know its session yet. The sweep drops those. */
void orphans_replaced(struct mount *mount)
{
    const struct node *node;
    struct node_stat stat;
    free(take_list(mount->orphans).files);
    const struct state *state = client_lock(mount->client);
    for (uint64_t cursor = 0; (node = state_each_node(state, &cursor));) {
        node_stat(node, &stat);
        if (stat.unborn_of)
            orphans_watch(mount->orphans, stat.id);
    }
    client_unlock(mount->client);
}

/* The file stays in the list, so a request that fails is repeated at a later sweep. */
static void ignore_result(void *arg, const struct result *result)
{
    (void)arg;
    (void)result;
}

/* A handle of our own removes the file as a killed writer's handle would. That keeps new writers out meanwhile. */
static void remove_orphan(struct mount *mount, uint64_t id)
{
    struct handle *handle = handle_new(mount, inode_of(mount, id), false);
    if (!handle)
        return;
    (void)handle_open(handle, NULL, 0, true);
    io_close(mount, handle->fh);
}

/* If the file has changed since its creation, another host may have opened it and may still write to it. Such a file
 * must not be removed, so it is committed empty. */
static void settle_orphan(struct mount *mount, const struct node_stat *stat)
{
    const struct request commit = {.kind = OP_WRITE, .write = {.at = {.id = stat->id}, .version = NO_VERSION_CHECK}};
    if (stat->change_zxid == stat->czxid)
        remove_orphan(mount, stat->id);
    else
        client_submit(mount->client, &commit, ignore_result, NULL);
}

void orphans_sweep(struct mount *mount)
{
    struct orphans *orphans = mount->orphans;
    const uint64_t now_ms = clock_ms(), session = atomic_load(&mount->own_session);
    struct node_stat stat;
    if (now_ms - orphans->swept_ms < SWEEP_MS || !session || mount_writable(mount) != ERR_OK)
        return;
    orphans->swept_ms = now_ms;
    const struct watch_list list = take_list(orphans);
    for (size_t i = 0; i < list.count; i++) {
        const struct watched file = list.files[i];
        if (mount_stat(mount, file.id, &stat) != ERR_OK || stat.unborn_of != session)
            continue;
        const bool closed = !files_is_open(mount->files, inode_of(mount, file.id));
        if (closed && file.was_closed)
            settle_orphan(mount, &stat);
        add_watched(orphans, (struct watched){file.id, closed && !file.was_closed});
    }
    free(list.files);
}
