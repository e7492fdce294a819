#include "replica/state/base/data.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/errors.h"
#include "proto/base/limits.h"
#include "proto/base/little_endian.h"
#include "proto/base/memory.h"
#include "replica/state/base/hash.h"

enum {
    BLOCK = LIMIT_BLOCK_BYTES,
    GROUP_BLOCKS = 64,
    GROUP = GROUP_BLOCKS * BLOCK,
    GROUPS_MAX = (LIMIT_DRAFT_BYTES + GROUP - 1) / GROUP
};

/* A part of larger data; all but the last hold BLOCK bytes. Its hash includes its index: blocks never move. */
struct block {
    atomic_uint refs;
    uint64_t hash;
    uint8_t bytes[];
};

/* Versions share whole groups of blocks, so a small edit copies two short tables and not one long table. */
struct group {
    atomic_uint refs;
    uint32_t count;         /* GROUP_BLOCKS in all groups but the last */
    uint64_t hash;          /* the sum over its blocks */
    struct block *blocks[]; /* A NULL block is a hole, all zeros. */
};

/* Up to one block the bytes are inside, and beyond that the pointers to groups. A NULL group has only holes. */
struct data {
    atomic_uint refs;
    unsigned size : 31, absent : 1;
    uint64_t hash;
    uint8_t bytes[];
};

/* A new version while it is being made. */
struct editor {
    const struct data *from;
    uint64_t limit;                    /* bytes */
    uint64_t size;                     /* bytes, now */
    uint64_t kept;                     /* this much of `from` still counts; what follows is zeros or in `fresh` */
    struct block **fresh[GROUPS_MAX];  /* the written blocks of each group; NULL if it has none */
    struct block *first[GROUP_BLOCKS]; /* fresh[0], so that small data needs no allocation for it */
};

static const uint8_t zeros[BLOCK];

static size_t min_size(uint64_t a, uint64_t b)
{
    return (size_t)(a < b ? a : b);
}

static size_t block_count(uint64_t size)
{
    return (size_t)((size + BLOCK - 1) / BLOCK);
}

static size_t group_count(uint64_t size)
{
    return (size_t)((size + GROUP - 1) / GROUP);
}

static struct group **groups_of(const struct data *data)
{
    assert(data->size > BLOCK);
    return (struct group **)(void *)(uintptr_t)data->bytes;
}

/* This and the next return NULL for a hole, and past the end. */
static struct group *group_at(const struct data *data, size_t index)
{
    return index < group_count(data->size) ? groups_of(data)[index] : NULL;
}

static struct block *block_at(const struct data *data, size_t index)
{
    const struct group *group = group_at(data, index / GROUP_BLOCKS);
    return group == NULL || index % GROUP_BLOCKS >= group->count ? NULL : group->blocks[index % GROUP_BLOCKS];
}

/* --- hashes --- */

static uint64_t block_hash(const void *at, size_t len, size_t index)
{
    return hash_bytes(at, len, index);
}

/* Every write of a sparse file sums the hashes of its holes, so each hash is computed once, here and in the next
 * function. Threads that race store the same value. */
static uint64_t hole_hash(size_t index)
{
    static _Atomic uint64_t known[GROUPS_MAX * GROUP_BLOCKS]; /* 0: not computed yet */
    uint64_t hash = atomic_load_explicit(&known[index], memory_order_relaxed);
    if (hash == 0) {
        hash = block_hash(zeros, BLOCK, index);
        atomic_store_explicit(&known[index], hash, memory_order_relaxed);
    }
    return hash;
}

static uint64_t empty_group_hash(size_t index)
{
    static _Atomic uint64_t known[GROUPS_MAX];
    uint64_t hash = atomic_load_explicit(&known[index], memory_order_relaxed);
    if (hash == 0) {
        for (size_t i = 0; i < GROUP_BLOCKS; i++)
            hash += hole_hash(index * GROUP_BLOCKS + i);
        atomic_store_explicit(&known[index], hash, memory_order_relaxed);
    }
    return hash;
}

/* --- counts --- */

static void count_up(atomic_uint *refs)
{
    atomic_fetch_add_explicit(refs, 1, memory_order_relaxed);
}

/* Returns whether that was the last count. */
static bool count_down(atomic_uint *refs)
{
    return atomic_fetch_sub_explicit(refs, 1, memory_order_acq_rel) == 1;
}

