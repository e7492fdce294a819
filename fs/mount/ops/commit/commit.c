#include "fs/mount/ops/commit/commit.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <utlist.h>

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/base/log.h"
#include "fs/mount/base/request_id.h"
#include "fs/mount/cache/cache.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/control/control.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/files/file_attr.h"
#include "fs/mount/files/origin.h"
#include "fs/mount/files/writeback.h"
#include "fs/mount/locks/lock.h"
#include "fs/mount/ops/commit/close_report.h"
#include "fs/mount/ops/commit/origin_commit.h"
#include "fs/mount/ops/commit/release.h"
#include "fs/mount/ops/common/call.h"
#include "fs/mount/processes/fence.h"
#include "proto/base/memory.h"
#include "replica/os/clock.h"

static void commit_owed(struct handle *handle, struct call *call);

/* --- the end of a commit: in the client thread --- */

/* Records that nothing would be lost if this process were killed now. */
static void settle_left(struct handle *handle)
{
    handle_mark(handle, HANDOVER_STAGED, false);
    handle_mark(handle, HANDOVER_SHARED, false);
    handle_mark(handle, HANDOVER_UNBORN, false);
    files_settle_lent(handle->mount->files, handle);
}

/* If the check of an open's path has failed, the writes are lost. Only the previous worker knew how to redirect
 * them. */
static int resumed_code(int code)
{
    return code == ERR_BAD_VERSION ? ERR_SESSION_EXPIRED : code;
}

/* If the previous worker was killed during this same call, its commit may have succeeded, and then the staged data is
 * not lost. Returns true in that case. */
bool commit_resumed(struct handle *handle)
{
    struct result result;
    if (!handle->error || !request_resumed(handle->mount, request_unique(), &result))
        return false;
    handle->error = result.code == ERR_NO_NODE ? ERR_OK : resumed_code(result.code);
    if (handle->error)
        return false;
    handle->unborn = false;
    settle_left(handle);
    return true;
}

/* Starts a call that has waited for another transaction. It may have to wait again. */
static void begin_again(void *arg)
{
    struct call *call = arg;
    handle_relock(call->handle);
    commit_owed(call->handle, call);
}

/* Returns whether a failed commit should be retried. Only staged writes are sent again, never an append, so the
 * repetition is harmless even if the commit did succeed. This lets a log file that stays open survive an outage. A
 * probe has no data, so it can be repeated even after the session has ended. */
static bool is_put_off(const struct call *call, int code)
{
    struct mount *mount = call->mount;
    if (call->probes && code == ERR_SESSION_EXPIRED)
        return !atomic_load(&mount->own_session) || client_writable(mount->client) == ERR_SESSION_EXPIRED;
    return (call->stage || call->probes) &&
           (code == ERR_NO_QUORUM || code == ERR_TOO_MANY || code == ERR_OUTCOME_UNKNOWN);
}

/* Runs under the handle's lock. A failed commit breaks the handle: if a later fsync succeeded, its caller would believe
 * that the data dropped here was written. An append on its own drops nothing that an earlier call has confirmed. */
static int settle_commit(struct call *call, int code)
{
    struct handle *handle = call->handle;
    struct mount *mount = call->mount;
    if (call->sets_attr)
        files_end_attr(mount, handle->file, code);
    if (code == ERR_NO_NODE && files_lost(mount->files, handle->file))
        code = ERR_SESSION_EXPIRED;
    if (code == ERR_NO_NODE) { /* The file was just removed, but it lives on while it is open. */
        files_set_last(mount->files, handle->file, handle->version);
        code = ERR_OK;
    }
    const bool again = is_put_off(call, code), drops = code != ERR_OK && !again && (!call->appends || call->stage);
    if (drops) {
        handle->error = code;
        files_fail_lent(mount->files, handle, code);
    }
    if (code != ERR_OK && call->was_unborn) {
        handle->unborn = true;
        handle->discarded = drops;
    }
    if (code != ERR_OK && call->closes && handle->has_committed)
        handle_mark(call->closed, HANDOVER_UNCLOSED, true);
    if (again && call->stage)
        handle_restage(handle, call->stage);
    if (code != ERR_OK && !drops)
        writeback_add(mount->writeback, handle);
    if (code == ERR_OK && !handle->stage.open)
        settle_left(handle);
    handle->has_committed |= code == ERR_OK && (handle->sent_ns || call->appends);
    handle_settle(handle);
    if (handle->error && handle->kept) /* The handle is closed, so nothing else would discard its stage. */
        handle_discard(handle);
    return again && !call->appends && (call->stage || call->closes) ? ERR_OK : code;
}

