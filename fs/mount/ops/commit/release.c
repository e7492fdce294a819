/* Handles the close of descriptors (FLUSH, RELEASE), and removes new files that end without a commit. */
#include "fs/mount/ops/commit/release.h"

#include <stdlib.h>
#include <utlist.h>

#include "fs/mount/base/log.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/files/last_close.h"
#include "fs/mount/files/writeback.h"
#include "fs/mount/locks/lock.h"
#include "fs/mount/ops/commit/close_report.h"
#include "fs/mount/ops/commit/commit.h"
#include "fs/mount/ops/common/rules.h"
#include "fs/mount/processes/fdtable.h"
#include "fs/mount/processes/process.h"
#include "replica/os/clock.h"

/* --- removing an unborn file that is never committed --- */

/* Another host may have published the file just before. If the request has failed, orphans.h repeats it. */
static void finish_abandon(struct call *call, const struct result *result)
{
    (void)result;
    files_lock(call->mount);
    written_removal_ended(call->handle->descriptor.file);
    files_set_closing(call->mount, call->handle->file, false);
    files_unlock(call->mount);
    handle_unref(call->handle);
    if (call->arg)
        reply_code(call->arg, ERR_OK);
}

/* Ends a handle's writing, and removes an unborn file that nobody else on this mount is writing. If another host is
 * writing it, the file belongs to that host by now and stays. Takes over the handle's lock and reference, and replies
 * if there is a request. */
static void end_writing(struct handle *handle, fuse_req_t req)
{
    struct mount *mount = handle->mount;
    const struct actor actor = actor_now(handle->author);
    struct node_stat stat;
    const bool deletes = written_release(files_lock(mount), &handle->descriptor, &actor);
    files_set_closing(mount, handle->file, deletes);
    files_unlock(mount);
    if (!deletes) {
        handle_unlock(handle);
        if (req)
            reply_code(req, ERR_OK);
        return;
    }
    struct call *call = call_new_own(mount, finish_abandon);
    call->handle = handle;
    call->author = handle->author;
    call->arg = req;
    pthread_mutex_unlock(&handle->lock);
    if (mount_stat(mount, handle->id, &stat) != ERR_OK || !stat.unborn_of ||
        stat.unborn_of != atomic_load(&mount->own_session)) {
        finish_abandon(call, NULL);
        call_free(call);
        return;
    }
    const struct op_delete delete = {.at = {.id = handle->id},
                                     .type = DELETE_NOT_DIRECTORY,
                                     .version = NO_VERSION_CHECK,
                                     .expect_id = handle->id,
                                     .expect_zxid = stat.change_zxid};
    call_submit(call, &(struct request){.kind = OP_DELETE, .delete = delete});
}

void release_unseen(struct handle *handle)
{
    end_writing(handle, NULL);
}

/* --- who closes --- */

/* Returns whether the closing process is the one that opened the file. If the kernel cannot name processes to us (those
 * in another pid namespace all have pid 0), the first descriptor table to close the file counts as the opener's. */
static bool opener_closes(struct handle *handle, pid_t flusher, uint64_t table)
{
    const pid_t opener = handle->descriptor.opener;
    if (opener)
        return flusher == opener || process_of(flusher) == opener;
    if (!handle->opener_table)
        handle->opener_table = table;
    return handle->opener_table == table;
}

/* Returns the nearest ancestor of the handle's opener that has opened the file for writing too, or 0. */
static pid_t writing_ancestor(const struct handle *handle)
{
    const struct family family = family_read(handle->mount, handle->descriptor.opener);
    const struct descriptor *other;
    pid_t ancestor = 0;
    files_lock(handle->mount);
    for (unsigned i = 1; i < family.count && !ancestor; i++) {
        DL_FOREACH(handle->descriptor.file->descriptors, other)
        {
            ancestor = other->writes && other->opener == family.pids[i] ? other->opener : ancestor;
        }
    }
    files_unlock(handle->mount);
    return ancestor;
}

