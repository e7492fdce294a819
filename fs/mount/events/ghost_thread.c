/* This file recognises the requests of ghosts by their thread ids, and wakes a thread for new work. */
#include "fs/mount/events/ghost_thread.h"

#include "fs/mount/events/ghost.h"

struct ghost_thread *ghosts_thread(struct ghosts *ghosts, fuse_req_t req)
{
    pid_t tid = fuse_req_ctx(req)->pid;
    unsigned count = ghosts && tid ? ghosts->count : 0;
    for (unsigned i = 0; i < count; i++)
        if (ghosts->threads[i].tid == tid)
            return &ghosts->threads[i];
    return NULL;
}

bool ghosts_own(const struct ghosts *ghosts, fuse_req_t req)
{
    return ghosts_thread((struct ghosts *)ghosts, req);
}

bool ghosts_have_work(struct ghosts *ghosts)
{
    return ghosts->stat_fd >= 0 || ghosts->flushes || ghost_queue_ready(ghosts->queue);
}

pthread_cond_t *ghosts_to_wake(struct ghosts *ghosts)
{
    bool minded = ghosts->idle ? ghosts->minded : ghosts->watched;
    if (!ghosts_have_work(ghosts) && (minded || !ghost_queue_due_ns(ghosts->queue)))
        return NULL;
    if (!ghosts->idle)
        return &ghosts->stuck;
    return ghosts->minded && ghosts->idle == 1 ? &ghosts->rest : &ghosts->work;
}

void ghosts_wake(struct ghosts *ghosts)
{
    pthread_cond_t *condition = ghosts_to_wake(ghosts);
    if (condition)
        pthread_cond_signal(condition);
}
