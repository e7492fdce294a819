/* This file opens inodes and directories for a ghost. It uses file handles where that is allowed, because a walk
 * (ghost_walk.c) costs a request for each level.
 *
 * A watch keeps an inode in the kernel, but not its name. A directory without a name cannot be opened by its handle.
 * The kernel would find the name by listing the directory above, and watchers would hear that. So the mount refuses
 * the kernel's lookup of "..", and the ghost looks up the name that the view has. A directory that has no name in the
 * view gets one in the root's .pact, where only ghosts find it. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "fs/mount/base/control_ino.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_nodeid.h"
#include "fs/mount/events/ghost_thread.h"

enum { HANDLE_TYPE = 0x81 }; /* FUSE's file handle: the node id's high and low halves, and a generation. */

int ghost_open_handle(fuse_ino_t ino, int flags)
{
    struct {
        unsigned bytes;
        int type;
        uint32_t words[3];
    } handle = {sizeof handle.words, HANDLE_TYPE, {(uint32_t)(ino >> 32), (uint32_t)ino, 0}};
    int fd = (int)syscall(SYS_open_by_handle_at, AT_FDCWD, &handle, flags | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

fuse_ino_t ghost_ino(const struct ghosts *ghosts, uint64_t id)
{
    return id == ghosts->root ? FUSE_ROOT_ID : id == ROOT_ID ? 0 : id;
}

int ghost_open_by_id(struct ghosts *ghosts, uint64_t id, int flags)
{
    fuse_ino_t nodeid = ghost_ino(ghosts, id);
    mutex_lock(&ghosts->lock);
    if (!ghosts->stopping) /* A thread that ghosts_stop has left behind may outlive the mount. */
        nodeid = inodes_nodeid(ghosts->mount->inodes, nodeid);
    mutex_unlock(&ghosts->lock);
    return ghost_open_handle(nodeid, flags);
}

int ghost_open_inode(struct ghost_thread *thread, uint64_t id, int flags)
{
    if (!thread->ghosts->walks)
        return ghost_open_by_id(thread->ghosts, id, flags);
    const int fd = ghost_walk(thread, id, flags);
    return fd == -EHOSTUNREACH ? -ESTALE : fd;
}

/* RESOLVE_BENEATH is left out, because it fails if the node is moved to another directory during the call. */
int ghost_open_name(int directory, const char *name, int flags, mode_t mode)
{
    struct open_how how = {.flags = (unsigned)(flags | O_NOFOLLOW | O_CLOEXEC),
                           .mode = mode,
                           .resolve = RESOLVE_NO_XDEV | RESOLVE_NO_SYMLINKS};
    int fd = (int)syscall(SYS_openat2, directory, name, &how, sizeof how);
    return fd < 0 ? -errno : fd;
}

/* The kernel looks a name up before it creates it. The mkdir creates nothing, because the name exists. */
void ghost_look_up(int directory, const char *name)
{
    mkdirat(directory, name, 0);
}

uint64_t ghost_hidden(const struct ghosts *ghosts, uint64_t id, char name[GHOST_HIDDEN_NAME_BYTES])
{
    snprintf(name, GHOST_HIDDEN_NAME_BYTES, "%" PRIu64, id);
    return control_ino(CONTROL_DIRECTORY, ghosts->root);
}

uint64_t ghost_name_in_view(const struct ghosts *ghosts, uint64_t id, char name[LIMIT_NAME_BYTES + 1], bool *outside)
{
    const struct state *state = client_lock(ghosts->mount->client);
    const struct node *node = state_node(state, id), *above = node;
    while (above && node_own_id(above) != ghosts->root)
        above = node_parent(state, above);
    const uint64_t parent = above && above != node ? node_parent_id(node) : 0;
    if (parent)
        snprintf(name, LIMIT_NAME_BYTES + 1, "%s", (const char *)node_name(node).at);
    if (outside)
        *outside = node && !above;
    client_unlock(ghosts->mount->client);
    return parent;
}

/* --- directories --- */

struct place {
    uint64_t parent; /* 0 if the view does not have the directory below the mount's root. */
    char name[LIMIT_NAME_BYTES + 1];
    bool outside; /* The view has the directory, but outside root=/sub. */
    bool known;   /* a process may be watching it */
};

/* A thread that ghosts_stop has left behind may outlive the mount, so the mount is read only while `stopping` is
 * false. */
static void find_place(struct ghosts *ghosts, uint64_t id, struct place *place)
{
    *place = (struct place){0};
    mutex_lock(&ghosts->lock);
    if (!ghosts->stopping) {
        place->parent = ghost_name_in_view(ghosts, id, place->name, &place->outside);
        place->known = inodes_known(ghosts->mount->inodes, id);
    }
    mutex_unlock(&ghosts->lock);
}

bool ghost_is_outside(struct ghosts *ghosts, uint64_t id)
{
    struct place place;
    find_place(ghosts, id, &place);
    return place.outside;
}

static int open_by_handle(struct ghosts *ghosts, uint64_t id, unsigned depth);

/* The name may lead to another directory by now, so the directory is opened by its handle again. */
static int open_by_name(struct ghosts *ghosts, uint64_t id, uint64_t parent, const char *name, unsigned depth)
{
    const int at = open_by_handle(ghosts, parent, depth + 1);
    if (at < 0)
        return at;
    const int named = ghost_open_name(at, name, O_PATH | O_DIRECTORY, 0);
    const int fd = ghost_open_by_id(ghosts, id, O_PATH | O_DIRECTORY);
    if (named >= 0)
        close(named);
    close(at);
    return fd;
}

static int open_by_handle(struct ghosts *ghosts, uint64_t id, unsigned depth)
{
    struct place place;
    char hidden_name[GHOST_HIDDEN_NAME_BYTES];
    if (control_is(id))
        return ghost_open_name(AT_FDCWD, CONTROL_NAME, O_PATH | O_DIRECTORY, 0);
    int fd = ghost_open_by_id(ghosts, id, O_PATH | O_DIRECTORY);
    if (fd != -ESTALE || depth > LIMIT_DEPTH) /* Concurrent renames can make the walk loop. */
        return fd;
    find_place(ghosts, id, &place);
    fd = place.parent ? open_by_name(ghosts, id, place.parent, place.name, depth) : -EHOSTUNREACH;
    if (fd < 0 && place.known && !depth)
        fd = open_by_name(ghosts, id, ghost_hidden(ghosts, id, hidden_name), hidden_name, depth);
    return fd;
}

int ghost_open_directory(struct ghost_thread *thread, uint64_t id)
{
    return thread->ghosts->walks ? ghost_walk(thread, id, O_PATH | O_DIRECTORY) : open_by_handle(thread->ghosts, id, 0);
}