static struct block *block_new(size_t len)
{
    struct block *block = mem_alloc(sizeof *block + len);
    atomic_init(&block->refs, 1);
    return block;
}

static struct block *block_ref(struct block *block)
{
    if (block != NULL)
        count_up(&block->refs);
    return block;
}

static void block_unref(struct block *block)
{
    if (block != NULL && count_down(&block->refs))
        free(block);
}

static struct group *group_ref(struct group *group)
{
    if (group != NULL)
        count_up(&group->refs);
    return group;
}

static void group_unref(struct group *group)
{
    if (group == NULL || !count_down(&group->refs))
        return;
    for (size_t i = 0; i < group->count; i++)
        block_unref(group->blocks[i]);
    free(group);
}

static struct data *data_blank(size_t size, size_t room)
{
    struct data *data = mem_alloc(sizeof *data + room);
    atomic_init(&data->refs, 1);
    data->size = (unsigned)size & INT32_MAX;
    data->absent = false;
    data->hash = 0;
    return data;
}

struct data *data_ref(struct data *data)
{
    if (data != NULL)
        count_up(&data->refs);
    return data;
}

void data_unref(struct data *data)
{
    if (data == NULL || !count_down(&data->refs))
        return;
    if (data->size > BLOCK)
        for (size_t i = 0; i < group_count(data->size); i++)
            group_unref(groups_of(data)[i]);
    free(data);
}

/* --- reading --- */

size_t data_size(const struct data *data)
{
    return data == NULL ? 0 : data->size;
}

struct data *data_absent(size_t size, uint64_t hash)
{
    assert(size > BLOCK && size <= LIMIT_FILE_BYTES);
    const size_t room = group_count(size) * sizeof(struct group *);
    struct data *data = data_blank(size, room);
    memset(data->bytes, 0, room);
    data->absent = true;
    data->hash = hash;
    return data;
}

bool data_is_absent(const struct data *data)
{
    return data != NULL && data->absent;
}

uint64_t data_hash(const struct data *data)
{
    return data == NULL ? 0 : data->hash;
}

/* Returns the bytes from `offset` to the end of their block, or to the end of the data. */
static const uint8_t *piece(const struct data *data, uint64_t offset, size_t *len)
{
    *len = min_size(BLOCK - offset % BLOCK, data->size - offset);
    if (data->size <= BLOCK)
        return data->bytes + offset;
    const struct block *block = block_at(data, (size_t)(offset / BLOCK));
    return (block == NULL ? zeros : block->bytes) + offset % BLOCK;
}

size_t data_read(const struct data *data, uint64_t offset, void *to, size_t len)
{
    size_t done = 0;
    while (done < len && offset + done < data_size(data)) {
        size_t part;
        const uint8_t *at = piece(data, offset + done, &part);
        part = min_size(part, len - done);
        memcpy((uint8_t *)to + done, at, part);
        done += part;
    }
    return done;
}

bool data_next_difference(const struct data *before, const struct data *after, uint64_t *offset, size_t *len)
{
    assert(data_size(before) > BLOCK && data_size(after) > BLOCK);
    for (size_t i = block_count(*offset); i < block_count(after->size); i++) {
        if (group_at(before, i / GROUP_BLOCKS) == group_at(after, i / GROUP_BLOCKS)) {
            i += GROUP_BLOCKS - 1 - i % GROUP_BLOCKS;
        } else if (block_at(before, i) != block_at(after, i)) {
            *offset = (uint64_t)i * BLOCK;
            *len = min_size(BLOCK, after->size - *offset);
            return true;
        }
    }
    return false;
}

/* --- editing --- */

/* Reads the content underneath the written blocks. That is the kept part of `from`, followed by zeros. */
static void read_kept(const struct editor *editor, uint64_t offset, uint8_t *to, size_t len)
{
    size_t old = offset < editor->kept ? min_size(len, editor->kept - offset) : 0;
    if (old > 0)
        data_read(editor->from, offset, to, old);
    memset(to + old, 0, len - old);
}

/* Returns NULL if the block has not been written. */
static struct block *written_block(const struct editor *editor, size_t index)
{
    struct block **blocks = editor->fresh[index / GROUP_BLOCKS];
    return blocks == NULL ? NULL : blocks[index % GROUP_BLOCKS];
}

