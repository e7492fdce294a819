#include "fs/mount/files/twin.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"

enum {
    /* Beyond this number of ranges in the buffer, neighbouring runs are joined into a coarse stage (stage.h). One
     * msync(2) would otherwise need many commits. */
    EXACT_RANGES = STAGE_RANGES / 2,
    COMPARED_BYTES = 64,
};

/* Returns `len` bytes, with zeros beyond the end of the data. The caller frees them. */
static uint8_t *read_padded(const struct data *data, uint64_t offset, size_t len)
{
    uint8_t *bytes = mem_new(len + 1);
    data_read(data, offset, bytes, len);
    return bytes;
}

/* --- the twin --- */

void twin_set(struct twin *twin, struct data *pages)
{
    data_ref(pages);
    data_unref(twin->pages);
    twin->pages = pages;
    twin->is_known = !data_is_absent(pages);
}

static void edit_pages(struct twin *twin, struct edit edit)
{
    struct data *edited = NULL;
    twin->is_known = data_edit(twin->pages, &edit, 1, &edited) == ERR_OK;
    data_unref(twin->pages);
    twin->pages = edited;
}

static void copy_to_twin(struct twin *twin, uint64_t offset, size_t len, const struct data *data)
{
    uint8_t *before = read_padded(twin->pages, offset, len), *after = read_padded(data, offset, len);
    if (memcmp(before, after, len) != 0)
        edit_pages(twin, (struct edit){EDIT_PUT, offset, {after, len}});
    free(before);
    free(after);
}

void twin_fill(struct twin *twin, uint64_t offset, size_t len, struct data *data)
{
    if (!twin->is_known)
        twin_set(twin, data);
    else if (twin->pages != data)
        copy_to_twin(twin, offset, (size_t)number_min(len, LIMIT_FILE_BYTES - offset), data);
}

void twin_zero(struct twin *twin, uint64_t offset, uint64_t end)
{
    if (!twin || !twin->is_known || offset >= data_size(twin->pages))
        return;
    if (end >= data_size(twin->pages))
        edit_pages(twin, (struct edit){.kind = EDIT_TRUNCATE, .offset = offset});
    else
        copy_to_twin(twin, offset, (size_t)(end - offset), NULL);
}

void twin_forget(struct twin *twin)
{
    if (!twin)
        return;
    twin_set(twin, NULL);
    twin->is_known = false;
    twin->is_behind = true;
}

void twin_free(struct twin **list, struct twin *twin)
{
    if (!twin)
        return;
    twin->file->twin = NULL;
    DL_DELETE(*list, twin);
    data_unref(twin->pages);
    free(twin);
}

/* --- written pages --- */

/* Returns the offset of the first byte from `at` on that differs, or pages.len. */
static size_t skip_equal(const uint8_t *before, struct bytes pages, size_t at)
{
    const uint8_t *after = pages.at;
    while (at + COMPARED_BYTES <= pages.len && !memcmp(before + at, after + at, COMPARED_BYTES))
        at += COMPARED_BYTES;
    while (at < pages.len && before[at] == after[at])
        at++;
    return at;
}

/* Finds the runs of stored bytes, and joins those that are less than `gap` bytes apart. Returns their number, or
 * max_count + 1 if there are more. */
static size_t find_runs(const uint8_t *before, struct bytes pages, size_t gap, struct range *runs, size_t max_count)
{
    const uint8_t *after = pages.at;
    size_t count = 0;
    for (size_t at = 0; (at = skip_equal(before, pages, at)) < pages.len;) {
        if (!count || at >= runs[count - 1].end + gap) {
            if (count == max_count)
                return count + 1;
            runs[count++].offset = at;
        }
        while (at < pages.len && before[at] != after[at])
            at++;
        runs[count - 1].end = at;
    }
    return count;
}

/* The bytes between joined runs come from the file's content, because the pages may be out of date there. */
static int write_run(struct written *written, struct descriptor *descriptor, const struct actor *actor, uint64_t offset,
                     const uint8_t *before, struct bytes stored)
{
    const struct data *content = written_content(descriptor);
    const uint8_t *after = stored.at;
    uint8_t *merged = data_is_absent(content) ? mem_copy(after, stored.len) : read_padded(content, offset, stored.len);
    for (size_t i = 0; i < stored.len; i++)
        merged[i] = after[i] != before[i] ? after[i] : merged[i];
    const int code = written_write(written, descriptor, actor, offset, (struct bytes){merged, stored.len});
    free(merged);
    return code;
}

int twin_write(struct twin *twin, struct written *written, struct descriptor *descriptor, const struct actor *actor,
               uint64_t offset, struct bytes pages)
{
    if (!twin || !twin->is_known)
        return written_write(written, descriptor, actor, offset, pages);
    struct range runs[EXACT_RANGES];
    const size_t max_count =
        EXACT_RANGES - (size_t)number_min(written_file_facts(twin->file->written).ranges, EXACT_RANGES - 1);
    const bool was_shared = twin->pages == written_content(descriptor);
    uint8_t *before = read_padded(twin->pages, offset, pages.len);
    size_t count, gap = 1;
    while ((count = find_runs(before, pages, gap, runs, max_count)) > max_count)
        gap *= 4;
    struct actor writer = *actor;
    writer.is_coarse = gap > 1;
    int code = ERR_OK;
    for (const struct range *run = runs; run < runs + count && code == ERR_OK; run++)
        code = write_run(written, descriptor, &writer, offset + run->offset, before + run->offset,
                         (struct bytes){(const uint8_t *)pages.at + run->offset, (size_t)(run->end - run->offset)});
    free(before);
    if (code != ERR_OK || !count || !twin->is_known)
        return code;
    if (was_shared)
        twin_set(twin, written_content(descriptor));
    else
        edit_pages(twin, (struct edit){EDIT_PUT, offset, pages});
    return code;
}

/* --- keeping the pages --- */

/* The kernel drops the pages before it sends a write, so a fault in between gets the old bytes. */
void twin_note_write(struct twin *twin)
{
    if (twin)
        twin->is_behind = true;
}