int commit_end(struct call *call, const struct result *result)
{
    struct handle *handle = call->handle;
    handle_relock(handle);
    int code = settle_commit(call, resumed_code(result->code));
    if (call->stage && !call->appends)
        handle->writing_back = false;
    struct call *waiting = handle->waiting, *each, *next;
    handle->waiting = NULL;
    pthread_mutex_unlock(&handle->lock);
    files_end_admission(call->mount, &call->admission, result->code == ERR_OK || result->code == ERR_NO_NODE);
    LL_FOREACH_SAFE(waiting, each, next)
    {
        begin_again(each);
    }
    return code;
}

static void finish_commit(struct call *call, const struct result *result)
{
    int code = commit_end(call, result);
    handle_unref(call->handle);
    if (code == ERR_OK && call->finish_value >= 0)
        fuse_reply_write(call->req, (size_t)call->finish_value);
    else
        reply_code(call->req, code);
}

static void finish_unlock(struct call *call, const struct result *result)
{
    int code = commit_end(call, result);
    handle_unref(call->handle);
    locks_unlock(call->mount->locks, &call->unlock, call->req, code);
}

/* --- the start of a commit --- */

/* Returns a new reference to the file as its writer sees it after an append. `base` is the content before. */
static struct data *appended(const struct handle *handle, struct data *base, const struct edit *append)
{
    struct data *data = handle->stage.open ? handle->stage.view : base, *longer;
    return append && data_edit(data, append, 1, &longer) == ERR_OK ? longer : data_ref(data);
}

/* Commits to a removed file: the staged data becomes its content. */
static void commit_removed(struct handle *handle, struct data *last, const struct edit *append)
{
    struct mount *mount = handle->mount;
    struct data *data = appended(handle, last, append);
    int64_t mtime_ns;
    if (files_send_attr(mount->files, handle->file, &(struct op_set_attr){0}))
        files_end_attr(mount, handle->file, ERR_NO_NODE);
    bool given = files_staged_mtime(mount->files, handle, &mtime_ns);
    if (append || handle->written)
        inodes_written(mount->inodes, handle->id, handle->by_user, given ? &mtime_ns : NULL);
    files_set_last(mount->files, handle->file, data);
    data_unref(data);
    handle_discard(handle);
    handle->unborn = false;
    handle_settle(handle);
}

/* Returns the error that rules out even trying a commit, or ERR_OK. */
static int refusal(const struct handle *handle)
{
    if (handle->error)
        return handle->error;
    bool fenced = fence_holds(handle->mount, handle->staged.tgid);
    bool lost = handle_lost(handle) || files_lost(handle->mount->files, handle->file);
    return fenced || lost ? ERR_SESSION_EXPIRED : ERR_OK;
}

/* Fills in the attribute changes that go with the data: times set while it was staged, and the set-ID bits that a write
 * clears. `changes` says that the data differs from what the file was created with. */
static void attributes(const struct handle *handle, bool changes, bool appends, struct op_set_attr *set)
{
    struct node_stat stat;
    *set = (struct op_set_attr){.at = {.id = handle->id}, .aversion = NO_VERSION_CHECK};
    if (mount_stat(handle->mount, handle->id, &stat) != ERR_OK)
        return;
    files_show_attr(handle->mount->files, handle->ino, &stat);
    if (!appends && files_staged_mtime(handle->mount->files, handle, &set->mtime_ns)) {
        set->mask |= ATTR_MTIME | ATTR_ATIME;
        set->atime_ns = stat.atime_ns;
    }
    set->mode = inode_without_set_id(stat.mode);
    if (changes && handle->by_user && stat.kind == KIND_FILE && set->mode != stat.mode)
        set->mask |= ATTR_MODE;
}

/* Works like handle_take, but also makes an append visible, and keeps it if the file is removed just before the
 * commit. */
static void take_staged(struct handle *handle, const struct edit *append, struct stage *stage)
{
    struct data *base = append ? handle_base(handle) : NULL, *shown = appended(handle, base, append);
    handle_take(handle, stage);
    if (append) {
        const struct stage *sent = &handle->sent;
        size_t size = data_size(sent->open ? sent->view : base);
        (void)stage_write(&handle->sent, base, size, append->data.at, append->data.len);
        data_unref(handle->version);
        handle->version = data_ref(shown);
        files_commit(handle->mount->files, handle);
    }
    data_unref(shown);
    data_unref(base);
}

