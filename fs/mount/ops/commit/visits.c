#include "fs/mount/ops/commit/visits.h"

#include <stddef.h>

#include "fs/mount/buffer/carry.h"
#include "fs/mount/ops/commit/commit.h"
#include "fs/mount/ops/common/park.h"
#include "fs/mount/ops/common/retry.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

struct rewrite_wait {
    struct parked parked;
    struct visit visit;
    struct file *file; /* The wait has a count of it. */
    struct visit_terms terms;
};

static struct rewrite_wait *wait_of_visit(const struct visit *visit)
{
    return (struct rewrite_wait *)(void *)((char *)visit - offsetof(struct rewrite_wait, visit));
}

static void recall_visit(struct parked *parked)
{
    struct mount *mount = parked->call->mount;
    written_recall(files_lock(mount), &((struct rewrite_wait *)parked)->visit);
    files_unlock(mount);
}

static void leave_visit(struct parked *parked)
{
    const struct rewrite_wait *wait = (struct rewrite_wait *)parked;
    if (wait->terms.began_ms)
        *wait->terms.began_ms = wait->visit.began_ms ? wait->visit.began_ms : clock_ms();
}

void visits_wait(struct call *call, fuse_ino_t ino, const struct visit *visit, struct visit_terms terms)
{
    struct mount *mount = call->mount;
    struct rewrite_wait *wait = mem_alloc(sizeof *wait);
    *wait = (struct rewrite_wait){.parked = {.call = call,
                                             .signals = visit->thread ? PARK_KILLABLE : PARK_UNINTERRUPTIBLE,
                                             .stop_code = ERR_SESSION_EXPIRED,
                                             .leave = leave_visit,
                                             .cancel = recall_visit},
                                  .visit = *visit,
                                  .terms = terms};
    park_watch_signals(&wait->parked);
    wait->file = files_enter(mount, ino);
    if (!wait->file) {
        unpark(&wait->parked, false);
        return;
    }
    written_queue(files_machine(mount), wait->file->written, &wait->visit);
    if (wait->parked.is_interrupted)
        written_recall(files_machine(mount), &wait->visit);
    files_unlock(mount);
    commits_run(mount);
}

void visits_serve(struct mount *mount, bool stopping)
{
    if (!stopping)
        files_tick(mount);
    for (;;) {
        const struct visit *visit = written_next_visit(files_lock(mount), stopping);
        if (visit)
            files_put(mount, wait_of_visit(visit)->file);
        files_unlock(mount);
        commits_run(mount);
        if (!visit)
            return;
        unpark(&wait_of_visit(visit)->parked, stopping);
    }
}

void visits_restore_retries(struct mount *mount)
{
    for (const struct visit *visit = written_first_visit(files_lock(mount)); visit; visit = visit->next) {
        const struct rewrite_wait *wait = wait_of_visit(visit);
        if (wait->terms.retried_id)
            retry_found(wait->parked.call->req, wait->terms.retried_id);
    }
    files_unlock(mount);
}
