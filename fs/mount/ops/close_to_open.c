#include "fs/mount/ops/close_to_open.h"

#include <errno.h>

#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/cache.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_path.h"
#include "fs/mount/files/file.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/ops/common/access.h"
#include "fs/mount/ops/common/retry.h"
#include "fs/mount/processes/inquiry.h"
#include "fs/mount/processes/process.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "replica/state/base/hash.h"

enum { LOST_NAMES = 1024 }; /* Names share these slots, and the latest wins. */

/* The gate of cache.h guards them. */
struct lost_names {
    struct lost_name {
        uint64_t hash, ms;
    } slots[LOST_NAMES];
};

/* A change has the replicas check its path. A read relies on the recent moves alone, so a read looks further back. */
static uint64_t trail_start_ms(void)
{
    const uint64_t now_ms = clock_ms();
    return now_ms - number_min(now_ms, PATH_STALL_MS);
}

static void begin_trail(fuse_req_t req, struct trail *trail)
{
    routes_take_links(mount_of(req)->routes, fuse_req_ctx(req)->pid, trail);
    trail->began_ms = trail_start_ms();
}

/* Ends the trail at the znode. Nothing moves the mount's root. */
static void end_trail(const struct mount *mount, struct trail *trail, uint64_t id)
{
    if (id != mount->root)
        trail->ids[trail->count++] = id;
}

/* --- opens --- */

bool close_to_open_gives_up(struct mount *mount, const struct result *result)
{
    const bool gives_up = mount->close_to_open && result->code == ERR_NO_QUORUM;
    if (gives_up)
        stale_reads_count(&mount->stale_reads);
    return gives_up;
}

bool close_to_open_checks_writer(fuse_req_t req, const struct node_stat *file, int flags)
{
    const struct mount *mount = mount_of(req);
    return mount->linearizable || (mount->close_to_open && fuse_req_ctx(req)->uid != 0) ||
           access_check(req, file, access_of_flags(flags)) != ERR_OK;
}

struct open_sync {
    struct opening opening; /* It comes first, so that `again` can take the call's copy for an opening. */
    uint64_t id;
    struct node_stat before; /* Its id is 0 if the rights need no check. */
};

/* Returns whether the sync has brought another mode or owner than those of `before`, and sets *now. */
static bool has_other_access(struct mount *mount, const struct node_stat *before, struct node_stat *now)
{
    return before->id && mount_stat(mount, before->id, now) == ERR_OK &&
           (now->mode != before->mode || now->uid != before->uid || now->gid != before->gid);
}

/* Returns whether the sync has brought a mode or an owner that forbids the open. The kernel cannot have seen them. */
static bool has_lost_rights(const struct call *call, const struct open_sync *sync)
{
    struct node_stat now;
    return has_other_access(call->mount, &sync->before, &now) &&
           access_allowed(call->req, &now, access_of_flags(sync->opening.fi.flags)) != ERR_OK;
}

static void finish_open_sync(struct call *call, const struct result *result)
{
    const struct open_sync *sync = call->copy;
    const struct opening *opening = &sync->opening;
    if (result->code != ERR_OK && !close_to_open_gives_up(call->mount, result)) {
        reply_code(call->req, result->code);
    } else if (result->code == ERR_OK && !opening->current && routes_have_moved(call->mount, &opening->trail)) {
        retry_expect(call->req, sync->id);
        send_reply_err(call->req, ESTALE);
    } else if (has_lost_rights(call, sync)) {
        reply_code(call->req, ERR_ACCESS);
    } else {
        call->again(call);
    }
}

/* Even a path that is known to be current needs a sync. The thread may be reopening a descriptor long after its
 * lookup. */
void close_to_open_sync(fuse_req_t req, struct opening *opening, uint64_t id, void (*again)(struct call *call))
{
    struct call *call = call_new(req, finish_open_sync);
    const enum retry retry = retry_take(req, id);
    opening->current = retry == RETRY_CURRENT || (retry == RETRY_EXPECTED && id == call->mount->root);
    begin_trail(req, &opening->trail);
    opening->trail.follows_estale = retry != RETRY_NONE;
    end_trail(call->mount, &opening->trail, id);
    struct open_sync sync = {.opening = *opening, .id = id};
    call->again = again;
    if (!control_is(opening->ino))
        mount_stat(call->mount, id, &sync.before);
    call_sync_or_give_up(call_with(call, &sync, sizeof sync));
}

