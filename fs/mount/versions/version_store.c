#include "fs/mount/versions/version_store.h"

bool version_is(fuse_ino_t ino)
{
    return ino / VERSIONS_DIRECTORY == 1;
}

fuse_ino_t version_new_ino(struct version_store *store, uint32_t index)
{
    return VERSIONS_DIRECTORY + (atomic_fetch_add(&store->serial, 1) + 1) * LIMIT_VERSIONS + index;
}

uint32_t version_index(fuse_ino_t ino)
{
    return (uint32_t)((ino - VERSIONS_DIRECTORY) % LIMIT_VERSIONS);
}
