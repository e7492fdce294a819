/* This file announces what changed while there was no worker, between the last announced change and the tree that the
 * new worker starts with. It is needed only if the replica no longer has those changes (client_hold). The old
 * tree is lost, but the kernel has what matters: the path of each inode that may be watched. So for every inode that
 * changed since, we open it by number and read the descriptor's path. The rest follows from the zxids of the znodes.
 *
 *   the kernel has it at  the tree has it at  announced
 *   a name                nowhere             DELETE
 *   a name                another             RENAME
 *   the same, or none     a name, new         CREATE
 *   not at all            a name, new there   CREATE, where the directory may be watched
 *   not at all            nowhere             nothing: nobody has the name
 *
 * Changes of content and attributes are announced too. Some may have been announced already: twice is better than
 * never. A removed name that the kernel does not have leaves no trace but its directory's pzxid. So a directory that
 * gained or lost names gets an ATTRIB event, and its watchers look again.
 *
 * A process that may not use file handles cannot learn where the kernel has an inode. It announces no removals and no
 * renames, so watchers hear of those only by that ATTRIB event. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uthash.h>

#include "fs/mount/cache/inode.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/events/ghost_thread.h"
#include "proto/base/memory.h"
#include "replica/state/apply/changes.h"

enum { BATCH = 256 }; /* znodes looked at under one lock of the tree */

/* An inode that the kernel knows, and that has changed. */
struct known {
    uint64_t id;
    enum node_kind kind;
    bool there;    /* in the tree */
    bool unhashed; /* the kernel has expired the name, or taken it away */
    bool nameless; /* the kernel has the inode, and no name for it */
    char *path;    /* where the kernel has it, from the mount's root; NULL: nowhere */
    UT_hash_handle hh, hh_path;
};

struct catching {
    struct ghosts *ghosts;
    struct mount *mount;
    uint64_t since;         /* zxid */
    uint64_t content_since; /* of content less: what was resting has not been announced (ghost_queue.h) */
    size_t base;            /* bytes of a path before the mount's root */
    struct known *by_id, *by_path;
    struct changes changes;
};

static uint64_t last_change(const struct node_stat *stat)
{
    return stat->pzxid > stat->change_zxid ? stat->pzxid : stat->change_zxid;
}

/* --- what has changed --- */

static void add_known(struct catching *catching, uint64_t id, bool there, enum node_kind kind)
{
    struct known *known = mem_new(sizeof *known);
    *known = (struct known){.id = id, .there = there, .kind = kind};
    HASH_ADD(hh, catching->by_id, id, sizeof known->id, known);
}

static void find_changed(struct catching *catching)
{
    struct mount *mount = catching->mount;
    struct node_stat stat;
    uint64_t id = 0;
    bool more = true;
    catching->changes.zxid = state_zxid(client_lock(mount->client));
    client_unlock(mount->client);
    add_known(catching, mount->root, true, KIND_DIRECTORY);
    while (more) {
        const struct state *state = client_lock(mount->client);
        for (size_t i = 0; i < BATCH && (more = inodes_next_left(mount->inodes, &id)); i++) {
            const struct node *node = state_node(state, id);
            if (node)
                node_stat(node, &stat);
            if (id != mount->root && (!node || last_change(&stat) > catching->content_since))
                add_known(catching, id, node, node ? stat.kind : KIND_FILE);
        }
        client_unlock(mount->client);
    }
}

/* --- where the kernel has it --- */

/* Returns the descriptor's path, or its last path if it was unhashed; NULL if it has none. The caller frees it. */
static char *path_of(const struct catching *catching, int fd, bool *unhashed)
{
    char link[64], path[PATH_MAX];
    const char *deleted = " (deleted)";
    snprintf(link, sizeof link, "/proc/thread-self/fd/%d", fd);
    ssize_t len = readlink(link, path, sizeof path - 1);
    if (len <= (ssize_t)catching->base)
        return len >= 0 ? strdup("") : NULL;
    path[len] = 0;
    size_t end = (size_t)len - strlen(deleted);
    *unhashed = len > (ssize_t)strlen(deleted) && !strcmp(path + end, deleted);
    if (*unhashed)
        path[end] = 0;
    if (strlen(path) <= catching->base)
        return NULL;
    return strdup(path + catching->base);
}