/* The data that a commit sends after the handle is unlocked. */
struct commit {
    struct request request;
    struct request ops[3]; /* the staged attributes, the write, and the attributes that follow from the write */
    struct edit *edits;
    void *bytes;                   /* The data that `edits` point to. */
    char room[CONTROL_TEXT_BYTES]; /* Storage for a control file's request. */
    bool checks;                   /* the handle has an origin, so `ops` go to origin_commit */
    bool sends;                    /* False if there is nothing to do, or if the commit is refused with `code`. */
    int code;
};

/* Returns whether the commit reports the file as closed or still open, and notes whether a close is still to be
 * reported. `changes` says that the commit has edits. */
static enum write_end note_end(struct handle *handle, const struct call *call, bool changes)
{
    if (handle->control != CONTROL_NONE)
        return WRITE_WHOLE;
    handle_mark(call->closes ? call->closed : handle, HANDOVER_UNCLOSED, !call->closes);
    if (call->closes && changes)
        return WRITE_WHOLE;
    return close_report_end(handle->mount, call->closes ? WRITE_CLOSES : WRITE_STAYS_OPEN);
}

/* The next four functions run under the handle's lock. */
static void prepare_data(struct handle *handle, struct call *call, const struct edit *append, struct commit *commit)
{
    /* Besides the ranges there may be three truncations and an append. */
    struct edit *edits = mem_alloc((handle->stage.count + 4) * sizeof *edits);
    struct request *ops = commit->ops + 1;
    size_t count = 0;
    bool made_empty = handle->unborn && !handle->written; /* A new file is empty already, with or without O_TRUNC. */
    /* A write-only creator started from an empty file, so its commit replaces what others have written since. A creator
     * that also reads, such as a database, shares the file with those others. */
    bool anew = handle->unborn && handle->write_only && handle->written && !files_joined(handle->mount->files, handle);
    const bool stage_empties = handle->stage.truncated && !handle->stage.low && !made_empty;
    if ((call->admission.carries || anew) && !stage_empties)
        edits[count++] = (struct edit){.kind = EDIT_TRUNCATE};
    if (handle->stage.open && !made_empty)
        count += stage_edits(&handle->stage, edits + count, &commit->bytes);
    if (append)
        edits[count++] = *append;
    ops[0] = (struct request){
        .kind = OP_WRITE,
        .write = {.at = {.id = handle->id}, .version = NO_VERSION_CHECK, .edits = edits, .count = count}};
    ops[0].write.end = note_end(handle, call, count);
    ops[1] = (struct request){.kind = OP_SET_ATTR};
    attributes(handle, count, append, &ops[1].set_attr);
    bool is_file = handle->control == CONTROL_NONE; /* To the kernel, a directory's own data is a separate file. */
    if (is_file && call->req && call->finish_value < 0 && handle->voider &&
        handle->voider == fuse_req_ctx(call->req)->pid)
        cache_written(handle->mount->cache, handle->id);
    /* Staged attributes come first. The file is still unborn then, so other hosts get no event for them. */
    commit->ops[0] = (struct request){.kind = OP_SET_ATTR};
    call->sets_attr = !commit->checks && files_send_attr(handle->mount->files, handle->file, &commit->ops[0].set_attr);
    const struct op_multi all = {ops - call->sets_attr, 1u + call->sets_attr + (ops[1].set_attr.mask != 0)};
    commit->request = all.count > 1 ? (struct request){.kind = OP_MULTI, .multi = all} : ops[0];
    commit->edits = edits;
    commit->sends = true;
    if (append && handle->stage.open)
        call->stage = mem_new(sizeof *call->stage);
    take_staged(handle, append, call->stage);
}

/* Checks the path of the handle's open, and leaves what is staged where it is. */
static void prepare_probe(struct handle *handle, struct call *call, struct commit *commit)
{
    const enum write_end end = call->closes ? WRITE_CLOSES : WRITE_STAYS_OPEN;
    commit->ops[1] = (struct request){.kind = OP_WRITE, .write = {.version = NO_VERSION_CHECK, .end = end}};
    commit->ops[2] = (struct request){.kind = OP_SET_ATTR};
    commit->sends = call->probes = handle->in_flight = true;
}

static void prepare_control(struct handle *handle, struct commit *commit)
{
    commit->code = control_request(handle->control, handle->id, handle->stage.view, commit->room, &commit->request);
    commit->sends = commit->code == ERR_OK;
    handle_take(handle, NULL);
}