static struct other_writers other_writers_of(const struct handle *handle)
{
    const struct descriptor *own = &handle->descriptor, *other;
    unsigned count = 0;
    bool has_foreign = false;
    files_lock(handle->mount);
    DL_FOREACH((own->file->writers > 1 ? own->file->descriptors : NULL), other)
    {
        has_foreign |= other->writes && other->opener != own->opener;
        count += other != own && other->writes && other->opener == own->opener &&
                 atomic_load(&((const struct handle *)other)->user) == USED_BY_OPENER;
    }
    files_unlock(handle->mount);
    return (struct other_writers){count, has_foreign ? writing_ancestor(handle) : 0};
}

/* Decides what a FLUSH of a writer's handle by this thread and descriptor table means. While the opener has the file
 * open, closes by other processes are ignored: they got the descriptor from it. */
static enum closing judge_flush(struct handle *handle, pid_t flusher, uint64_t table)
{
    struct mount *mount = handle->mount;
    enum closing closing = CLOSING_COMMIT;
    if (atomic_load(&handle->user) == USED_BY_OPENER && !opener_closes(handle, flusher, table))
        return CLOSING_NOT;
    if (handle->descriptor.opener) {
        struct fdtable *opener = fdtables_take(mount->fdtables, handle->descriptor.opener);
        closing = closing_judge(opener, flusher, handle_kernel_ino(handle), mount->device, other_writers_of(handle));
        fdtables_put(mount->fdtables, opener);
    }
    if (closing != CLOSING_NOT)
        atomic_store(&handle->user, USED_BY_HEIRS);
    return closing;
}

/* Returns whether the opener's last close is the file's last close, which can then be reported to other hosts now. In
 * doubt, RELEASE reports the close, which costs an extra transaction. */
static bool is_last_close(const struct handle *handle, pid_t flusher)
{
    const struct mount *mount = handle->mount;
    const pid_t opener = handle->descriptor.opener;
    if (!opener || (flusher != opener && process_of(flusher) != opener) || handle_file_is_paged(handle))
        return false;
    const struct pid_range started = {handle->newest_pid, fdtables_newest_pid(mount->fdtables)};
    return !closing_leaves_heir(opener, flusher, started, handle_kernel_ino(handle), mount->device);
}

/* --- a writer that is killed --- */

static void set_log(struct handle *handle)
{
    written_is_log(files_lock(handle->mount), &handle->descriptor, clock_ms());
    files_unlock(handle->mount);
}

/* A log of errors is needed most after a crash. */
void release_note_writer(struct handle *handle, pid_t tid)
{
    enum { CHECKED_CALLS = 16 }; /* A shell may redirect standard error after its first writes. */
    struct mount *mount = handle->mount;
    files_lock(mount);
    const bool is_decided = handle->descriptor.bookmark->keeps_writes;
    files_unlock(mount);
    if (is_decided || (handle->stderr_checks >= CHECKED_CALLS && tid == handle->writer))
        return;
    handle->stderr_checks++;
    struct fdtable *table = fdtables_take_of_thread(mount->fdtables, tid);
    const bool is_stderr = writes_as_stderr(table, handle_kernel_ino(handle), mount->device);
    fdtables_put(mount->fdtables, table);
    if (is_stderr)
        set_log(handle);
}

/* Works like judge_flush, but also decides whether a killed writer's data is kept.
 *
 * If the job of `job >log 2>&1` is killed before its first write, the only sign of the second redirection is a second
 * FLUSH. The log is then truncated after all, so that it does not show the previous run's output. */
