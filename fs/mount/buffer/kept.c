/* Holds the contents that readers keep, and bounds the old ones by LIMIT_OLD_BYTES. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "fs/mount/buffer/reader.h"
#include "fs/mount/buffer/states.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"

/* The machine is pure, so a lack of memory ends it as it does in memory.h. */
#define uthash_fatal(message) abort()
#include <uthash.h>

struct old_key {
    const struct written_file *file;
    const struct data *data;
};

/* A content counts once, however many readers keep it. */
struct old_content {
    struct old_key key;
    unsigned readers;
    UT_hash_handle hh;
};

/* Blocks that the two contents share are not read. */
bool content_same_start(const struct data *before, const struct data *after, uint64_t end)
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

static void uncount_old(struct written *written, struct descriptor *reader)
{
    struct old_content *old = reader->old;
    reader->old = NULL;
    if (!old || --old->readers)
        return;
    assert(written->olds);
    written->old_bytes -= data_size(old->key.data);
    HASH_DEL(written->olds, old);
    free(old);
}

static void count_old(struct written *written, struct descriptor *reader)
{
    struct old_key key;
    memset(&key, 0, sizeof key);
    key.file = reader->file;
    key.data = reader->kept;
    HASH_FIND(hh, written->olds, &key, sizeof key, reader->old);
    if (!reader->old) {
        reader->old = mem_new(sizeof *reader->old);
        reader->old->key = key;
        HASH_ADD(hh, written->olds, key, sizeof key, reader->old);
        written->old_bytes += data_size(key.data);
    }
    reader->old->readers++;
}

/* The readers stay behind with their size, so that their next read fails instead of mixing two versions. */
static void lose_oldest(struct written *written)
{
    const struct old_key oldest = written->olds->key;
    struct descriptor *reader;
    DL_FOREACH(oldest.file->descriptors, reader)
    {
        if (!reader->old || reader->kept != oldest.data)
            continue;
        uncount_old(written, reader);
        data_unref(reader->kept);
        reader->kept = NULL;
        reader->generation = 0;
        scan_enter(reader, SCAN_NONE);
    }
}

void kept_set(struct written *written, struct descriptor *reader, struct data *data, int64_t mtime_ns)
{
    if (reader->behind_prev) {
        DL_DELETE2(written->behind, reader, behind_prev, behind_next);
        reader->behind_prev = NULL;
        reader->file->behind--;
        uncount_old(written, reader);
    }
    written->keepers -= reader->bookmark->size > 0;
    data_ref(data);
    data_unref(reader->kept);
    reader->kept = data;
    reader->kept_mtime_ns = mtime_ns;
    reader->bookmark->size = (uint32_t)data_size(data);
    written->keepers += reader->bookmark->size > 0;
}

void kept_freeze(struct written *written, struct descriptor *reader)
{
    if (reader->behind_prev)
        return;
    DL_APPEND2(written->behind, reader, behind_prev, behind_next);
    reader->file->behind++;
    if (reader->kept)
        count_old(written, reader);
    while (written->olds && written->old_bytes > LIMIT_OLD_BYTES)
        lose_oldest(written);
}
