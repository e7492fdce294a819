#include "fs/mount/buffer/stage.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"

void stage_check(const struct stage *stage)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < stage->count; i++) {
        const struct range *range = &stage->ranges[i];
        assert(range->offset < range->end && range->end <= data_size(stage->view)); /* 1 */
        assert(i == 0 || range[-1].end < range->offset);
        bytes += range->end - range->offset;
    }
    assert(bytes == stage->bytes); /* 2 */
    assert(stage->count <= STAGE_RANGES);
}

/* Replaces ranges [first, last) by one. */
static void replace(struct stage *stage, size_t first, size_t last, struct range by)
{
    for (size_t i = first; i < last; i++)
        stage->bytes -= stage->ranges[i].end - stage->ranges[i].offset;
    size_t count = stage->count - (last - first) + 1;
    stage->ranges = mem_reserve(stage->ranges, &stage->capacity, count, sizeof *stage->ranges);
    memmove(stage->ranges + first + 1, stage->ranges + last, (stage->count - last) * sizeof *stage->ranges);
    stage->ranges[first] = by;
    stage->count = count;
    stage->bytes += by.end - by.offset;
}

static void join_nearest(struct stage *stage)
{
    size_t best = 0;
    uint64_t gap = UINT64_MAX;
    for (size_t i = 0; i + 1 < stage->count; i++) {
        uint64_t here = stage->ranges[i + 1].offset - stage->ranges[i].end;
        if (here < gap) {
            gap = here;
            best = i;
        }
    }
    replace(stage, best, best + 2, (struct range){stage->ranges[best].offset, stage->ranges[best + 1].end});
}

/* Notes a range as the writer's, joined with those it touches. */
static void mark(struct stage *stage, struct range range)
{
    size_t first = 0, last;
    while (first < stage->count && stage->ranges[first].end < range.offset)
        first++;
    for (last = first; last < stage->count && stage->ranges[last].offset <= range.end; last++) {
        range.offset = number_min(range.offset, stage->ranges[last].offset);
        range.end = number_max(range.end, stage->ranges[last].end);
    }
    replace(stage, first, last, range);
    if (stage->count > STAGE_RANGES)
        join_nearest(stage);
}

/* Forgets the ranges, and parts of ranges, from `size` on. */
static void cut_ranges(struct stage *stage, uint64_t size)
{
    while (stage->count && stage->ranges[stage->count - 1].end > size) {
        struct range *last = &stage->ranges[stage->count - 1];
        stage->bytes -= last->end - number_max(last->offset, size);
        if (last->offset < size) {
            last->end = size;
            return;
        }
        stage->count--;
    }
}

/* Carries one edit out on the view. */
static int view_edit(struct stage *stage, struct data *base, const struct edit *edit)
{
    struct data *view;
    int code = data_edit(stage->open ? stage->view : base, edit, 1, &view);
    if (code != ERR_OK)
        return code;
    data_unref(stage->view);
    stage->view = view;
    stage->open = true;
    return ERR_OK;
}

int stage_write(struct stage *stage, struct data *base, uint64_t offset, const void *at, size_t len)
{
    if (!len)
        return ERR_OK;
    if (offset > LIMIT_FILE_BYTES || len > LIMIT_FILE_BYTES - offset)
        return ERR_TOO_BIG;
    int code = view_edit(stage, base, &(struct edit){EDIT_PUT, offset, {at, len}});
    if (code == ERR_OK)
        mark(stage, (struct range){offset, offset + len});
    return code;
}

int stage_truncate(struct stage *stage, struct data *base, uint64_t size)
{
    if (size > LIMIT_FILE_BYTES)
        return ERR_TOO_BIG;
    int code = view_edit(stage, base, &(struct edit){.kind = EDIT_TRUNCATE, .offset = size});
    if (code != ERR_OK)
        return code;
    cut_ranges(stage, size);
    stage->low = stage->truncated ? number_min(stage->low, size) : size;
    stage->truncated = true;
    return ERR_OK;
}

