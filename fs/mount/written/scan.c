/* Keeps a descriptor that reads a file from its start from getting a mix, if another family writes over that file. */
#include <assert.h>
#include <string.h>
#include <utlist.h>

#include "fs/mount/written/pending.h"
#include "proto/base/number.h"

/* Blocks that the two contents share are not read. */
bool scan_same_start(const struct data *before, const struct data *after, uint64_t end)
{
    char was[LIMIT_BLOCK_BYTES], is[LIMIT_BLOCK_BYTES];
    const bool shares = number_min(data_size(before), data_size(after)) > LIMIT_BLOCK_BYTES;
    size_t len;
    assert(data_size(before) >= end);
    if (data_size(after) < end)
        return false;
    for (uint64_t offset = 0; offset < end && before != after; offset += sizeof was) {
        if (shares && (!data_next_difference(before, after, &offset, &len) || offset >= end))
            break;
        len = data_read(before, offset, was, (size_t)number_min(sizeof was, end - offset));
        if (data_read(after, offset, is, len) != len || memcmp(was, is, len) != 0)
            return false;
    }
    return true;
}

/* A shell reads a block and seeks back, so a read continues the last one if it begins anywhere inside it. */
bool scan_continues(const struct descriptor *descriptor, uint64_t offset)
{
    return offset > descriptor->read_from && offset <= descriptor->read_to;
}

/* Processes that share a slot end each other's scans, because a lost update is worse than a mix. */
bool scan_includes(const struct written *written, struct descriptor *descriptor, uint64_t offset)
{
    const bool has_locked = written->lockers[(uint32_t)descriptor->opener % LIMIT_LOCKERS].at > descriptor->read_at;
    if (has_locked || !scan_continues(descriptor, offset))
        descriptor->scan = SCAN_NONE;
    return descriptor->scan != SCAN_NONE || (!offset && !has_locked);
}

bool scan_refuses(struct descriptor *descriptor, const struct data *data)
{
    if (descriptor->scan == SCAN_FOLLOWS && !scan_same_start(descriptor->kept, data, descriptor->read_to))
        descriptor->scan = SCAN_KEEPS;
    return descriptor->scan == SCAN_KEEPS;
}

/* A store through a mapping has no known author, so it ends all scans. */
void scans_end(struct written_file *file, const struct descriptor *writer, const struct family *family)
{
    struct descriptor *descriptor;
    DL_FOREACH(file->descriptors, descriptor)
    {
        if (!family->count || family_has(family, descriptor->opener) ||
            (writer && writer->opener == descriptor->opener))
            descriptor->scan = SCAN_NONE;
    }
}

bool written_is_scanned(const struct written_file *file)
{
    const struct descriptor *descriptor;
    DL_FOREACH(file->descriptors, descriptor)
    {
        if (descriptor->scan != SCAN_NONE)
            return true;
    }
    return false;
}
