#include "fs/mount/cache/submounts.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/base/mount.h"
#include "proto/base/memory.h"

/* A place where this file system is mounted: the mount itself, or a bind mount of a part of it. */
struct mine {
    long long id;
    char *root, *point;
    struct mine *next;
};

static void add_mine(struct mine **list, const struct mountinfo *line)
{
    struct mine *mine = mem_new(sizeof *mine);
    mine->id = line->id;
    mine->root = strdup(line->root);
    mine->point = strdup(line->point);
    mine->next = *list;
    *list = mine;
}

static void free_mine(struct mine *list)
{
    while (list) {
        struct mine *next = list->next;
        free(list->root);
        free(list->point);
        free(list);
        list = next;
    }
}

/* Records the path, from our root, of a file system that is mounted inside `mine`. */
static void add_path(struct ghost_mounts *mounts, const struct mine *mine, const struct mountinfo *line)
{
    size_t skip = mine->point ? strlen(mine->point) : 0;
    char *path = NULL;
    if (!mine->root || !mine->point || strncmp(line->point, mine->point, skip) != 0 ||
        asprintf(&path, "%s%s", mine->root, line->point + skip) < 0) {
        mounts->unknown = true;
        return;
    }
    mounts->paths = mem_grow(mounts->paths, (mounts->count + 1) * sizeof *mounts->paths);
    mounts->paths[mounts->count++] = path;
}

static void forget_paths(struct ghost_mounts *mounts)
{
    while (mounts->count)
        free(mounts->paths[--mounts->count]);
    free(mounts->paths);
    mounts->paths = NULL;
    mounts->unknown = false;
}

static void read_table(struct ghost_mounts *mounts, dev_t device)
{
    struct mountinfo *table = &mounts->table;
    struct mine *list = NULL;
    forget_paths(mounts);
    rewind(table->file);
    while (mountinfo_next(table))
        if (table->device == device)
            add_mine(&list, table);
    rewind(table->file);
    while (mountinfo_next(table))
        for (const struct mine *mine = list; mine; mine = mine->next)
            if (mine->id == table->parent)
                add_path(mounts, mine, table);
    free_mine(list);
}

void ghost_mounts_update(struct ghost_mounts *mounts, dev_t device)
{
    bool fresh = !mounts->table.file;
    if (fresh && !mountinfo_open(&mounts->table, 0)) {
        mounts->unknown = true;
        return;
    }
    struct pollfd changed = {.fd = fileno(mounts->table.file), .events = POLLPRI};
    if (poll(&changed, 1, 0) > 0 || fresh)
        read_table(mounts, device);
}

static bool shares_namespace(pid_t pid)
{
    char path[32];
    struct stat ours, its;
    snprintf(path, sizeof path, "/proc/%d/ns/mnt", pid);
    return !pid || (stat("/proc/self/ns/mnt", &ours) == 0 && stat(path, &its) == 0 && ours.st_ino == its.st_ino);
}

/* The kernel takes longer to print a table than to serve a write, but it tells when our own table changes. */
static bool has_own_submounts(dev_t device)
{
    static struct mutex lock = {PTHREAD_MUTEX_INITIALIZER, RANK_SUBMOUNTS};
    static struct ghost_mounts own; /* A process serves one mount. */
    mutex_lock(&lock);
    ghost_mounts_update(&own, device);
    const bool has = own.count || own.unknown;
    mutex_unlock(&lock);
    return has;
}

void ghost_mounts_of(struct ghost_mounts *mounts, pid_t pid, dev_t device)
{
    if ((!shares_namespace(pid) || has_own_submounts(device)) && mountinfo_open(&mounts->table, pid))
        read_table(mounts, device);
}

void ghost_mounts_free(struct ghost_mounts *mounts)
{
    forget_paths(mounts);
    mountinfo_close(&mounts->table);
}

/* Returns whether the znode is a component of `path`, which starts at the mount's root. */
static bool on_the_way(const struct mount *mount, const struct state *state, const char *path, uint64_t id)
{
    const struct node *node = state_node(state, mount->root);
    struct node_stat stat;
    for (;;) {
        path += strspn(path, "/");
        size_t len = strcspn(path, "/");
        if (!node || !len)
            return false;
        node = node_child(state, node, path, len);
        if (!node)
            return false;
        node_stat(node, &stat);
        if (stat.id == id)
            return true;
        path += len;
    }
}

bool ghost_mounts_below(const struct ghost_mounts *mounts, struct mount *mount, uint64_t id)
{
    bool below = mounts->unknown;
    if (!mounts->count || below)
        return below;
    const struct state *state = client_lock(mount->client);
    for (size_t i = 0; i < mounts->count && !below; i++)
        below = on_the_way(mount, state, mounts->paths[i], id);
    client_unlock(mount->client);
    return below;
}