/* --- refusals --- */

/* The kernel discards the reply to a GETATTR if a change has invalidated the inode since the request. It would then
 * judge by the old mode and owner, so it has to repeat the call. */
static void repeat_call(fuse_req_t req, uint64_t id)
{
    retry_expect(req, id);
    send_reply_err(req, ESTALE);
}

struct refusal_sync {
    struct trail trail;
    struct node_stat before;
};

/* After any other error of the sync, the kernel decides by the view's attributes, which is at worst a refusal. */
static void finish_refusal_sync(struct call *call, const struct result *result)
{
    const struct refusal_sync *sync = call->copy;
    struct node_stat now;
    close_to_open_gives_up(call->mount, result);
    if (result->code == ERR_OK && !sync->trail.repeated &&
        (has_other_access(call->mount, &sync->before, &now) || routes_have_moved(call->mount, &sync->trail)))
        repeat_call(call->req, znode_of(call->mount, call->ino));
    else
        call->again(call);
}

/* Returns whether the view's attributes refuse a call with these rights (caller_open_rights). A directory may also be
 * one that the path passes through. */
static bool would_refuse(fuse_req_t req, const struct node_stat *stat, int rights)
{
    const int needed = rights | (stat->kind == KIND_DIRECTORY ? X_OK : 0);
    return access_allowed(req, stat, needed) != ERR_OK;
}

/* Returns the rights whose refusal by the view is doubted. Without consistency=open that is only the right to write a
 * file, since a change acts on the newest state. */
static int doubted_rights(const struct mount *mount, const struct node_stat *stat)
{
    if (mount->close_to_open)
        return R_OK | W_OK | X_OK;
    return stat->kind == KIND_FILE && !mount->read_only ? W_OK : 0;
}

/* Returns whether the GETATTR belongs to the first try of an open, and the kernel may have an older mode or owner. */
static bool may_judge_by_old(fuse_req_t req, const struct node_stat *stat)
{
    struct mount *mount = mount_of(req);
    return mount->kernel_permissions && fuse_req_ctx(req)->uid != 0 && !inodes_told_access(mount->inodes, stat) &&
           !files_in_flux(mount->files, inode_of(mount, stat->id)) &&
           inquire_opens(fuse_req_ctx(req)->pid, &(int){0}) == ANSWER_YES && retry_peek(req, stat->id) == RETRY_NONE;
}

/* The kernel also asks for the attributes of a file that the open has just created. It must not repeat that open,
 * because the file then exists. */
static bool has_created(fuse_req_t req, uint64_t id, int flags)
{
    struct mount *mount = mount_of(req);
    return (flags & O_CREAT) && handles_have_creator(mount, inode_of(mount, id), process_of(fuse_req_ctx(req)->pid));
}

bool close_to_open_doubts_refusal(fuse_req_t req, uint64_t id, void (*again)(struct call *call))
{
    struct mount *mount = mount_of(req);
    struct node_stat stat;
    const int doubted = mount_stat(mount, id, &stat) == ERR_OK ? doubted_rights(mount, &stat) : 0;
    if (doubted && may_judge_by_old(req, &stat)) {
        repeat_call(req, id);
        return true;
    }
    if (!doubted || !would_refuse(req, &stat, doubted))
        return false;
    int flags = O_RDONLY;
    const enum answer opens = inquire_opens(fuse_req_ctx(req)->pid, &flags);
    if (!would_refuse(req, &stat, (opens == ANSWER_NO ? 0 : access_of_flags(flags)) & doubted))
        return false;
    struct trail trail = {.began_ms = trail_start_ms(),
                          .repeated =
                              opens != ANSWER_YES || retry_peek(req, id) != RETRY_NONE || has_created(req, id, flags)};
    end_trail(mount, &trail, id);
    struct call *call = call_new(req, finish_refusal_sync);
    const struct refusal_sync sync = {trail, stat};
    call->ino = inode_of(mount, id);
    call->again = again;
    call_sync_or_give_up(call_with(call, &sync, sizeof sync));
    return true;
}

