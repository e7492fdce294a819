/* Handles the close of descriptors (FLUSH, RELEASE), and removes new files that end without a commit. */
#include <errno.h>
#include <stdlib.h>

#include "fs/mount/base/log.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/files/last_close.h"
#include "fs/mount/files/writeback.h"
#include "fs/mount/locks/lock.h"
#include "fs/mount/ops/commit/close_report.h"
#include "fs/mount/ops/commit/commit.h"
#include "fs/mount/ops/commit/release.h"
#include "fs/mount/ops/common/call.h"
#include "fs/mount/processes/fdtable.h"
#include "fs/mount/processes/process.h"
#include "proto/base/memory.h"

/* --- removing an unborn file that is never committed --- */

/* Leaves the publishing of this unborn file to another handle that is writing it. Returns false if there is none. No
 * writer can then be added until the file's removal has ended. */
static bool pass_on(const struct handle *handle)
{
    struct files *files = handle->mount->files;
    struct handle *other = NULL;
    bool takes = false;
    for (uint64_t fh = 0; !takes && (other = files_next_of_writers(files, handle, fh)); handle_unlock(other)) {
        fh = other->fh;
        handle_relock(other);
        takes = !other->ended && !other->discarded && !other->error;
        if (!takes)
            continue;
        other->unborn = true;
        if (!other->session)
            other->session = atomic_load(&other->mount->own_session);
        handle_mark(other, HANDOVER_UNBORN, true);
        writeback_add(other->mount->writeback, other);
    }
    return takes;
}

struct abandoned {
    struct handle *handle;
    fuse_req_t req; /* NULL if no request waits. */
};

static void reply_released(struct handle *handle, fuse_req_t req)
{
    handle_unref(handle);
    if (req)
        reply_code(req, ERR_OK);
}

/* Replies to the waiting request, if any. The name stays taken while the file exists, so the handle lives on without an
 * fh and commit_due retries the removal. */
static void abandon_later(const struct abandoned *abandoned)
{
    struct handle *handle = abandoned->handle;
    pthread_mutex_lock(&handle->lock);
    handle->unborn = true;
    pthread_mutex_unlock(&handle->lock);
    writeback_add(handle->mount->writeback, handle);
    if (abandoned->req)
        reply_code(abandoned->req, ERR_OK);
}

/* Another host may have published the file just before. This mount is then done with it, too. */
static void finish_abandon(void *arg, const struct result *result)
{
    struct abandoned abandoned = *(struct abandoned *)arg;
    bool there = result->code == ERR_NO_QUORUM || result->code == ERR_OUTCOME_UNKNOWN || result->code == ERR_TOO_MANY;
    free(arg);
    files_end_deleting(abandoned.handle->mount->files, abandoned.handle->file);
    if (there && abandoned.handle->ended)
        abandon_later(&abandoned);
    else
        reply_released(abandoned.handle, abandoned.req);
}

/* Removes an unborn file that nobody else on this mount is writing. If another host is writing it, the file belongs to
 * that host by now and stays. Takes over the handle's lock and reference, and replies if there is a request. */
static void abandon(struct handle *handle, fuse_req_t req)
{
    struct mount *mount = handle->mount;
    struct node_stat stat;
    bool unborn = handle->unborn && mount_stat(mount, handle->id, &stat) == ERR_OK &&
                  stat.unborn_of == atomic_load(&mount->own_session) && stat.unborn_of;
    const struct client_terms terms = {.author = handle->author};
    handle->unborn = false;
    pthread_mutex_unlock(&handle->lock);
    if (!unborn || pass_on(handle)) {
        files_set_closing(mount->files, handle->file, false);
        reply_released(handle, req);
        return;
    }
    struct abandoned *abandoned = mem_alloc(sizeof *abandoned);
    *abandoned = (struct abandoned){handle, req};
    struct request request = {
        .kind = OP_DELETE,
        .delete = {.at = {.id = handle->id},
                   .type = DELETE_NOT_DIRECTORY,
                   .version = NO_VERSION_CHECK,
                   .expect_id = handle->id,
                   .expect_zxid = stat.change_zxid},
    };
    client_submit_on(mount->client, &request, &terms, finish_abandon, abandoned);
}

void release_unseen(struct handle *handle)
{
    handle->ended = true;
    abandon(handle, NULL);
}

void release_again(struct handle *handle)
{
    writeback_remove(handle->mount->writeback, handle);
    abandon(handle, NULL);
}