int stage_grow(struct stage *stage, struct data *base, uint64_t size)
{
    const int code = view_edit(stage, base, &(struct edit){.kind = EDIT_GROW, .offset = size});
    if (code == ERR_OK)
        stage->least = number_max(stage->least, size);
    return code;
}

size_t stage_edits(const struct stage *stage, struct edit *edits, void **bytes)
{
    uint8_t *at = mem_alloc((size_t)stage->bytes + 1);
    size_t count = 0;
    uint64_t size = stage->low; /* after the edits so far; a lower bound unless truncated */
    *bytes = at;
    if (stage->truncated)
        edits[count++] = (struct edit){.kind = EDIT_TRUNCATE, .offset = stage->low};
    for (size_t i = 0; i < stage->count; i++) {
        const struct range *range = &stage->ranges[i];
        size_t len = (size_t)(range->end - range->offset);
        size_t got = data_read(stage->view, range->offset, at, len);
        assert(got == len);
        edits[count++] = (struct edit){EDIT_PUT, range->offset, {at, len}};
        at += len;
        size = number_max(size, range->end);
    }
    if (stage->truncated && size != data_size(stage->view))
        edits[count++] = (struct edit){.kind = EDIT_TRUNCATE, .offset = data_size(stage->view)};
    else if (!stage->truncated && size < stage->least)
        edits[count++] = (struct edit){.kind = EDIT_GROW, .offset = stage->least};
    return count;
}

/* Returns the block of the view at this offset if `base` has other bytes there, and otherwise an empty range. */
static struct range differing_block(const struct data *view, const struct data *base, uint64_t offset)
{
    uint8_t new[LIMIT_BLOCK_BYTES], old[LIMIT_BLOCK_BYTES];
    const size_t len = data_read(view, offset, new, sizeof new);
    const bool is_same = data_read(base, offset, old, len) == len && memcmp(new, old, len) == 0;
    return (struct range){offset, is_same ? offset : offset + len};
}

bool stage_reduce(struct stage *stage, const struct data *base)
{
    assert(stage->truncated && !stage->low);
    const uint64_t size = data_size(stage->view), most = stage->bytes / 2;
    struct stage reduced = {.open = true, .truncated = true, .low = number_min(size, data_size(base))};
    if (reduced.low <= LIMIT_BLOCK_BYTES || data_is_absent(base))
        return false;
    for (uint64_t offset = 0; offset < size && reduced.bytes <= most; offset += LIMIT_BLOCK_BYTES) {
        const struct range block = differing_block(stage->view, base, offset);
        if (block.end > block.offset)
            mark(&reduced, block);
    }
    if (reduced.bytes > most) {
        stage_clear(&reduced);
        return false;
    }
    reduced.view = data_ref(stage->view);
    stage_clear(stage);
    *stage = reduced;
    return true;
}

/* From this offset on, all bytes in the ranges are the writer's. */
static uint64_t coarse_end(const struct stage *stage)
{
    return stage->truncated ? stage->low : LIMIT_FILE_BYTES;
}

/* Marks the bytes of at most a block that differ from `base`. Returns the offset at which it has stopped. */
static uint64_t mark_differences(struct stage *stage, const struct data *base, struct range piece)
{
    uint8_t own[LIMIT_BLOCK_BYTES], old[LIMIT_BLOCK_BYTES] = {0};
    const size_t len = data_read(stage->view, piece.offset, own, (size_t)(piece.end - piece.offset));
    data_read(base, piece.offset, old, len);
    for (size_t at = 0, end; at < len; at = end + 1) {
        for (end = at; end < len && own[end] != old[end];)
            end++;
        if (end > at && stage->count == STAGE_RANGES)
            return piece.offset + at;
        if (end > at)
            mark(stage, (struct range){piece.offset + at, piece.offset + end});
    }
    return piece.end;
}