static void find_kernel_path(struct catching *catching, struct known *known)
{
    struct statx stat;
    int fd = known->id == catching->mount->root ? -1 : ghost_open_by_id(catching->ghosts, known->id, O_PATH);
    known->path = fd >= 0 ? path_of(catching, fd, &known->unhashed) : NULL;
    if (fd < 0 && known->id == catching->mount->root)
        known->path = strdup("");
    else if (fd >= 0 && !known->there && !statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE, &stat))
        known->kind = S_ISDIR(stat.stx_mode) ? KIND_DIRECTORY : S_ISLNK(stat.stx_mode) ? KIND_SYMLINK : KIND_FILE;
    known->nameless = fd >= 0 && (!known->path || !known->path[strspn(known->path, "/")]);
    if (fd >= 0)
        close(fd);
    if (known->path && !known->unhashed)
        HASH_ADD_KEYPTR(hh_path, catching->by_path, known->path, strlen(known->path), known);
}

/* Returns false if the mount is about to go; it must not be touched any more then. */
static bool find_paths(struct catching *catching)
{
    struct known *known;
    char root[PATH_MAX];
    ssize_t len = readlink("/proc/thread-self/cwd", root, sizeof root);
    catching->base = len > 1 ? (size_t)len : 0; /* "/": that of the clone */
    for (known = catching->by_id; known && !atomic_load(&catching->ghosts->stopping); known = known->hh.next)
        find_kernel_path(catching, known);
    return !atomic_load(&catching->ghosts->stopping);
}

/* Returns the directory in which the kernel has the inode, or 0 if that is unknown. If the inode has moved, that
 * directory has changed too, so it is in the table. *name points into known->path. */
static uint64_t place_in_kernel(const struct catching *catching, const struct known *known, const char **name)
{
    const char *slash = known->path ? strrchr(known->path, '/') : NULL;
    struct known *parent;
    if (!slash || known->nameless)
        return 0;
    *name = slash + 1;
    HASH_FIND(hh_path, catching->by_path, known->path, (size_t)(slash - known->path), parent);
    return parent ? parent->id : 0;
}

/* --- what is announced --- */

/* Adds a change under the node's given name, treated as its only one, because the kernel may know no other. */
static struct change *add_change(struct catching *catching, enum change_kind kind, const struct node *node)
{
    struct change *change = changes_add(&catching->changes, kind, node);
    change->name_id = 0;
    return change;
}

/* Whether a file has this name, which may be one of several. */
static bool has_name(const struct state *state, const struct node_stat *stat, uint64_t parent, const char *name)
{
    const struct node *directory = state_node(state, parent);
    const struct node *node = directory ? node_child(state, directory, name, strlen(name)) : NULL;
    struct node_stat there;
    if (node)
        node_stat(node, &there);
    return node && there.id == stat->id;
}

/* The tree is locked. */
static void announce_there(struct catching *catching, const struct known *known, const struct state *state,
                           const struct node *node, const struct node_stat *stat)
{
    const char *before = NULL;
    uint64_t parent = known->unhashed ? 0 : place_in_kernel(catching, known, &before);
    bool moved = parent && !has_name(state, stat, parent, before);
    if (moved) {
        struct change *change = add_change(catching, CHANGE_RENAME, node);
        change->to_parent = change->parent;
        change->to_name = change->name;
        change->parent = parent;
        change->name = changes_name((struct bytes){before, strlen(before)});
    } else if (stat->czxid > catching->since && known->id != catching->mount->root) {
        add_change(catching, CHANGE_CREATE, node);
    }
    if (stat->mzxid > catching->content_since)
        add_change(catching, CHANGE_DATA, node);
    bool told = stat->mzxid > catching->since && stat->kind != KIND_DIRECTORY; /* its data is a file of its own */
    if (!told && last_change(stat) > catching->since && stat->czxid <= catching->since)
        add_change(catching, CHANGE_ATTR, node);
}

/* Announces a removal. That of a file that is still open may have been announced already, so it is repeated only if no
 * other node has the name. An inode that only a watch keeps has no name, and is removed from the hidden directory. */
