#include "fs/mount/ops/index_gate.h"

#include <fcntl.h>

#include "fs/mount/locks/lock.h"
#include "fs/mount/locks/shared_index.h"
#include "fs/mount/ops/commit/commit.h"
#include "fs/mount/ops/common/park.h"

/* --- writes --- */

/* The reply follows the unlock, so the program's next write finds no mark that was refused or is in doubt. */
static void finish_mark(struct call *own, const struct result *result)
{
    struct call *call = own->arg;
    const struct op_unlock unlock = lock_unlock_of(own->copy);
    const int code = result->code == ERR_OK ? shared_index_judge_mark(own->mount, own->copy) : result->code;
    if (code != result->code || code == ERR_OUTCOME_UNKNOWN)
        locks_unlock(own->mount->locks, &unlock, call->req, code);
    else
        call_finish(call, result);
    call_free(call);
}

/* Under the kernel's number, the next worker would take the mark's result for that of the write. */
void index_gate_write(struct call *call, const struct op_lock *mark)
{
    struct call *own = call_with(call_new_own(call->mount, finish_mark), mark, sizeof *mark);
    own->arg = call;
    own->is_patient = true;
    call_submit(own, &(struct request){.kind = OP_LOCK, .lock = *mark});
}

/* --- opens --- */

bool index_gate_is_due(struct mount *mount, const struct fuse_file_info *fi)
{
    struct handle *handle = (fi->flags & O_ACCMODE) == O_RDWR ? handle_lock(mount, fi->fh) : NULL;
    if (!handle)
        return false;
    const bool is_due = shared_index_marks_open(handle);
    handle_unlock(handle);
    return is_due;
}

static void finish_open(void *arg, int code)
{
    struct call *call = arg;
    const uint64_t fh = call->handle->fh;
    call_drop_handle(call);
    if (code == ERR_OK) {
        commit_through(call, fh);
        return;
    }
    call_finish(call, &(struct result){.code = code});
    call_free(call);
}

static void mark_open(struct call *parked, const struct result *result)
{
    struct call *call = parked->arg;
    if (result->code == ERR_OK)
        lock_mark_open(call->handle, finish_open, call);
    else
        finish_open(call, result->code);
}

/* The mark reads /proc, which must not hold up the client thread. */
static void finish_check(struct call *check, const struct result *result)
{
    if (result->code != ERR_OK) {
        finish_open(check->arg, result->code);
        return;
    }
    struct call *parked = call_new(check->req, mark_open);
    parked->arg = check->arg;
    park_briefly(parked);
}

/* The path of the open is checked first, because the handle may move to another file. */
void index_gate_open(struct call *call, const struct fuse_file_info *fi)
{
    if (!index_gate_is_due(call->mount, fi)) {
        commit_through(call, fi->fh);
        return;
    }
    struct handle *handle = call->handle = handle_lock(call->mount, fi->fh);
    struct call *check = call_new(call->req, finish_check);
    check->arg = call;
    check->unique = 0; /* The next worker would take the check's result for that of the open. */
    written_confirm(files_lock(call->mount), handle->descriptor, &check->waiter);
    mutex_unlock(&handle->lock);
    commits_await(check);
}
