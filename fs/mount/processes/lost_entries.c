#include "fs/mount/processes/lost_entries.h"

#include <stdlib.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/processes/process.h"
#include "proto/base/memory.h"

enum { ANY_OWNER = 0 };

struct lost_entries {
    struct mutex lock;
    struct lost_entry *list;
    size_t count;
};

struct lost_entries *lost_entries_new(void)
{
    struct lost_entries *entries = mem_new(sizeof *entries);
    mutex_init(&entries->lock, RANK_FENCE);
    return entries;
}

void lost_entries_free(struct lost_entries *entries)
{
    mutex_destroy(&entries->lock);
    free(entries->list);
    free(entries);
}

void lost_entries_replace(struct lost_entries *entries, struct lost_entry *list, size_t count)
{
    if (count == 0) {
        free(list);
        return;
    }
    mutex_lock(&entries->lock);
    free(entries->list);
    entries->list = list;
    entries->count = count;
    mutex_unlock(&entries->lock);
}

/* Returns how many entries an owner had in the directory, and sets *id to one of them. */
static size_t count_entries(struct lost_entries *entries, uint64_t directory, pid_t owner, uint64_t *id)
{
    size_t count = 0;
    mutex_lock(&entries->lock);
    for (size_t i = 0; i < entries->count; i++) {
        const struct lost_entry *entry = &entries->list[i];
        if (entry->directory != directory || (owner != ANY_OWNER && entry->owner != owner))
            continue;
        *id = entry->id;
        count++;
    }
    mutex_unlock(&entries->lock);
    return count;
}

/* If an owner had several entries, one of its jobs may wait for another, and nothing shows which job is the caller. */
uint64_t lost_entries_find(struct lost_entries *entries, pid_t tid, uint64_t directory)
{
    struct process process;
    uint64_t id = 0;
    if (tid == 0 || count_entries(entries, directory, ANY_OWNER, &id) == 0)
        return 0;
    for (size_t i = 0; i < PROCESS_ANCESTORS && process_identify(tid, &process); i++, tid = process.parent) {
        const size_t count = count_entries(entries, directory, process.pid, &id);
        if (count > 0)
            return count == 1 ? id : 0;
    }
    return 0;
}
