#include "fs/mount/ops/commit/visits.h"

#include <stdlib.h>

#include "fs/mount/base/request_id.h"
#include "fs/mount/buffer/carry.h"
#include "fs/mount/ops/commit/commit.h"
#include "fs/mount/ops/common/retry.h"
#include "fs/mount/processes/process.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

struct visitor {
    struct visit visit; /* It comes first, so that a pointer to it can be cast to the visitor. */
    struct call *call;
    struct file *file; /* The visitor has a count of it. */
};

static void recall_visitor(fuse_req_t req, void *arg)
{
    struct visitor *visitor = arg;
    struct mount *mount = mount_of(req);
    if (!process_is_interrupted(visitor->visit.thread))
        return;
    atomic_store(&visitor->call->interrupted, true);
    written_recall(files_lock(mount), &visitor->visit);
    files_unlock(mount);
}

static void end_visit(struct visitor *visitor, bool stopping)
{
    struct call *call = visitor->call;
    const uint64_t unique = request_unique();
    /* This waits for a recall_visitor that is running. */
    fuse_req_interrupt_func(call->req, NULL, NULL);
    const bool gives_up = atomic_load(&call->interrupted);
    call->began_ms = visitor->visit.began_ms ? visitor->visit.began_ms : clock_ms();
    free(visitor);
    request_set_unique(call->unique);
    call->finish(call, &(struct result){.code = stopping ? ERR_SESSION_EXPIRED : gives_up ? ERR_INTERRUPTED : ERR_OK});
    request_set_unique(unique);
    call_free(call);
}

void visits_wait(struct call *call, fuse_ino_t ino, const struct visit *visit)
{
    struct mount *mount = call->mount;
    struct visitor *visitor = mem_alloc(sizeof *visitor);
    *visitor = (struct visitor){.visit = *visit, .call = call};
    fuse_req_interrupt_func(call->req, recall_visitor, visitor);
    struct file *file = visitor->file = files_enter(mount, ino);
    if (!file) {
        end_visit(visitor, false);
        return;
    }
    written_queue(files_machine(mount), file->written, &visitor->visit);
    if (atomic_load(&call->interrupted))
        written_recall(files_machine(mount), &visitor->visit);
    files_unlock(mount);
    commits_run(mount);
}

void visits_serve(struct mount *mount, bool stopping)
{
    if (!stopping)
        files_tick(mount);
    for (bool goes_on = true; goes_on;) {
        struct visitor *visitor = (struct visitor *)written_next_visit(files_lock(mount), stopping);
        goes_on = visitor;
        if (visitor)
            files_put(mount, visitor->file);
        files_unlock(mount);
        commits_run(mount);
        if (visitor)
            end_visit(visitor, stopping);
    }
}

void visits_restore_retries(struct mount *mount)
{
    for (const struct visit *visit = written_first_visit(files_lock(mount)); visit; visit = visit->next) {
        const struct call *call = ((const struct visitor *)visit)->call;
        if (call->retried)
            retry_found(call->req, call->awaited);
    }
    files_unlock(mount);
}
