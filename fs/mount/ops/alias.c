#include "fs/mount/ops/alias.h"

#include <errno.h>
#include <string.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/cache.h"
#include "fs/mount/cache/inode_dentry.h"
#include "fs/mount/cache/inode_path.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/ops/common/retry.h"
#include "fs/mount/processes/inquiry.h"
#include "proto/os/clock.h"

enum {
    DOUBT_MS = 20,  /* How long a lookup waits for a ghost. The lookup may itself be in the ghost's way. */
    ENTRY_MS = 250, /* How long the repetition waits, which holds no lock yet. */
};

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
    const bool moved = has_moved(mount, parent, name, stat->id);
    return stat->kind == KIND_DIRECTORY
               ? moved
               : inodes_found_moved(mount->inodes, stat->id, moved ? stat->change_zxid : 0) > announced;
}

/* The kernel repeats a call only once, so a call that may be the repetition must not be refused. Without ghosts nothing
 * would end the doubt, so the refusal has to suffice. */
static enum alias_verdict judge_hidden(struct mount *mount, uint64_t parent, uint64_t id, struct alias_doubt *doubt)
{
    const struct vacated_name vacated = inodes_vacated(mount->inodes, id, parent);
    const uint64_t now_ms = clock_ms();
    if (vacated.zxid <= announced_zxid(mount))
        return ALIAS_NEEDLESS;
    if (vacated.is_refused && !ghosts_work(atomic_load(&mount->ghosts))) {
        inodes_set_locked(mount->inodes, parent, vacated.zxid);
        return ALIAS_NEEDLESS;
    }
    if (!doubt->until_ms) {
        doubt->until_ms = now_ms + DOUBT_MS;
        doubt->is_repeated |= vacated.is_refused || now_ms < inodes_barred_ms(mount->inodes, parent, BAR_REFUSAL);
    }
    if (now_ms < doubt->until_ms)
        return ALIAS_WAIT;
    return doubt->is_repeated ? ALIAS_GIVE : ALIAS_REFUSE;
}

enum alias_verdict alias_judge(fuse_req_t req, uint64_t parent, const char *name, const struct node_stat *stat,
                               struct alias_doubt *doubt)
{
    struct mount *mount = mount_of(req);
    if (!may_be_between_lookups(mount, parent, name, stat))
        return ALIAS_NEEDLESS;
    const enum answer renames = doubt->until_ms ? ANSWER_UNKNOWN : inquire_renames(fuse_req_ctx(req)->pid);
    if (renames == ANSWER_UNKNOWN)
        return judge_hidden(mount, parent, stat->id, doubt);
    return renames == ANSWER_YES ? ALIAS_GIVE : ALIAS_NEEDLESS;
}

void alias_reply(fuse_req_t req, const struct node_stat *stat)
{
    struct mount *mount = mount_of(req);
    inodes_set_aliased(mount->inodes, stat->id, fuse_req_ctx(req)->pid);
    struct fuse_entry_param entry = {.ino = stat->id | ALIAS_BIT};
    inode_attr(mount, stat, &entry.attr);
    fuse_reply_entry(req, &entry);
}

/* The repetition could take the lock again before the ghost wakes. Without attributes, the kernel has to ask first. */
void alias_refuse(fuse_req_t req, uint64_t parent, uint64_t id)
{
    struct mount *mount = mount_of(req);
    inodes_set_refused(mount->inodes, id);
    inodes_bar(mount->inodes, parent, BAR_ENTRY, clock_ms() + ENTRY_MS);
    cache_forget_attr(mount, parent);
    retry_expect_by_name(req);
    fuse_reply_err(req, ESTALE);
}

void alias_note_repetition(struct mount *mount, fuse_ino_t directory)
{
    inodes_bar(mount->inodes, znode_of(mount, directory), BAR_REFUSAL, clock_ms() + PATH_STALL_MS);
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