uint64_t stage_refine(const struct stage *stage, const struct data *base, struct stage *to)
{
    *to = (struct stage){.open = true, .view = data_ref(stage->view)};
    for (const struct range *range = stage->ranges; range < stage->ranges + stage->count; range++) {
        const uint64_t end = number_min(range->end, coarse_end(stage));
        for (uint64_t at = range->offset; at < end; at += LIMIT_BLOCK_BYTES) {
            const struct range piece = {at, number_min(at + LIMIT_BLOCK_BYTES, end)};
            const uint64_t stop = mark_differences(to, base, piece);
            if (stop < piece.end)
                return stop;
        }
    }
    return coarse_end(stage);
}

void stage_forget(struct stage *stage, uint64_t end)
{
    size_t kept = 0;
    stage->bytes = 0;
    for (size_t i = 0; i < stage->count; i++) {
        const struct range rest = {number_max(stage->ranges[i].offset, end), stage->ranges[i].end};
        if (rest.offset >= rest.end)
            continue;
        stage->ranges[kept++] = rest;
        stage->bytes += rest.end - rest.offset;
    }
    stage->count = kept;
    stage->is_coarse = end < coarse_end(stage);
}

void stage_copy(const struct stage *stage, struct stage *to)
{
    *to = *stage;
    data_ref(to->view);
    to->capacity = stage->count;
    to->ranges = mem_alloc((stage->count + 1) * sizeof *to->ranges);
    for (size_t i = 0; i < stage->count; i++)
        to->ranges[i] = stage->ranges[i];
}

void stage_apply(const struct stage *stage, struct data **data)
{
    struct edit *edits = mem_alloc(STAGE_EDITS * sizeof *edits);
    struct data *after = NULL;
    void *bytes = NULL;
    int code = data_edit(*data, edits, stage_edits(stage, edits, &bytes), &after);
    assert(code == ERR_OK); /* no edit reaches beyond what a file may have */
    data_unref(*data);
    *data = after;
    free(bytes);
    free(edits);
}

/* Gives the view the bytes of `base` where the writer has left those of `old_base`, in at most a block. */
static void merge_piece(struct stage *stage, const struct data *old_base, struct data *base, struct range piece)
{
    uint8_t own[LIMIT_BLOCK_BYTES], old[LIMIT_BLOCK_BYTES] = {0}, new[LIMIT_BLOCK_BYTES] = {0};
    const size_t len = (size_t)(piece.end - piece.offset);
    data_read(old_base, piece.offset, old, len);
    data_read(base, piece.offset, new, len);
    if (!memcmp(old, new, len))
        return;
    data_read(stage->view, piece.offset, own, len);
    for (size_t i = 0; i < len; i++)
        own[i] = own[i] == old[i] ? new[i] : own[i];
    const int code = view_edit(stage, base, &(struct edit){EDIT_PUT, piece.offset, {own, len}});
    assert(code == ERR_OK);
}

static void merge_ranges(struct stage *stage, const struct data *old_base, struct data *base)
{
    for (const struct range *range = stage->ranges; range < stage->ranges + stage->count; range++) {
        const uint64_t end = number_min(range->end, coarse_end(stage));
        for (uint64_t at = range->offset; at < end; at += LIMIT_BLOCK_BYTES)
            merge_piece(stage, old_base, base, (struct range){at, number_min(at + LIMIT_BLOCK_BYTES, end)});
    }
}

void stage_rebase(struct stage *stage, const struct data *old_base, struct data *base)
{
    if (stage->is_coarse && !data_is_absent(old_base) && !data_is_absent(base))
        merge_ranges(stage, old_base, base);
    struct data *view = data_ref(base);
    stage_apply(stage, &view);
    data_unref(stage->view);
    stage->view = view;
}

void stage_clear(struct stage *stage)
{
    data_unref(stage->view);
    free(stage->ranges);
    *stage = (struct stage){0};
}
