#include "fs/mount/base/unnamed.h"

#define UNNAMED_SHIFT 61

bool unnamed_is(fuse_ino_t ino)
{
    return ino >> UNNAMED_SHIFT == 1;
}

fuse_ino_t unnamed_new(struct handover *handover)
{
    return 1ull << UNNAMED_SHIFT | (atomic_fetch_add(&handover->last_handle, 1) + 1);
}
