#include "fs/mount/ops/writer_mark.h"

#include "fs/mount/locks/lock.h"
#include "fs/mount/locks/shared_index.h"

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
void writer_mark_take(struct call *call, const struct op_lock *mark)
{
    struct call *own = call_with(call_new_own(call->mount, finish_mark), mark, sizeof *mark);
    own->arg = call;
    own->is_patient = true;
    call_submit(own, &(struct request){.kind = OP_LOCK, .lock = *mark});
}