/* Releases the locks of a released handle and ends it. No other thread has its fh any more. */
static void end_release(struct handle *handle, fuse_req_t req)
{
    struct mount *mount = handle->mount;
    locks_release(mount->locks, handle);
    handle_relock(handle);
    handle->ended = true;
    close_report(handle);
    struct ghosts *ghosts = atomic_load(&mount->ghosts);
    if (ghosts && handle->opened) /* The kernel has raised the close on the file that the handle had opened. */
        ghosts_announce_close(ghosts, handle->id);
    abandon(handle, req);
}

static void finish_release(struct call *call, const struct result *result)
{
    int code = commit_end(call, result);
    if (code != ERR_OK)
        log_at(LOG_ERR, "the data written to inode %llu is lost, because its commit at the last close failed: %s",
               (unsigned long long)call->handle->ino, error_text(code));
    handle_unref(call->handle);
    end_release(call->closed, call->req);
}

/* --- closing --- */

/* Finishes a writer's last close, then releases its process's POSIX locks. */
static void finish_flush(struct call *call, const struct result *result)
{
    int code = commit_end(call, result);
    if (call->closes) { /* If the call only waited for another commit, that one has left the file open. */
        handle_relock(handle_ref(call->closed));
        close_report(call->closed);
        handle_unlock(call->closed);
    }
    locks_flush(call->closed, call->fi.lock_owner, call->req, code);
    handle_unref(call->closed);
    handle_unref(call->handle);
}

/* Returns whether the closing process is the one that opened the file. If the kernel cannot name processes to us (those
 * in another pid namespace all have pid 0), the first descriptor table to close the file counts as the opener's. */
static bool opener_closes(struct handle *handle, pid_t flusher, uint64_t table)
{
    if (handle->staged.tgid)
        return flusher == handle->staged.tgid || process_of(flusher) == handle->staged.tgid;
    if (!handle->opener_table)
        handle->opener_table = table;
    return handle->opener_table == table;
}

/* Decides what a FLUSH of a writer's handle by this thread and descriptor table means. While the opener has the file
 * open, closes by other processes are ignored: they got the descriptor from it. */
static enum closing judge_flush(struct handle *handle, pid_t flusher, uint64_t table)
{
    struct mount *mount = handle->mount;
    if (!handle->staged.left && !opener_closes(handle, flusher, table))
        return CLOSING_NOT;
    if (!handle->staged.tgid) {
        files_set_left(mount->files, handle);
        return CLOSING_COMMIT;
    }
    struct fdtable *opener = fdtables_take(mount->fdtables, handle->staged.tgid);
    enum closing closing = closing_judge(opener, flusher, handle_kernel_ino(handle), mount->device,
                                         files_other_writers(mount->files, handle));
    fdtables_put(mount->fdtables, opener);
    if (closing != CLOSING_NOT)
        files_set_left(mount->files, handle);
    return closing;
}

/* Returns whether the content is complete. If nothing is written yet, processes that got the descriptor from the opener
 * may still write; RELEASE then ends the file. */
static bool is_all(const struct handle *handle)
{
    return handle->written || closing_alone(handle->staged.tgid, handle_kernel_ino(handle), handle->mount->device);
}

/* Returns whether the opener's last close is the file's last close, which can then be reported to other hosts now. In
 * doubt, RELEASE reports the close, which costs an extra transaction. */
static bool is_last_close(const struct handle *handle, pid_t flusher)
{
    const struct mount *mount = handle->mount;
    const pid_t opener = handle->staged.tgid;
    if (!opener || (flusher != opener && process_of(flusher) != opener) || atomic_load(&handle->file->paged))
        return false;
    const struct pid_range started = {handle->newest_pid, fdtables_newest_pid(mount->fdtables)};
    return !closing_leaves_heir(opener, flusher, started, handle_kernel_ino(handle), mount->device);
}

/* --- a writer that is killed --- */

/* Returns whether the staged data of a killed writer is committed. Dropping it is meant to protect a whole version.
 * There is none once a part has been committed, and a log of errors is needed most after a crash. */
static bool outlives_writer(const struct handle *handle)
{
    return handle->has_committed || handle->sent_ns || handle->is_stderr;
}

void release_note_writer(struct handle *handle, pid_t tid)
{
    enum { CHECKED_CALLS = 16 }; /* A shell may redirect standard error after its first writes. */
    struct mount *mount = handle->mount;
    if (outlives_writer(handle) || (handle->stderr_checks >= CHECKED_CALLS && tid == handle->writer))
        return;
    handle->stderr_checks++;
    struct fdtable *table = fdtables_take_of_thread(mount->fdtables, tid);
    handle->is_stderr = writes_as_stderr(table, handle_kernel_ino(handle), mount->device);
    fdtables_put(mount->fdtables, table);
}