/* Returns the block to write to. With `overwrites`, the caller sets all its bytes. */
static struct block *fresh_block(struct editor *editor, size_t index, bool overwrites)
{
    struct block ***blocks = &editor->fresh[index / GROUP_BLOCKS];
    if (*blocks == NULL)
        *blocks = index < GROUP_BLOCKS ? editor->first : (struct block **)mem_array(GROUP_BLOCKS, sizeof(void *));
    struct block **block = &(*blocks)[index % GROUP_BLOCKS];
    if (*block == NULL) {
        *block = block_new(BLOCK);
        if (!overwrites)
            read_kept(editor, (uint64_t)index * BLOCK, (*block)->bytes, BLOCK);
    }
    return *block;
}

/* Frees the written blocks from `index` on. */
static void drop_written(struct editor *editor, size_t index)
{
    for (size_t i = index; i < block_count(editor->size); i++) {
        struct block **blocks = editor->fresh[i / GROUP_BLOCKS];
        if (blocks == NULL) {
            i += GROUP_BLOCKS - 1 - i % GROUP_BLOCKS;
            continue;
        }
        free(blocks[i % GROUP_BLOCKS]);
        blocks[i % GROUP_BLOCKS] = NULL;
    }
}

static int put(struct editor *editor, uint64_t offset, struct bytes bytes)
{
    if (offset > editor->limit || bytes.len > editor->limit - offset)
        return ERR_TOO_BIG;
    for (size_t done = 0; done < bytes.len;) {
        const size_t at = (size_t)offset + done;
        size_t part = min_size(BLOCK - at % BLOCK, bytes.len - done);
        struct block *block = fresh_block(editor, at / BLOCK, part == BLOCK);
        memcpy(block->bytes + at % BLOCK, (const uint8_t *)bytes.at + done, part);
        done += part;
    }
    if (bytes.len > 0 && offset + bytes.len > editor->size)
        editor->size = offset + bytes.len;
    return ERR_OK;
}

static int truncate_to(struct editor *editor, uint64_t size)
{
    if (size > editor->limit)
        return ERR_TOO_BIG;
    drop_written(editor, block_count(size));
    struct block *last =
        size < editor->size && size % BLOCK != 0 ? written_block(editor, (size_t)(size / BLOCK)) : NULL;
    if (last != NULL)
        memset(last->bytes + size % BLOCK, 0, BLOCK - size % BLOCK);
    editor->kept = min_size(editor->kept, size);
    editor->size = size;
    return ERR_OK;
}

/* It is the first edit, so `from` has all the bytes. */
static int remove_head(struct editor *editor, uint64_t size)
{
    uint8_t block[BLOCK];
    int code = truncate_to(editor, 0);
    for (uint64_t at = size; at < data_size(editor->from) && code == ERR_OK; at += BLOCK)
        code = put(editor, at - size, (struct bytes){block, data_read(editor->from, at, block, BLOCK)});
    return code;
}

static int edit_one(struct editor *editor, const struct edit *edit)
{
    switch (edit->kind) {
    case EDIT_PUT:
        return put(editor, edit->offset, edit->data);
    case EDIT_TRUNCATE:
        return truncate_to(editor, edit->offset);
    case EDIT_APPEND:
        return put(editor, editor->size, edit->data);
    case EDIT_DROP:
        return truncate_to(editor, 0);
    case EDIT_GROW:
        return edit->offset > editor->size ? truncate_to(editor, edit->offset) : ERR_OK;
    case EDIT_REMOVE_HEAD:
        return remove_head(editor, edit->offset);
    default:
        return ERR_INVALID;
    }
}

/* Returns whether `from` has a block or group with exactly these bytes, if they were not written. `unit` is the size of
 * a full one. */
static bool has_same_piece(const struct editor *editor, uint64_t start, size_t len, size_t unit)
{
    const size_t size = data_size(editor->from);
    return size > BLOCK && start + len <= editor->kept && (len == unit || start + len == size);
}

/* Returns a block of the finished version. That is the written block, or the old block if it is complete and unchanged,
 * or a hole. */
