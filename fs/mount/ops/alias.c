#include "fs/mount/ops/alias.h"

#include <string.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/cache/cache.h"
#include "fs/mount/cache/inode_dentry.h"
#include "fs/mount/cache/inode_path.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/ops/common/retry.h"
#include "fs/mount/processes/inquiry.h"
#include "proto/os/clock.h"

/* If the kernel has found the znode last under another name, returns the directory of that name. Otherwise returns 0.
 */
static uint64_t moved_from(struct mount *mount, uint64_t parent, const char *name, uint64_t id)
{
    char known[LIMIT_NAME_BYTES + 1];
    uint64_t known_in = inodes_dentry(mount->inodes, id, known);
    if (!known_in)
        known_in = inodes_found_as(mount->inodes, id, known);
    return known_in == parent && !strcmp(known, name) ? 0 : known_in;
}

static uint64_t announced_zxid(struct mount *mount)
{
    return ghosts_work(atomic_load(&mount->ghosts)) ? atomic_load(&mount->handover->announced) : 0;
}

/* The event of a move needs the locks that a rename holds between its lookups, so only an unannounced move counts. If a
 * file has replaced a cached one, another thread can find the file first, so the inode remembers the move. */
static bool may_be_between_lookups(struct mount *mount, uint64_t parent, const char *name, const struct node_stat *stat)
{
    const uint64_t announced = announced_zxid(mount);
    if (stat->change_zxid <= announced)
        return false;
    const bool moved = moved_from(mount, parent, name, stat->id);
    return stat->kind == KIND_DIRECTORY
               ? moved
               : inodes_found_moved(mount->inodes, stat->id, moved ? stat->change_zxid : 0) > announced;
}

/* Callers in other pid namespaces share one thread number, and can end each other's expectation. But the name of a call
 * that got ESTALE also stays uncached for a while. */
static bool may_repeat_call(fuse_req_t req, uint64_t id)
{
    return retry_peek(req, 0) != RETRY_NONE || clock_ms() < inodes_barred_ms(mount_of(req)->inodes, id, BAR_NAME);
}

/* The kernel cannot give a directory another parent during a rename, and fails that lookup with ESTALE. That makes an
 * alias needless, unless the kernel has already repeated the call. Without ghosts, only time ends the doubt. */
static enum alias_need judge_hidden(fuse_req_t req, uint64_t parent, const char *name, const struct node_stat *stat)
{
    struct mount *mount = mount_of(req);
    const struct vacated_name vacated = inodes_vacated(mount->inodes, stat->id, parent);
    const bool changes_parent = stat->kind == KIND_DIRECTORY && moved_from(mount, parent, name, stat->id) != parent;
    if (vacated.zxid <= announced_zxid(mount) || (changes_parent && !may_repeat_call(req, stat->id)))
        return ALIAS_NEEDLESS;
    if (ghosts_work(atomic_load(&mount->ghosts)))
        return ALIAS_DOUBTFUL;
    return clock_ms() < vacated.at_ms + (uint64_t)(CACHE_S * 1000) + PATH_STALL_MS ? ALIAS_NEEDED : ALIAS_NEEDLESS;
}

enum alias_need alias_judge(fuse_req_t req, uint64_t parent, const char *name, const struct node_stat *stat)
{
    struct mount *mount = mount_of(req);
    if (!may_be_between_lookups(mount, parent, name, stat))
        return ALIAS_NEEDLESS;
    const enum answer renames = inquire_renames(fuse_req_ctx(req)->pid);
    if (renames == ANSWER_UNKNOWN)
        return judge_hidden(req, parent, name, stat);
    return renames == ANSWER_YES ? ALIAS_NEEDED : ALIAS_NEEDLESS;
}

/* The inode itself keeps its old name in the kernel. It would also keep its cached attributes after a write through the
 * alias. */
fuse_ino_t alias_found(fuse_req_t req, uint64_t parent, const char *name, uint64_t id)
{
    struct mount *mount = mount_of(req);
    char old_name[LIMIT_NAME_BYTES + 1];
    const uint64_t old_parent = inodes_found_as(mount->inodes, id, old_name);
    if (old_parent)
        inodes_begin_dentry(mount->inodes, id, old_parent, old_name);
    const fuse_ino_t alias = inodes_found_alias(mount->inodes, id, fuse_req_ctx(req)->pid, parent, name);
    cache_forget_attr(mount, id);
    return alias;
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
