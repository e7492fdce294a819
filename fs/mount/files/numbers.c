#include "fs/mount/files/numbers.h"

#include <utlist.h>

#include "fs/mount/processes/fdtable.h"
#include "proto/base/number.h"

/* /proc does not list the number that the open has reserved. */
static int lowest_free(struct fdtable *table)
{
    int fd = 0;
    fdtable_rewind(table);
    while (fd < (int)LIMIT_RANKED_FILES && fdtable_next(table) == fd)
        fd++;
    return fd && fd < (int)LIMIT_RANKED_FILES ? fd : NO_NUMBER;
}

void numbers_note(struct handle *handle, struct fdtable *opener)
{
    files_lock(handle->mount);
    const bool is_alone = !handle->file->written.descriptors->next;
    files_unlock(handle->mount);
    if (is_alone)
        return;
    const int number = lowest_free(opener);
    files_lock(handle->mount);
    handle->number = number;
    files_unlock(handle->mount);
}

/* Returns the descriptor that the nearest member of the family has last opened under this number, or NULL. */
static struct descriptor *opened_as(const struct file *file, const struct family *family, int fd)
{
    struct descriptor *descriptor, *last = NULL;
    for (unsigned i = 0; i < family->count && !last; i++) {
        DL_FOREACH(file->written.descriptors, descriptor)
        {
            if (descriptor->opener == family->pids[i] && ((struct handle *)descriptor)->number == fd)
                last = descriptor;
        }
    }
    return last;
}

/* The open files of a process, by their ranks, whose descriptors are known from their numbers. */
struct known {
    struct descriptor *of[NUMBERED_MAX];
};

static bool has_rank(const struct known *known, const struct descriptor *descriptor)
{
    for (unsigned rank = 0; rank < NUMBERED_MAX; rank++)
        if (known->of[rank] == descriptor)
            return true;
    return false;
}

/* Counts the process's descriptors that are not known, and sets *chosen to the one of this rank, or else to the
 * newest. */
static unsigned count_unknown(const struct file *file, const struct known *known, pid_t opener, unsigned rank,
                              struct descriptor **chosen)
{
    struct descriptor *descriptor;
    unsigned count = 0;
    DL_FOREACH(file->written.descriptors, descriptor)
    {
        if (descriptor->opener == opener && !has_rank(known, descriptor) && count++ <= rank)
            *chosen = descriptor;
    }
    return count;
}

struct descriptor *numbers_find(const struct file *file, const struct family *family, const struct numbered *numbered)
{
    struct known known = {0};
    unsigned rank = numbered->rank, count = numbered->count;
    struct descriptor *chosen = numbered->fd == NO_NUMBER ? NULL : opened_as(file, family, numbered->fd);
    for (unsigned i = 0; i < numbered->listed && count && !chosen; i++) {
        const unsigned its = numbered->list[i].rank;
        if (known.of[its] || !(known.of[its] = opened_as(file, family, numbered->list[i].fd)))
            continue;
        chosen = its == numbered->rank ? known.of[its] : NULL;
        rank -= its < numbered->rank;
        count--;
    }
    /* Inherited descriptors were opened first. Without a count, the newest descriptor is the best guess. */
    for (unsigned i = 0; i < family->count && !chosen; i++) {
        const unsigned own = count_unknown(file, &known, family->pids[i], UINT32_MAX, &chosen);
        const unsigned inherited = count > own ? count - own : 0;
        if (count)
            count_unknown(file, &known, family->pids[i], rank - (unsigned)number_min(rank, inherited), &chosen);
    }
    return chosen;
}
