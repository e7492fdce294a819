/* This file opens inodes for a ghost that may not use file handles. The ghost walks down from the mount's root, one
 * name at a time, and never enters another file system. It tells the handler which inode each lookup must find, so it
 * also reaches an inode that has been moved or removed in the tree.
 *
 * A lookup moves a directory in the kernel's cache to the name that was looked up. So the walk prefers the name that
 * the kernel has already (inode_dentry.h). Its second choice is the name in the view, as for any other process. An
 * inode with neither name is looked up in the root's .pact, if a process may be watching it. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/inode_dentry.h"
#include "fs/mount/cache/inode_path.h"
#include "fs/mount/events/ghost_thread.h"

enum { WALKS = 16 }; /* A name on the way may change during a walk. */

/* --- choosing a name. The caller holds ghosts.lock --- */

/* Returns whether a process has found another node under the name. A ghost's lookup would detach that node from the
 * name. */
static bool is_name_taken(struct mount *mount, const struct ghost_step *step)
{
    struct node_stat there;
    return mount_child(mount, step->parent, step->name, &there) && there.id != step->id &&
           inodes_known(mount->inodes, there.id);
}

static bool choose_dentry(struct mount *mount, struct ghost_step *step)
{
    step->parent = inodes_dentry(mount->inodes, step->id, step->name);
    return step->parent && !is_name_taken(mount, step);
}

/* Of a file's several names, the one that a process has used last is most likely watched. */
static bool choose_last_used(struct mount *mount, struct ghost_step *step)
{
    struct node_stat there;
    step->parent = inodes_found_as(mount->inodes, step->id, step->name);
    return step->parent && mount_child(mount, step->parent, step->name, &there) && there.id == step->id &&
           there.names > 1;
}

static bool choose_in_view(const struct ghosts *ghosts, struct ghost_step *step)
{
    step->parent = ghost_name_in_view(ghosts, step->id, step->name, NULL);
    return step->parent;
}

static void choose_control(struct ghost_step *step)
{
    const enum control kind = control_kind(step->id);
    const uint64_t directory = control_id(step->id);
    step->parent = kind == CONTROL_DIRECTORY ? directory : control_ino(CONTROL_DIRECTORY, directory);
    snprintf(step->name, sizeof step->name, "%s", control_file_name(kind));
}

static void choose_name(const struct ghosts *ghosts, struct ghost_step *step)
{
    struct mount *mount = ghosts->mount;
    if (control_is(step->id))
        choose_control(step);
    else if (!choose_dentry(mount, step) && !choose_last_used(mount, step) && !choose_in_view(ghosts, step) &&
             inodes_known(mount->inodes, step->id))
        step->parent = ghost_hidden(ghosts, step->id, step->name);
}

/* --- walking --- */

/* Sets the step's directory and name. The directory is 0 if the inode has no name. A thread that ghosts_stop has left
 * behind may outlive the mount, so the mount is read only while `stopping` is false. */
static void plan_step(struct ghosts *ghosts, struct ghost_step *step)
{
    step->parent = 0;
    mutex_lock(&ghosts->lock);
    if (!ghosts->stopping)
        choose_name(ghosts, step);
    mutex_unlock(&ghosts->lock);
}

bool ghost_step_is_current(struct ghosts *ghosts, const struct ghost_step *step)
{
    struct ghost_step now = {.id = step->id};
    plan_step(ghosts, &now);
    return now.parent == step->parent && !strcmp(now.name, step->name);
}

static void give_up_dentry(struct ghosts *ghosts, uint64_t id)
{
    mutex_lock(&ghosts->lock);
    if (!ghosts->stopping)
        inodes_drop_dentry(ghosts->mount->inodes, id);
    mutex_unlock(&ghosts->lock);
}

static void set_step(struct ghost_thread *thread, const struct ghost_step *step)
{
    mutex_lock(&thread->lock);
    thread->step = step;
    mutex_unlock(&thread->lock);
}

/* Returns -ESTALE if the kernel has cached the name for another inode. */
static int open_step(int at, const struct ghost_step *step, int flags)
{
    struct statx stat;
    const int fd = ghost_open_name(at, step->name, flags, 0);
    if (fd < 0)
        return fd == -ENOTDIR || fd == -EISDIR || fd == -ELOOP ? -ESTALE : fd;
    if (!statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO, &stat) &&
        inode_number_is_of(stat.stx_ino, step->id))
        return fd;
    close(fd);
    return -ESTALE;
}

static int walk_step(struct ghost_thread *thread, int at, const struct ghost_step *step, int flags)
{
    set_step(thread, step);
    int fd = open_step(at, step, flags);
    if (fd == -ESTALE) {
        ghost_look_up(at, step->name);
        fd = open_step(at, step, flags);
    }
    set_step(thread, NULL);
    return fd;
}

/* Returns -EINTR or -ESTALE if another walk may succeed. */
static int walk_once(struct ghost_thread *thread, uint64_t id, int flags, unsigned depth)
{
    struct ghost_step step = {.id = id};
    if (id == thread->ghosts->root)
        return ghost_open_name(AT_FDCWD, ".", flags, 0);
    plan_step(thread->ghosts, &step);
    if (!step.parent)
        return -EHOSTUNREACH;
    const int at = depth < LIMIT_DEPTH + 2 ? walk_once(thread, step.parent, O_PATH | O_DIRECTORY, depth + 1) : -ELOOP;
    if (at == -EHOSTUNREACH || at == -ELOOP) { /* Old names lead nowhere, or form a cycle with new names. */
        give_up_dentry(thread->ghosts, id);
        return ghost_step_is_current(thread->ghosts, &step) ? at : -EINTR;
    }
    if (at < 0)
        return at;
    const int fd = walk_step(thread, at, &step, flags);
    close(at);
    return fd;
}

int ghost_walk(struct ghost_thread *thread, uint64_t id, int flags)
{
    int fd = -EINTR;
    for (int i = 0; i < WALKS && (fd == -EINTR || fd == -ESTALE) && !thread->ghosts->stopping; i++)
        fd = walk_once(thread, id, flags, 0);
    return fd;
}