/* Returns false if the file makes the commit wait (file_admission.h). */
static bool prepare_commit(struct handle *handle, struct call *call, struct commit *commit)
{
    struct edit edit = {EDIT_APPEND, 0, call->append};
    const struct edit *append = call->appends ? &edit : NULL;
    struct data *last = NULL;
    commit->code = refusal(handle);
    if (handle->origin && origin_is_moot(handle->mount, handle->origin))
        handle_end_origin(handle);
    commit->checks = commit->code == ERR_OK && handle->origin;
    const bool carries = !call->probes && (append || handle_owes(handle));
    bool removed =
        commit->code == ERR_OK && !commit->checks && files_removed(handle->mount->files, handle->file, &last);
    if (removed)
        commit_removed(handle, last, append);
    data_unref(last);
    call->was_unborn = handle->unborn;
    call->author = handle->author;
    call->interruptible = append && !handle->stage.open; /* A signal must not drop staged writes. */
    if (commit->code != ERR_OK)
        handle_discard(handle);
    call->admission = (struct admission){.handle = handle, .writes = true, .again = begin_again, .arg = call};
    if (commit->checks && !carries)
        prepare_probe(handle, call, commit);
    else if (commit->code != ERR_OK || removed || !carries)
        handle->in_flight = true; /* `finish` follows at once and clears this. */
    else if (!handle_has_data(handle))
        prepare_control(handle, commit);
    else if (files_admit(handle->mount, handle->ino, &call->admission))
        prepare_data(handle, call, append, commit);
    else
        return false;
    return true;
}

/* Copies an append that may be needed after the kernel's request is gone. */
static void keep_append(struct call *call)
{
    if (call->appends && !call->copy) {
        call->copy = mem_copy(call->append.at, call->append.len);
        call->append.at = call->copy;
    }
}

/* Commits what a handle owes, and takes over its lock and reference. The caller has set call->append and finish_value.
 * A handle has one commit in flight at a time, so that an earlier write never lands after a later one, even if it has
 * to be resent. A call with nothing to commit also waits for the commit in flight, which may carry its caller's writes.
 */
static void commit_owed(struct handle *handle, struct call *call)
{
    struct commit commit = {0};
    call->handle = handle;
    if (handle->origin)
        keep_append(call);
    if (handle->in_flight)
        LL_APPEND(handle->waiting, call);
    const bool waits = handle->in_flight || !prepare_commit(handle, call, &commit);
    if (waits)
        keep_append(call);
    pthread_mutex_unlock(&handle->lock); /* `finish` locks it, perhaps before the submission returns */
    if (waits)
        return;
    if (commit.checks) {
        origin_commit(call, commit.ops + 1, commit.edits, commit.bytes);
        return;
    }
    if (commit.sends) {
        call_submit(call, &commit.request);
    } else {
        call->finish(call, &(struct result){.code = commit.code});
        call_free(call);
    }
    free(commit.bytes);
    free(commit.edits);
}

void commit_unnamed(struct mount *mount, fuse_ino_t ino)
{
    struct handle *writer;
    for (uint64_t fh = 0; (writer = files_next_writer(mount->files, ino, fh)); handle_unlock(writer)) {
        struct data *last = NULL;
        fh = writer->fh;
        handle_relock(writer);
        if (writer->stage.open && refusal(writer) == ERR_OK && files_removed(mount->files, writer->file, &last)) {
            commit_removed(writer, last, NULL);
            settle_left(writer);
        }
        data_unref(last);
    }
}

void commit_begin(struct handle *handle, struct call *call)
{
    call->finish_value = -1;
    commit_owed(handle, call);
}

static void begin_commit(struct handle *handle, fuse_req_t req, int written,
                         void (*finish)(struct call *call, const struct result *result))
{
    struct call *call = call_new(req, finish);
    call->finish_value = written;
    commit_owed(handle, call);
}

void commit_then_unlock(struct handle *handle, fuse_req_t req, const struct op_unlock *op)
{
    struct call *call = call_new(req, finish_unlock);
    call->unlock = *op;
    commit_begin(handle, call);
}

/* On ESTALE the kernel assumes that its cached names are stale, and sends the call again. */
static void finish_publish(struct call *call, const struct result *result)
{
    int code = commit_end(call, result);
    handle_unref(call->handle);
    if (code != ERR_OK)
        reply_code(call->req, code);
    else
        fuse_reply_err(call->req, ESTALE);
}

