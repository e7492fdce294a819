#include "fs/mount/files/unnamed_room.h"

#include <assert.h>
#include <utlist.h>

#include "fs/mount/files/file.h"

void unnamed_room_count(struct unnamed_room *room, struct file *file, uint64_t bytes)
{
    if (file->unnamed_bytes && !bytes)
        DL_DELETE2(room->files, file, unnamed_prev, unnamed_next);
    if (!file->unnamed_bytes && bytes)
        DL_APPEND2(room->files, file, unnamed_prev, unnamed_next);
    room->bytes = room->bytes - file->unnamed_bytes + bytes;
    file->unnamed_bytes = bytes;
    assert(room->bytes >= bytes && !room->bytes == !room->files);
}

/* Each process may have one file of the largest size. */
static bool holds_much(const struct unnamed_room *room, pid_t opener, uint64_t growth)
{
    uint64_t held = growth;
    for (const struct file *file = room->files; file && held <= LIMIT_FILE_BYTES; file = file->unnamed_next) {
        const struct descriptor *descriptor = written_next_descriptor(file->written, NULL);
        while (descriptor && written_descriptor_facts(descriptor).opener != opener)
            descriptor = written_next_descriptor(file->written, descriptor);
        held += descriptor ? file->unnamed_bytes : 0;
    }
    return held > LIMIT_FILE_BYTES;
}

bool unnamed_room_take(struct unnamed_room *room, struct file *file, pid_t opener, uint64_t bytes)
{
    const uint64_t growth = bytes > file->unnamed_bytes ? bytes - file->unnamed_bytes : 0, total = room->bytes + growth;
    if (growth && total > LIMIT_UNNAMED_SHARED_BYTES &&
        (total > LIMIT_UNNAMED_BYTES || holds_much(room, opener, growth)))
        return false;
    unnamed_room_count(room, file, bytes);
    return true;
}

bool unnamed_room_allows_open(const struct unnamed_room *room, pid_t opener)
{
    return room->bytes < LIMIT_UNNAMED_BYTES || !holds_much(room, opener, 0);
}
