/* Commits after which the call continues instead of replying: commit_confirm and commit_through. */
#include <stdlib.h>

#include "fs/mount/base/request_id.h"
#include "fs/mount/files/writeback.h"
#include "fs/mount/ops/commit/commit.h"
#include "fs/mount/ops/common/call.h"
#include "proto/base/memory.h"

/* --- calls that need the handle's file to be certain --- */

/* The call goes on in the thread of writeback.h, because it may wait for the client thread. */
struct confirmed {
    struct alarm alarm; /* It comes first, so that a pointer to it can be cast to this structure. */
    struct call call;
};

static void go_on_confirmed(struct alarm *alarm, bool stopping)
{
    struct call *call = &((struct confirmed *)alarm)->call;
    request_set_unique(call->unique);
    if (stopping)
        reply_code(call->req, ERR_SESSION_EXPIRED);
    else
        call->again(call);
    request_set_unique(0);
    free(alarm);
}

static void finish_confirm(struct call *call, const struct result *result)
{
    const int code = commit_end(call, result);
    struct confirmed *confirmed = call->arg;
    handle_unref(call->handle);
    if (code == ERR_OK) {
        writeback_set_alarm(call->mount->writeback, &confirmed->alarm);
        return;
    }
    reply_code(call->req, code);
    free(confirmed);
}

void commit_confirm(struct handle *handle, fuse_req_t req, const struct op_lock *lock, void (*again)(struct call *call))
{
    struct call *call = call_new(req, finish_confirm);
    struct confirmed *confirmed = mem_alloc(sizeof *confirmed);
    *confirmed = (struct confirmed){
        .alarm = {.ring = go_on_confirmed},
        .call = {.mount = call->mount, .req = req, .unique = call->unique, .lock = *lock, .again = again}};
    call->unique = 0; /* The next worker must find the lock under the kernel's number. */
    call->probes = true;
    call->arg = confirmed;
    commit_begin(handle, call);
}

/* --- commit=0 --- */

static void finish_through(struct call *call, const struct result *result)
{
    call->finish_value = commit_end(call, result);
    handle_unref(call->handle);
    call->again(call);
}

void commit_through(struct call *call, uint64_t fh, void (*then)(struct call *call))
{
    struct handle *handle = call->mount->writes_through ? handle_lock(call->mount, fh) : NULL;
    if (handle)
        handle = handle_committing(handle);
    if (handle && handle_has_data(handle) && handle_owes(handle)) {
        call->finish = finish_through;
        call->again = then;
        commit_begin(handle, call);
        return;
    }
    if (handle)
        handle_unlock(handle);
    call->finish_value = ERR_OK;
    then(call);
    call_free(call);
}
