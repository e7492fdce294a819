/* This file recognises the requests of ghosts by their thread ids. */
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
