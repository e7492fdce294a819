#include "fs/mount/processes/lost_entries.h"

#include <stdlib.h>

#include "fs/mount/processes/fence_table.h"
#include "fs/mount/processes/process.h"

enum { ANY_OWNER = 0 };

void lost_entries_replace(struct mount *mount, struct lost_entry *list, size_t count)
{
    struct fence *fence = mount->fence;
    if (count == 0) {
        free(list);
        return;
    }
    mutex_lock(&fence->lock);
    free(fence->lost_entries);
    fence->lost_entries = list;
    fence->lost_entry_count = count;
    fence_unlock(fence);
}

/* Returns how many entries an owner had in the directory, and sets *id to one of them. */
static size_t count_entries(struct fence *fence, uint64_t directory, pid_t owner, uint64_t *id)
{
    size_t count = 0;
    mutex_lock(&fence->lock);
    for (size_t i = 0; i < fence->lost_entry_count; i++) {
        const struct lost_entry *entry = &fence->lost_entries[i];
        if (entry->directory != directory || (owner != ANY_OWNER && entry->owner != owner))
            continue;
        *id = entry->id;
        count++;
    }
    fence_unlock(fence);
    return count;
}

/* If an owner had several entries, one of its jobs may wait for another, and nothing shows which job is the caller. */
uint64_t lost_entries_find(struct mount *mount, pid_t tid, uint64_t directory)
{
    struct process process;
    uint64_t id = 0;
    if (tid == 0 || fence_count(mount) == 0 || count_entries(mount->fence, directory, ANY_OWNER, &id) == 0 ||
        !fence_holds(mount, tid, 0))
        return 0;
    for (size_t i = 0; i < PROCESS_ANCESTORS && process_identify(tid, &process); i++, tid = process.parent) {
        const size_t count = count_entries(mount->fence, directory, process.pid, &id);
        if (count > 0)
            return count == 1 ? id : 0;
    }
    return 0;
}