void commit_publish(struct handle *handle, fuse_req_t req)
{
    begin_commit(handle_committing(handle), req, -1, finish_publish);
}

void commit_append(struct handle *handle, fuse_req_t req, const void *at, size_t len)
{
    struct data *base = handle_base(handle);
    uint64_t size = handle->stage.open ? data_size(handle->stage.view) : data_size(base);
    int code = handle->writable ? handle_may_stage(handle, base, size + len, len) : ERR_INVALID;
    data_unref(base);
    if (code == ERR_OK && control_is(handle->ino) && handle->control != CONTROL_DATA) {
        code = handle_write(handle, size, at, len);
        handle_unlock(handle);
        reply_written(req, code, len);
        return;
    }
    if (code != ERR_OK) {
        handle_unlock(handle);
        reply_code(req, code);
        return;
    }
    struct call *call = call_new(req, finish_commit);
    call->finish_value = (int)len;
    call->appends = true;
    call->append = (struct bytes){at, len};
    commit_owed(handle, call);
}

void commit_synced(struct handle *handle, fuse_req_t req, const void *at, size_t len, uint64_t offset)
{
    bool done = commit_resumed(handle);
    int code = done ? ERR_OK : handle_write(handle, offset, at, len);
    if (!done && code == ERR_OK) {
        begin_commit(handle, req, (int)len, finish_commit);
        return;
    }
    handle_unlock(handle);
    reply_written(req, code, len);
}

void op_fsync(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi)
{
    struct handle *handle = fi->fh & GHOST_FH ? NULL : handle_lock(mount_of(req), fi->fh);
    if (!handle) {
        reply_code(req, fi->fh & GHOST_FH ? ERR_OK : ERR_INVALID);
        return;
    }
    commit_resumed(handle);
    handle = handle_committing(handle);
    if (handle_owes(handle) || handle->in_flight || handle->origin) {
        begin_commit(handle, req, -1, finish_commit);
        return;
    }
    int code = handle->error;
    handle_unlock(handle);
    if (code != ERR_OK)
        reply_code(req, code);
    else
        op_fsyncdir(req, ino, datasync, fi);
}

void op_fsyncdir(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi)
{
    (void)ino;
    (void)datasync;
    (void)fi;
    call_sync(call_new(req, call_reply_code));
}

/* --- files that stay open --- */

static void finish_due(struct call *call, const struct result *result)
{
    int code = commit_end(call, result);
    if (code != ERR_OK)
        log_at(LOG_ERR, "the data written to inode %llu, which is still open, is lost: %s",
               (unsigned long long)call->handle->ino, error_text(code));
    handle_unref(call->handle);
}

static bool can_begin_commit(const struct handle *handle)
{
    return !handle->discarded && !handle->error && !handle->in_flight && !handle->writing_back;
}

/* A control file waits until its text is complete. */
bool commit_is_possible(const struct handle *handle)
{
    return handle_has_data(handle) && handle_owes(handle) && can_begin_commit(handle);
}

static void begin_timed(struct handle *handle, bool probes)
{
    struct call *call = call_new_own(handle->mount, finish_due);
    call->stage = mem_new(sizeof *call->stage);
    call->probes = probes;
    handle->writing_back = true;
    commit_begin(handle, call);
}

void commit_timed(struct handle *handle)
{
    begin_timed(handle, false);
}

/* A file that was only truncated to zero waits for its new content. A first write that came after the handle was found
 * due has begun a new interval. */
static bool is_due(const struct handle *handle)
{
    const uint64_t due_ms = handle->written_ns / 1000000 + writeback_interval_ms(handle->mount->writeback);
    const bool has_content = handle->written || handle->unborn || handle->mount->writes_through;
    return commit_is_possible(handle) && has_content && (!handle->written_ns || due_ms <= clock_ms());
}

void commit_due(struct handle *handle)
{
    bool reachable = mount_writable(handle->mount) == ERR_OK;
    handle_relock(handle);
    if (reachable && handle->ended && handle->unborn) { /* This drops the reference that was kept for this retry. */
        handle_unref(handle);
        release_again(handle);
    } else if (reachable && is_due(handle)) {
        commit_timed(handle);
    } else if (reachable && handle->origin && can_begin_commit(handle)) {
        begin_timed(handle, true);
    } else {
        if (!handle->origin && !handle_owes(handle))
            writeback_remove(handle->mount->writeback, handle);
        handle_unlock(handle);
    }
}
