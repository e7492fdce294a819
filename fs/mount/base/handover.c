#include "fs/mount/base/handover.h"

#include <stddef.h>
#include <unistd.h>

#include "proto/os/shared_memory.h"

struct handover *handover_map(int fd)
{
    return shared_memory_map(fd, sizeof(struct handover));
}

_Atomic uint64_t *handover_add_ghost(struct handover *handover, pid_t tid)
{
    for (size_t i = 0; i < HANDOVER_GHOSTS; i++) {
        uint64_t nobody = 0, both = (uint64_t)getpid() << 32 | (uint32_t)tid;
        if (atomic_compare_exchange_strong(&handover->ghosts[i], &nobody, both))
            return &handover->ghosts[i];
    }
    return NULL;
}

bool handover_left(const struct handover *handover)
{
    return handover && atomic_load(&handover->init_len) && !atomic_load(&handover->early);
}

/* Other threads open and close meanwhile. An fh is never reused, so a copy that mixes two descriptions is detected and
 * skipped. */
bool handover_each_handle(const struct handover *handover,
                          bool (*visit)(void *arg, const struct handover_handle *handle), void *arg)
{
    for (size_t i = 0; i < LIMIT_HANDLES; i++) {
        const struct handover_handle *handle = &handover->handles[i];
        uint64_t fh = atomic_load(&handle->fh);
        if (!fh)
            continue;
        struct handover_handle copy = {.fh = fh,
                                       .ino = handle->ino,
                                       .tgid = handle->tgid,
                                       .identity = handle->identity,
                                       .bits = atomic_load(&handle->bits)};
        if (atomic_load(&handle->fh) == fh && visit(arg, &copy))
            return true;
    }
    return false;
}
