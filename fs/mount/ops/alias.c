#include "fs/mount/ops/alias.h"

#include <string.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/inode_dentry.h"
#include "fs/mount/cache/inode_path.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/processes/inquiry.h"

#define ALIAS_BIT (1ULL << 59) /* The higher bits belong to versions, unnamed files, the past and control files. */

bool alias_is(fuse_ino_t nodeid)
{
    return nodeid / ALIAS_BIT == 1;
}

fuse_ino_t alias_resolve(fuse_ino_t nodeid)
{
    return alias_is(nodeid) ? nodeid - ALIAS_BIT : nodeid;
}

/* Returns whether the kernel has found the znode last under another name. */
static bool has_moved(struct mount *mount, uint64_t parent, const char *name, uint64_t id)
{
    char known[LIMIT_NAME_BYTES + 1];
    uint64_t known_in = inodes_dentry(mount->inodes, id, known);
    if (!known_in)
        known_in = inodes_found_as(mount->inodes, id, known);
    return known_in && (known_in != parent || strcmp(known, name) != 0);
}

/* The event of a move needs the locks that a rename holds between its lookups, so only an unannounced move counts. If a
 * file has replaced a cached one, another thread can find the file first, so the inode remembers the move. */
static bool may_be_between_lookups(struct mount *mount, uint64_t parent, const char *name, const struct node_stat *stat)
{
    const uint64_t announced = ghosts_work(atomic_load(&mount->ghosts)) ? atomic_load(&mount->handover->announced) : 0;
    if (stat->change_zxid <= announced)
        return false;
    const bool moved = has_moved(mount, parent, name, stat->id);
    return stat->kind == KIND_DIRECTORY
               ? moved
               : inodes_found_moved(mount->inodes, stat->id, moved ? stat->change_zxid : 0) > announced;
}

bool alias_reply(fuse_req_t req, uint64_t parent, const char *name, const struct node_stat *stat)
{
    struct mount *mount = mount_of(req);
    const pid_t tid = fuse_req_ctx(req)->pid;
    if (!may_be_between_lookups(mount, parent, name, stat) || inquire_renames(tid) != ANSWER_YES)
        return false;
    inodes_set_aliased(mount->inodes, stat->id, tid);
    struct fuse_entry_param entry = {.ino = stat->id | ALIAS_BIT};
    inode_attr(mount, stat, &entry.attr);
    fuse_reply_entry(req, &entry);
    return true;
}

bool alias_is_used(fuse_req_t req, uint64_t parent, const char *name)
{
    struct mount *mount = mount_of(req);
    const pid_t tid = fuse_req_ctx(req)->pid;
    struct node_stat stat;
    return inodes_is_aliased(mount->inodes, parent, tid) ||
           (mount_child(mount, parent, name, &stat) && inodes_is_aliased(mount->inodes, stat.id, tid));
}

void alias_note_own_name(struct mount *mount, uint64_t parent, const char *name)
{
    struct node_stat stat;
    if (mount_child(mount, parent, name, &stat))
        inodes_found(mount->inodes, stat.id, 0, parent, name);
}
