/* unnamed_room.h - bounds the memory of open files that have no name. No quota counts those files, and the mount cannot
 * drop their content without losing data.
 *
 * Beyond LIMIT_UNNAMED_SHARED_BYTES, only processes that hold little may add to them. At LIMIT_UNNAMED_BYTES nobody
 * may, and the processes that hold much cannot open files, which might lose their names later.
 *
 * The lock of file.h protects all of it. */
#ifndef PACT_UNNAMED_ROOM_H
#define PACT_UNNAMED_ROOM_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct file;

/* Zero-initialise it. */
struct unnamed_room {
    uint64_t bytes;     /* The sum of file.unnamed_bytes. */
    struct file *files; /* Those for which that is not 0. */
};

/* Sets how many bytes a file counts for. That must be 0 before the file is freed. */
void unnamed_room_count(struct unnamed_room *room, struct file *file, uint64_t bytes);
/* Counts the file with a new size. Returns false, and changes nothing, if the process `opener` may not add so much. */
bool unnamed_room_take(struct unnamed_room *room, struct file *file, pid_t opener, uint64_t bytes);
bool unnamed_room_allows_open(const struct unnamed_room *room, pid_t opener);

#endif