/* --- lost names --- */

struct lost_names *lost_names_new(void)
{
    return mem_new(sizeof(struct lost_names));
}

static uint64_t hash_of_name(uint64_t parent, const char *name)
{
    return hash_bytes(name, strlen(name), parent);
}

void lost_names_changed(struct mount *mount, const struct changes *changes)
{
    if (!mount->lost_names || changes->session == atomic_load(&mount->own_session))
        return;
    for (const struct change *change = changes->list; change < changes->list + changes->count; change++) {
        if ((change->kind != CHANGE_DELETE && change->kind != CHANGE_RENAME) ||
            !inodes_known(mount->inodes, change->id))
            continue;
        const uint64_t hash = hash_of_name(change->parent, change->name);
        mount->lost_names->slots[hash % LOST_NAMES] = (struct lost_name){hash, clock_ms()};
    }
}

static bool is_lost(const struct lost_names *names, uint64_t parent, const char *name, uint64_t since_ms)
{
    const uint64_t hash = hash_of_name(parent, name);
    const struct lost_name *slot = &names->slots[hash % LOST_NAMES];
    return slot->hash == hash && slot->ms >= since_ms;
}

/* --- lookups --- */

/* A trail follows only a file's oldest name. For a file with hard links, the directory of the name that was used is
 * therefore added to the trail, like a symlink. The kernel caches no name of such a file, so each open passes through
 * here. */
void close_to_open_found(fuse_req_t req, uint64_t parent, const struct node_stat *stat)
{
    struct mount *mount = mount_of(req);
    if (stat->names > 1 && parent != mount->root)
        routes_note_link(mount->routes, fuse_req_ctx(req)->pid, parent);
}

/* Returns whether the kernel can reach the directory without a lookup, even when it resolves the path again. */
static bool begins_path(fuse_req_t req, uint64_t directory)
{
    const struct mount *mount = mount_of(req);
    return directory == mount->root || directory == process_cwd(fuse_req_ctx(req)->pid, mount->device);
}

/* In a call that makes a name, ESTALE from a lookup would reach the program. Such a call has its path checked anyway
 * (common/path_check.h). /proc shows the call only once the thread sleeps, and the client thread must not wait for
 * that.
 */
static enum missing judge_by_call(pid_t tid)
{
    char state[2];
    if (process_file(tid, "syscall", state, sizeof state) && state[0] == 'r')
        return MISSING_UNDECIDED;
    return inquire_fails_if_stale(tid) == ANSWER_NO ? MISSING_STALE : MISSING_HERE;
}

/* The kernel repeats a call once, so a second ESTALE would reach the program. The exception is a name that the kernel
 * still has. The first lookup only revalidates that name: the kernel drops it at any error, and looks it up again in
 * the same directory. So a name that has just been lost gets ESTALE twice. */
enum missing close_to_open_missing(fuse_req_t req, uint64_t parent, const char *name)
{
    struct mount *mount = mount_of(req);
    const pid_t tid = fuse_req_ctx(req)->pid;
    const enum retry retry = retry_peek(req, parent);
    struct trail trail;
    if (retry == RETRY_CURRENT)
        return MISSING_HERE;
    begin_trail(req, &trail);
    const size_t links = trail.count;
    end_trail(mount, &trail, parent);
    cache_begin_read(mount->cache);
    const bool moved = trail.count && routes_have_moved(mount, &trail);
    const bool lost = moved && is_lost(mount->lost_names, parent, name, trail.began_ms);
    cache_end_read(mount->cache);
    const bool is_first = retry == RETRY_NONE, doubted = moved && (is_first || (lost && !begins_path(req, parent)));
    const enum missing missing = doubted ? judge_by_call(tid) : MISSING_HERE;
    if (missing == MISSING_STALE)
        retry_expect(req, is_first ? 0 : parent);
    /* The call may go on in the same directory, with another lookup or with a create, which checks the same symlinks.
     */
    for (size_t i = 0; i < links && (missing != MISSING_STALE || (lost && is_first)); i++)
        routes_note_link(mount->routes, tid, trail.ids[i]);
    return missing;
}
