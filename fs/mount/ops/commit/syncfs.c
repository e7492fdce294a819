#include "fs/mount/ops/commit/syncfs.h"

#include "fs/mount/files/losses.h"
#include "fs/mount/ops/commit/commit.h"

static void finish_syncfs(struct call *call, const struct result *result)
{
    files_lock(call->mount);
    const int lost = losses_report_any(call->mount);
    files_unlock(call->mount);
    reply_code(call->req, result->code != ERR_OK ? result->code : lost);
}

void op_syncfs(fuse_req_t req)
{
    struct call *call = call_new(req, finish_syncfs);
    struct actor actor = {.family = family_of_thread(fuse_req_ctx(req)->pid)};
    struct written *written = files_lock(call->mount);
    files_trace_foreign(call->mount, NULL, &actor.family);
    written_announce(written, &(struct announcement){.releases = true, .syncs = true, .unheard = true}, &actor,
                     &call->waiter);
    commits_await(call);
}