static struct block *seal_block(struct editor *editor, size_t index)
{
    const uint64_t start = (uint64_t)index * BLOCK;
    const size_t len = min_size(BLOCK, editor->size - start);
    struct block *written = written_block(editor, index), *block = written;
    if (written == NULL && start >= editor->kept && len == BLOCK)
        return NULL;
    if (written == NULL && has_same_piece(editor, start, len, BLOCK))
        return block_ref(block_at(editor->from, index));
    if (written == NULL) {
        block = block_new(len);
        read_kept(editor, start, block->bytes, len);
    } else if (len < BLOCK) { /* realloc would leave a gap behind the block, too small for another. */
        block = block_new(len);
        memcpy(block->bytes, written->bytes, len);
    } else {
        editor->fresh[index / GROUP_BLOCKS][index % GROUP_BLOCKS] = NULL;
    }
    block->hash = block_hash(block->bytes, len, index);
    return block;
}

static struct group *seal_group(struct editor *editor, size_t index)
{
    const uint64_t start = (uint64_t)index * GROUP;
    const size_t len = min_size(GROUP, editor->size - start), count = block_count(len);
    if (editor->fresh[index] == NULL && start >= editor->kept && len == GROUP)
        return NULL;
    if (editor->fresh[index] == NULL && has_same_piece(editor, start, len, GROUP))
        return group_ref(group_at(editor->from, index));
    struct group *group = mem_alloc(sizeof *group + count * sizeof(struct block *));
    atomic_init(&group->refs, 1);
    group->count = (uint32_t)count;
    group->hash = 0;
    for (size_t i = 0; i < count; i++) {
        const size_t at = index * GROUP_BLOCKS + i;
        group->blocks[i] = seal_block(editor, at);
        group->hash += group->blocks[i] != NULL ? group->blocks[i]->hash : hole_hash(at);
    }
    return group;
}

static struct data *seal_small(const struct editor *editor)
{
    size_t size = (size_t)editor->size;
    struct data *data = data_blank(size, size);
    if (editor->first[0] != NULL)
        memcpy(data->bytes, editor->first[0]->bytes, size);
    else
        read_kept(editor, 0, data->bytes, size);
    data->hash = block_hash(data->bytes, size, 0);
    return data;
}

static struct data *seal_large(struct editor *editor)
{
    size_t count = group_count(editor->size);
    struct data *data = data_blank((size_t)editor->size, count * sizeof(struct group *));
    data->absent = data_is_absent(editor->from) && editor->kept >= BLOCK && editor->first[0] == NULL;
    for (size_t i = 0; i < count; i++) {
        struct group *group = seal_group(editor, i);
        groups_of(data)[i] = group;
        data->hash += group != NULL ? group->hash : empty_group_hash(i);
    }
    return data;
}

static struct data *seal(struct editor *editor)
{
    if (editor->size == 0)
        return NULL;
    return editor->size <= BLOCK ? seal_small(editor) : seal_large(editor);
}

static int edit_within(uint64_t limit, const struct data *from, const struct edit *edits, size_t count,
                       struct data **to)
{
    struct editor editor = {.from = from, .limit = limit, .size = data_size(from), .kept = data_size(from)};
    uint64_t largest = 0;
    int code = ERR_OK;
    for (size_t i = 0; i < count && code == ERR_OK; i++) {
        code = edit_one(&editor, &edits[i]);
        largest = editor.size > largest ? editor.size : largest;
    }
    if (code == ERR_OK)
        *to = seal(&editor);
    drop_written(&editor, 0);
    for (size_t i = 1; i < group_count(largest); i++)
        free((void *)editor.fresh[i]);
    return code;
}

int data_edit(const struct data *from, const struct edit *edits, size_t count, struct data **to)
{
    return edit_within(LIMIT_FILE_BYTES, from, edits, count, to);
}

void data_head_mark(uint32_t version, uint32_t rewrites, uint8_t mark[HEAD_MARK_BYTES])
{
    le_put(mark, version, sizeof version);
    le_put(mark + sizeof version, rewrites, sizeof rewrites);
}

struct data *data_append(const struct data *from, struct bytes bytes)
{
    struct data *data = NULL;
    int code = edit_within(LIMIT_DRAFT_BYTES, from, &(struct edit){EDIT_APPEND, 0, bytes}, 1, &data);
    assert(code == ERR_OK);
    return data;
}

struct data *data_new(const void *at, size_t len)
{
    assert(len <= LIMIT_FILE_BYTES);
    if (len == 0)
        return data_blank(0, 0);
    if (len > BLOCK)
        return data_append(NULL, (struct bytes){at, len});
    struct data *data = data_blank(len, len);
    memcpy(data->bytes, at, len);
    data->hash = block_hash(at, len, 0);
    return data;
}