/* Discards the staged data of a closing process that was killed, if no other process has contributed to it. */
static void discard_killed(struct handle *handle, const struct handle *closed, pid_t flusher)
{
    if (!handle_owes(handle) || handle->discarded || handle->mixed || handle->tgid != closed->tgid ||
        outlives_writer(handle))
        return;
    handle->killed = handle->written ? 0 : flusher;
    handle->cut_dropped = handle->stage.open;
    handle_discard(handle);
    handle->discarded = true;
}

/* Recognises the log of `job >log 2>&1` after the job was killed before its first write. The only sign of the second
 * redirection is then a second FLUSH at the job's death. The log is truncated after all, so that it does not show the
 * previous run's output. */
static void revive_log(struct handle *handle, pid_t flusher)
{
    if (!handle->discarded || !handle->killed || handle->killed != flusher)
        return;
    handle->is_stderr = true;
    handle->discarded = false;
    if (handle->cut_dropped)
        (void)handle_truncate(handle, 0); /* If it fails, the old content stays. */
}

/* Works like judge_flush, but also decides whether a killed writer's data is kept. */
static enum closing judge_writer(struct handle *handle, pid_t flusher, uint64_t table)
{
    const enum closing closing = judge_flush(handle, flusher, table);
    if (closing == CLOSING_NOT && !handle->stderr_checks)
        release_note_writer(handle, flusher);
    if (closing != CLOSING_DISCARD)
        return closing;
    revive_log(handle, flusher);
    return outlives_writer(handle) ? CLOSING_COMMIT : CLOSING_DISCARD;
}

/* --- FLUSH and RELEASE --- */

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
    enum closing closing = handle->writable ? judge_writer(handle, flusher, fi->lock_owner) : CLOSING_NOT;
    const bool closes = closing == CLOSING_COMMIT && is_last_close(handle, flusher);
    struct handle *closed = handle_ref(handle);
    if (closing == CLOSING_DISCARD)
        discard_killed(handle, closed, flusher);
    if (closing != CLOSING_NOT && files_has_lent(mount->files, handle))
        handle = handle_committing(handle);
    const bool owes = handle_owes(handle), probes = closes && handle->origin && !handle->error;
    if (closing == CLOSING_COMMIT && (owes ? handle != closed || is_all(handle) : handle->in_flight || probes)) {
        struct call *call = call_new(req, finish_flush);
        call->fi = *fi;
        call->closed = closed;
        call->closes = closes;
        commit_begin(handle, call);
        return;
    }
    if (owes && closing == CLOSING_COMMIT)
        files_set_closing(mount->files, handle->file, true);
    if (!owes && closes && handle == closed) /* This precedes the reply, and so the writer's next change. */
        close_report(handle);
    if (closing == CLOSING_DISCARD)
        discard_killed(handle, closed, flusher);
    int code = handle->error;
    handle_unlock(handle);
    locks_flush(closed, fi->lock_owner, req, code);
    handle_unref(closed);
}

/* Returns whether a commit must precede the handle's end: it owes data, its open is not confirmed, or a commit is in
 * flight and may fail. */
static bool has_to_commit(const struct handle *handle)
{
    return (handle_owes(handle) || handle->origin || handle->writing_back) && !handle->discarded && !handle->error;
}

/* Another handle's commit may already have included this handle's writes. A mapping's last stores may also be staged on
 * a handle that was released earlier, and only this call commits them promptly. */
static void release_now(void *arg)
{
    struct call *call = arg;
    struct handle *closed = call->closed, *counted = handle_ref(closed), *handle = handle_ref(closed);
    struct file *file = call->turn.file;
    handle_relock(handle);
    if (!has_to_commit(handle))
        handle = handle_committing(handle);
    if (has_to_commit(handle) && (handle == closed || handle->kept)) {
        commit_begin(handle, call);
    } else {
        fuse_req_t req = call->req;
        handle_unlock(handle);
        call_free(call);
        end_release(closed, req);
    }
    files_end_turn(counted->mount->files, file);
    handle_unref(counted);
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
    bool commits = has_to_commit(handle) || (handle->writable && files_has_lent(handle->mount->files, handle));
    struct file *file = handle->file;
    pthread_mutex_unlock(&handle->lock);
    if (!commits) {
        end_release(handle, req);
        return;
    }
    struct call *call = call_new(req, finish_release);
    call->closed = handle;
    call->closes = true;
    call->turn = (struct turn){.file = file, .arg = call};
    files_take_turns(handle->mount->files, &call->turn, release_now);
}