static enum closing judge_writer(struct handle *handle, pid_t flusher, uint64_t table)
{
    const enum closing closing = judge_flush(handle, flusher, table);
    if (closing == CLOSING_NOT && !handle->stderr_checks)
        release_note_writer(handle, flusher);
    if (closing != CLOSING_DISCARD)
        return closing;
    if (handle->killed == flusher)
        set_log(handle);
    struct written *written = files_lock(handle->mount);
    if (written_state(&handle->descriptor) == PENDING_EMPTY)
        handle->killed = flusher;
    const bool is_dropped = written_killed(written, &handle->descriptor);
    files_unlock(handle->mount);
    writeback_wake(handle->mount->writeback, handle->ino);
    return is_dropped ? CLOSING_DISCARD : CLOSING_COMMIT;
}

/* --- FLUSH --- */

/* Returns whether a last close commits. If nothing is written yet, processes that got the descriptor from the opener
 * may still write, and the commit is left to the RELEASE. Other calls wait for that, unless an heir is known. */
static bool is_complete(struct handle *handle, pid_t flusher, bool closes)
{
    struct mount *mount = handle->mount;
    const pid_t opener = handle->descriptor.opener;
    files_lock(mount);
    const bool is_empty = written_state(&handle->descriptor) == PENDING_EMPTY;
    files_unlock(mount);
    if (!is_empty || closing_alone(opener, handle_kernel_ino(handle), mount->device))
        return true;
    const bool has_heir = !closes && opener && process_of(flusher) == opener;
    files_lock(mount);
    files_set_closing(mount, handle->file, !has_heir);
    files_unlock(mount);
    return false;
}

/* The RELEASE that gives up a flock names no process, and the last one to close may have ended by then. */
static void note_closer(struct handle *handle, pid_t flusher)
{
    const bool matters = files_lock(handle->mount)->versions;
    files_unlock(handle->mount);
    handle->closer = matters ? family_read(handle->mount, flusher) : (struct family){0};
}

static bool releases_posix_locks(const struct handle *handle, uint64_t owner)
{
    return locks_hold(handle->mount->locks, &(struct op_unlock){.id = handle->id, .space = LOCK_POSIX, .owner = owner});
}

/* Returns whether the closer has filled the kernel's pages while other descriptors keep an older version. Those
 * descriptors would copy the pages without a request. The caller holds the lock of the files. */
static bool leaves_newer_pages(struct descriptor *descriptor)
{
    const bool leaves =
        !descriptor->writes && descriptor->paged && !descriptor->behind_prev && descriptor->file->behind;
    descriptor->paged &= !leaves;
    return leaves;
}

/* Returns whether the closer's writes were dropped while another descriptor reads the file. A copy through that
 * descriptor would get the pages and the size of those writes. The caller holds the lock of the files. */
static bool leaves_dropped_writes(const struct descriptor *descriptor)
{
    const struct descriptor *other;
    if (!descriptor->error && written_state(descriptor) != PENDING_DORMANT)
        return false;
    DL_FOREACH(descriptor->file->descriptors, other)
    {
        if (other != descriptor && other->reads)
            return true;
    }
    return false;
}

static void flush_after_pages(struct call *call)
{
    struct handle *handle = call->handle;
    if (handle_is_marked(handle, HANDOVER_WRITES))
        mount_restore_pages(call->mount, handle->id);
    else
        mount_drop_pages(call->mount, handle->id);
    locks_flush(handle, call->fi.lock_owner, call->req, call->finish_value);
}

/* A check of the path that gets no answer loses nothing, so only an unlock fails with the waiter's error. */
static void finish_flush(struct call *call, const struct result *result)
{
    struct handle *handle = call->handle;
    handle_relock(handle);
    if (call->waiter.closes) /* This precedes the reply, and so the writer's next change. */
        close_report(handle);
    struct written *written = files_lock(call->mount);
    const int code = atomic_load(&handle->user) != USED_BY_OPENER ? written_report(written, &handle->descriptor)
                                                                  : handle->descriptor.error;
    const bool drops = handle->control == CONTROL_NONE &&
                       (leaves_newer_pages(&handle->descriptor) || leaves_dropped_writes(&handle->descriptor));
    files_unlock(call->mount);
    pthread_mutex_unlock(&handle->lock);
    const int reply = code || !call->unlock.id ? code : result->code;
    if (!drops) {
        locks_flush(handle, call->fi.lock_owner, call->req, reply);
        return;
    }
    struct call *later = call_new(call->req, commits_go_on);
    later->again = flush_after_pages;
    later->handle = handle_ref(handle);
    later->fi = call->fi;
    later->finish_value = reply;
    commits_go_on(later, &(struct result){0});
}

