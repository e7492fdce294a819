/* family.h - what the state machine of open files (written.h) is told about processes. A pid of 0 stands for a process
 * that the mount cannot see. processes/inquiry.h finds these things out. */
#ifndef PACT_FAMILY_H
#define PACT_FAMILY_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/limits.h"

enum answer { ANSWER_UNASKED, ANSWER_NO, ANSWER_YES, ANSWER_UNKNOWN };

static inline enum answer answer_if(bool yes)
{
    return yes ? ANSWER_YES : ANSWER_NO;
}

/* A process, followed by its ancestors. It is empty for a process that the mount cannot see. If it is full, further
 * ancestors are unknown. */
struct family {
    unsigned count;
    int32_t pids[LIMIT_FAMILY];
    int32_t newest_pid; /* The newest id of any process, or 0 if that id or the ancestors are not known. */
};

static inline int32_t family_process(const struct family *family)
{
    return family->count ? family->pids[0] : 0;
}

/* Returns 0 for the process itself, 1 for its parent, and so on. Returns the count for any other process. */
static inline unsigned family_place(const struct family *family, int32_t pid)
{
    unsigned place = 0;
    while (place < family->count && family->pids[place] != pid)
        place++;
    return place;
}

static inline bool family_has(const struct family *family, int32_t pid)
{
    return family_place(family, pid) < family->count;
}

/* The processes that were started in a stretch of time: those with an id above `after`, up to `newest`. Ids wrap
 * around, and so may the range. If an end is 0, the stretch is not known, and the range has all processes. */
struct pid_range {
    int32_t after, newest;
};

static inline uint32_t pid_range_count(struct pid_range range)
{
    return range.after && range.newest ? (uint32_t)(range.newest - range.after) : UINT32_MAX;
}

static inline bool pid_range_has(struct pid_range range, int32_t pid)
{
    return (uint32_t)(pid - range.after - 1) < pid_range_count(range);
}

#endif