static void announce_gone(struct catching *catching, const struct known *known)
{
    char hidden_name[GHOST_HIDDEN_NAME_BYTES];
    const char *name = NULL;
    struct node_stat now;
    uint64_t parent = place_in_kernel(catching, known, &name);
    if (known->nameless) {
        parent = ghost_hidden(catching->ghosts, known->id, hidden_name);
        name = hidden_name;
    }
    if (!parent || (known->unhashed && mount_child(catching->mount, parent, name, &now)))
        return;
    struct change *change = changes_add(&catching->changes, CHANGE_DELETE, NULL);
    change->node_kind = known->kind;
    change->id = known->id;
    change->parent = parent;
    change->name = changes_name((struct bytes){name, strlen(name)});
}

/* Returns whether a name is new in its directory. The only sign that a node was moved there is that the directory's
 * names last changed no earlier than the node's own last change, by a move or of its attributes. */
static bool is_new(const struct catching *catching, const struct node_stat *directory, const struct node_stat *stat)
{
    if (stat->czxid > catching->since)
        return true;
    return stat->change_zxid > catching->since && stat->change_zxid != stat->mzxid &&
           directory->pzxid >= stat->change_zxid;
}

/* Announces the children that the kernel does not know and that were created, born, moved here or changed. */
static void announce_children(struct catching *catching, const struct node *directory)
{
    const struct node *node = node_first_child(directory);
    struct node_stat parent, stat;
    node_stat(directory, &parent);
    for (; node; node = node_next_sibling(node)) {
        node_stat(node, &stat);
        bool is_link = node_name_id(node) != stat.id;
        if (stat.change_zxid <= catching->content_since || is_link || inodes_known(catching->mount->inodes, stat.id))
            continue;
        if (is_new(catching, &parent, &stat))
            add_change(catching, CHANGE_CREATE, node);
        else if (stat.mzxid > catching->content_since)
            add_change(catching, CHANGE_DATA, node);
        else if (stat.change_zxid > catching->since)
            add_change(catching, CHANGE_ATTR, node);
    }
}

static void announce_known(struct catching *catching, const struct known *known)
{
    struct mount *mount = catching->mount;
    struct node_stat stat;
    const struct state *state = client_lock(mount->client);
    const struct node *node = state_node(state, known->id);
    if (node) {
        node_stat(node, &stat);
        announce_there(catching, known, state, node, &stat);
    }
    client_unlock(mount->client);
    if (!node)
        announce_gone(catching, known);
}

static void announce_names(struct catching *catching)
{
    struct mount *mount = catching->mount;
    uint64_t id = 0;
    while (inodes_next_left(mount->inodes, &id)) {
        const struct state *state = client_lock(mount->client);
        const struct node *node = state_node(state, id);
        if (node)
            announce_children(catching, node);
        client_unlock(mount->client);
    }
}

static void free_known(struct catching *catching)
{
    struct known *known, *next;
    HASH_CLEAR(hh_path, catching->by_path);
    HASH_ITER(hh, catching->by_id, known, next)
    {
        HASH_DEL(catching->by_id, known);
        free(known->path);
        free(known);
    }
}

static void catch_up(struct ghosts *ghosts)
{
    struct catching catching = {
        .ghosts = ghosts, .mount = ghosts->mount, .since = atomic_load(&ghosts->mount->handover->announced)};
    uint64_t resting = atomic_load(&ghosts->mount->handover->resting);
    catching.content_since = resting && resting <= catching.since ? resting - 1 : catching.since;
    if (ghosts->place < 0 && chdir(ghosts->mountpoint) < 0)
        return;
    find_changed(&catching);
    if (find_paths(&catching)) {
        for (const struct known *known = catching.by_id; known; known = known->hh.next)
            announce_known(&catching, known);
        announce_names(&catching);
        ghosts_announce_difference(ghosts, &catching.changes);
    }
    changes_free(&catching.changes);
    free_known(&catching);
}

void *ghosts_catch_up(void *arg)
{
    struct ghosts *ghosts = arg;
    if (ghosts_separate(ghosts))
        catch_up(ghosts);
    mutex_lock(&ghosts->lock);
    ghosts->catching_up = false;
    ghosts_note_announced(ghosts);
    ghosts_end_thread(ghosts);
    return NULL;
}