void op_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    const pid_t flusher = fuse_req_ctx(req)->pid;
    struct handle *handle = fi->fh & GHOST_FH ? NULL : handle_lock(mount, fi->fh);
    (void)ino;
    if (!handle) {
        reply_code(req, fi->fh & GHOST_FH ? ERR_OK : ERR_INVALID);
        return;
    }
    commit_resumed(handle);
    const bool writes = handle_is_marked(handle, HANDOVER_WRITES),
               unlocks = releases_posix_locks(handle, fi->lock_owner);
    const enum closing closing = writes ? judge_writer(handle, flusher, fi->lock_owner) : CLOSING_NOT;
    const bool closes = closing == CLOSING_COMMIT && is_last_close(handle, flusher);
    const bool commits = closing == CLOSING_COMMIT && is_complete(handle, flusher, closes);
    const bool killed = unlocks && closing_is_killed(flusher);
    if (closes && commits)
        atomic_store(&handle->user, USED_BY_NOBODY);
    if (handle_is_marked(handle, HANDOVER_LOCKED))
        note_closer(handle, flusher);
    struct call *call = call_new(req, finish_flush);
    call->handle = handle;
    call->fi = *fi;
    call->unlock.id = unlocks ? handle->id : 0;
    call->waiter = (struct waiter){.final = true, .closes = closes && commits};
    struct written *written = files_lock(mount);
    struct actor actor = {.family = family_of_thread(unlocks ? flusher : 0)};
    files_trace(mount, NULL, KINSHIP_ANY, &actor.family);
    if (commits)
        written_sync(written, &handle->descriptor, NULL, &call->waiter);
    if (unlocks)
        written_announce(written, &(struct announcement){.releases = true, .killed = killed}, &actor, &call->waiter);
    pthread_mutex_unlock(&handle->lock);
    commits_await(call);
}

/* --- RELEASE --- */

/* No other thread has the handle's fh any more. */
static void finish_release(struct call *call, const struct result *result)
{
    struct mount *mount = call->mount;
    struct handle *handle = handle_ref(call->handle);
    struct ghosts *ghosts = atomic_load(&mount->ghosts);
    if (result->code != ERR_OK)
        log_at(LOG_ERR, "data that was to be committed at the last close of inode %llu is lost: %s",
               (unsigned long long)handle->ino, error_text(result->code));
    locks_release(mount->locks, handle);
    handle_relock(handle);
    close_report(handle);
    if (ghosts && handle->opened) /* The kernel has raised the close on the file that the handle had opened. */
        ghosts_announce_close(ghosts, handle->id);
    end_writing(handle, call->req);
}

void op_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct handle *handle = fi->fh & GHOST_FH ? NULL : handle_lock(mount_of(req), fi->fh);
    (void)ino;
    if (!handle) {
        reply_code(req, ERR_OK);
        return;
    }
    handle_drop(handle);
    commit_resumed(handle);
    const bool unlocks =
        handle_is_marked(handle, HANDOVER_LOCKED) && (handle->closer.count || !handle->descriptor.opener);
    struct call *call = call_new(req, finish_release);
    call->handle = handle;
    call->waiter = (struct waiter){.final = true, .closes = true};
    struct written *written = files_lock(call->mount);
    written_sync(written, &handle->descriptor, NULL, &call->waiter);
    if (unlocks)
        written_announce(written, &(struct announcement){.releases = true, .unheard = true},
                         &(struct actor){.family = handle->closer}, &call->waiter);
    pthread_mutex_unlock(&handle->lock);
    commits_await(call);
}
