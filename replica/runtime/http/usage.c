#include "replica/runtime/http/usage.h"

#include <sys/statvfs.h>

#include "proto/os/memory_watch.h"

struct usage usage_of(const struct replica *replica)
{
    struct usage usage = {0};
    struct statvfs disk;
    if (statvfs(replica->history.data_directory, &disk) == 0) {
        usage.disk_size_bytes = (uint64_t)disk.f_blocks * disk.f_frsize;
        usage.disk_free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    }
    if (replica->leader.tree_room.watch) {
        const struct process_memory limit = memory_watch_limit(replica->leader.tree_room.watch);
        usage.memory_used_bytes = process_memory_used(limit.source);
        usage.memory_limit_bytes = limit.bytes;
    }
    return usage;
}
