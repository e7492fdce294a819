#include "replica/runtime/history/trail.h"

#include <assert.h>
#include <utlist.h>

#include "proto/base/little_endian.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/base/time_math.h"

enum {
    MALLOC_BYTES = 16, /* what an allocation takes beyond its size */
    EVICTED_PART = 32, /* An owner loses this part of its bytes at once, so that the owners are seldom compared. */
};

/* The places of the fields in an image. The head has two points. Each row is followed by its owner and its body. */
enum { POINT_BYTES = 16, HEAD_BYTES = 2 * POINT_BYTES };
enum { ROW_PREVIOUS = POINT_BYTES, ROW_INDEX = 24, ROW_BODY_LEN = 28, ROW_OWNER_LEN = 32, ROW_BYTES = 33 };

struct row {
    struct row *prev, *next;         /* among all rows */
    struct row *own_prev, *own_next; /* among the rows of the owner */
    struct owner *owner;
    uint64_t previous;
    struct trail_point at;
    uint32_t index, len;
    uint8_t body[];
};

struct owner {
    struct owner *prev, *next;
    struct row *rows; /* the oldest first */
    size_t bytes;
    uint64_t gap_after;
    struct trail_point gap_last; /* The zxid is 0 if there is no gap. */
    size_t name_len;
    char name[TRAIL_OWNER_BYTES];
};

struct audit_trail {
    int64_t span_ns;
    size_t bytes, max_bytes;
    struct trail_point begin, end;
    uint64_t committed;   /* a zxid */
    struct row *rows;     /* the oldest first */
    struct owner *owners; /* the most recently used first */
    size_t owner_count;
};

/* --- owners --- */

static struct bytes name_of(const struct owner *owner)
{
    return (struct bytes){owner->name, owner->name_len};
}

static struct owner *owner_named(const struct audit_trail *trail, struct bytes name)
{
    struct owner *owner = trail->owners;
    while (owner && !bytes_equal(name_of(owner), name))
        owner = owner->next;
    return owner;
}

/* Owners beyond the limit count as anybody. */
static struct owner *use_owner(struct audit_trail *trail, struct bytes name)
{
    assert(name.len <= TRAIL_OWNER_BYTES);
    struct owner *owner = owner_named(trail, name);
    if (!owner && trail->owner_count >= (size_t)LIMIT_TRAIL_OWNERS) {
        name.len = 0;
        owner = owner_named(trail, name);
    }
    if (owner) {
        DL_DELETE(trail->owners, owner);
    } else {
        owner = mem_new(sizeof *owner);
        owner->name_len = name.len;
        if (name.len > 0)
            memcpy(owner->name, name.at, name.len);
        trail->owner_count++;
    }
    DL_PREPEND(trail->owners, owner);
    return owner;
}

static void widen_gap(struct owner *owner, uint64_t after, struct trail_point last)
{
    owner->gap_after = owner->gap_last.zxid ? number_min(owner->gap_after, after) : after;
    if (last.zxid > owner->gap_last.zxid)
        owner->gap_last = last;
}

/* --- dropping --- */

/* The name counts too, so that the row is no larger in an image. */
static size_t bytes_of_row(const struct row *row)
{
    return MALLOC_BYTES + sizeof *row + row->len + row->owner->name_len;
}

static void drop_row(struct audit_trail *trail, struct owner *owner, struct row *row)
{
    trail->bytes -= bytes_of_row(row);
    owner->bytes -= bytes_of_row(row);
    DL_DELETE2(owner->rows, row, own_prev, own_next);
    DL_DELETE(trail->rows, row);
    free(row);
}

static void drop_owner(struct audit_trail *trail, struct owner *owner)
{
    DL_DELETE(trail->owners, owner);
    trail->owner_count--;
    free(owner);
}

bool trail_spans(const struct audit_trail *trail, int64_t stamp_ns)
{
    return stamp_ns > time_minus(trail->end.stamp_ns, trail->span_ns);
}

/* Returns whether the point has expired. The trail then begins no earlier than the point. */
static bool expires(struct audit_trail *trail, struct trail_point point)
{
    if (trail_spans(trail, point.stamp_ns))
        return false;
    if (point.zxid > trail->begin.zxid)
        trail->begin = point;
    return true;
}

static void expire(struct audit_trail *trail)
{
    while (trail->rows && expires(trail, trail->rows->at))
        drop_row(trail, trail->rows->owner, trail->rows);
    for (struct owner *owner = trail->owners, *next; owner; owner = next) {
        next = owner->next;
        if (expires(trail, owner->gap_last))
            owner->gap_last = (struct trail_point){0};
        if (!owner->rows && owner->gap_last.zxid == 0)
            drop_owner(trail, owner);
    }
}

static void evict(struct audit_trail *trail)
{
    struct owner *largest = trail->owners;
    assert(largest);
    for (struct owner *owner = largest->next; owner; owner = owner->next)
        if (owner->bytes > largest->bytes)
            largest = owner;
    const size_t kept = largest->bytes - largest->bytes / EVICTED_PART;
    while (largest->rows && largest->bytes >= kept) {
        widen_gap(largest, largest->rows->previous, largest->rows->at);
        drop_row(trail, largest, largest->rows);
    }
}

static void drop_after(struct audit_trail *trail, uint64_t zxid)
{
    for (struct row *row = trail->rows ? trail->rows->prev : NULL, *before; row && row->at.zxid > zxid; row = before) {
        before = row == trail->rows ? NULL : row->prev;
        drop_row(trail, row->owner, row);
    }
    for (struct owner *owner = trail->owners; owner; owner = owner->next)
        owner->gap_last.zxid = owner->gap_after < zxid ? number_min(owner->gap_last.zxid, zxid) : 0;
    trail->begin.zxid = number_min(trail->begin.zxid, zxid);
}

/* --- the trail --- */

struct audit_trail *trail_new(int64_t span_ns, size_t max_bytes)
{
    struct audit_trail *trail = mem_new(sizeof *trail);
    trail->span_ns = span_ns;
    trail->max_bytes = max_bytes;
    return trail;
}

void trail_free(struct audit_trail *trail)
{
    if (!trail)
        return;
    while (trail->rows)
        drop_row(trail, trail->rows->owner, trail->rows);
    while (trail->owners)
        drop_owner(trail, trail->owners);
    assert(trail->bytes == 0 && trail->owner_count == 0);
    free(trail);
}

size_t trail_bytes(const struct audit_trail *trail)
{
    return trail->bytes;
}

void trail_add(struct audit_trail *trail, const struct trail_record *record)
{
    struct owner *owner = use_owner(trail, record->owner);
    if (record->body.len == 0) {
        widen_gap(owner, record->previous, record->at);
        return;
    }
    assert(!trail->rows || trail->rows->prev->at.zxid <= record->at.zxid);
    struct row *row = mem_alloc(sizeof *row + record->body.len);
    *row = (struct row){.owner = owner,
                        .previous = record->previous,
                        .at = record->at,
                        .index = record->index,
                        .len = (uint32_t)record->body.len};
    memcpy(row->body, record->body.at, row->len);
    DL_APPEND(trail->rows, row);
    DL_APPEND2(owner->rows, row, own_prev, own_next);
    owner->bytes += bytes_of_row(row);
    trail->bytes += bytes_of_row(row);
    if (trail->bytes > trail->max_bytes)
        expire(trail);
    while (trail->bytes > trail->max_bytes)
        evict(trail);
}

void trail_advance(struct audit_trail *trail, struct trail_point end)
{
    trail->end = end;
}

void trail_commit(struct audit_trail *trail)
{
    trail->committed = trail->end.zxid;
}

void trail_resume(struct audit_trail *trail, struct trail_point state)
{
    if (trail->end.zxid == state.zxid)
        return;
    const uint64_t kept = number_min(trail->committed, state.zxid);
    drop_after(trail, kept);
    if (kept < state.zxid)
        trail_add(trail, &(struct trail_record){.previous = kept, .at = state});
    trail->end = state;
    trail_commit(trail); /* A snapshot has only committed entries. */
}

/* --- images --- */

static void put_point(uint8_t *to, struct trail_point point)
{
    le_put(to, point.zxid, 8);
    le_put(to + 8, (uint64_t)point.stamp_ns, 8);
}

static struct trail_point get_point(const uint8_t *from)
{
    return (struct trail_point){le_get(from, 8), (int64_t)le_get(from + 8, 8)};
}

static void pack_record(struct trail_record record, struct buffer *to)
{
    uint8_t row[ROW_BYTES];
    put_point(row, record.at);
    le_put(row + ROW_PREVIOUS, record.previous, 8);
    le_put(row + ROW_INDEX, record.index, 4);
    le_put(row + ROW_BODY_LEN, record.body.len, 4);
    le_put(row + ROW_OWNER_LEN, record.owner.len, 1);
    buffer_append(to, (struct bytes){row, sizeof row});
    buffer_append(to, record.owner);
    buffer_append(to, record.body);
}

void trail_pack(struct audit_trail *trail, uint64_t until, struct buffer *to)
{
    uint8_t head[HEAD_BYTES];
    expire(trail);
    put_point(head, trail->begin);
    put_point(head + POINT_BYTES, trail->end);
    buffer_append(to, (struct bytes){head, sizeof head});
    for (const struct owner *owner = trail->owners; owner; owner = owner->next)
        if (owner->gap_last.zxid != 0)
            pack_record((struct trail_record){name_of(owner), owner->gap_after, owner->gap_last, 0, {0}}, to);
    for (const struct row *row = trail->rows; row && row->at.zxid <= until; row = row->next)
        pack_record(
            (struct trail_record){name_of(row->owner), row->previous, row->at, row->index, {row->body, row->len}}, to);
}

bool trail_image_open(struct bytes from, struct trail_image *image)
{
    const uint8_t *at = from.at;
    if (from.len < HEAD_BYTES)
        return false;
    *image = (struct trail_image){get_point(at), get_point(at + POINT_BYTES), {at + HEAD_BYTES, from.len - HEAD_BYTES}};
    return true;
}

bool trail_image_next(struct trail_image *image, struct trail_record *record)
{
    const uint8_t *at = image->rest.at;
    if (image->rest.len < ROW_BYTES)
        return false;
    const size_t left = image->rest.len - ROW_BYTES, owner_len = at[ROW_OWNER_LEN];
    const size_t body_len = (size_t)le_get(at + ROW_BODY_LEN, 4);
    if (owner_len > TRAIL_OWNER_BYTES || owner_len > left || body_len > left - owner_len)
        return false;
    *record = (struct trail_record){.owner = {at + ROW_BYTES, owner_len},
                                    .previous = le_get(at + ROW_PREVIOUS, 8),
                                    .at = get_point(at),
                                    .index = (uint32_t)le_get(at + ROW_INDEX, 4),
                                    .body = {at + ROW_BYTES + owner_len, body_len}};
    image->rest = (struct bytes){at + ROW_BYTES + owner_len + body_len, left - owner_len - body_len};
    return true;
}

static bool is_well_formed(struct trail_image image)
{
    struct trail_record record;
    uint64_t newest = 0; /* Gaps have no order. */
    while (trail_image_next(&image, &record)) {
        if (record.at.zxid > image.end.zxid || record.at.zxid < newest)
            return false;
        newest = record.body.len > 0 ? record.at.zxid : newest;
    }
    return image.rest.len == 0;
}

bool trail_unpack(struct audit_trail *trail, struct bytes from)
{
    struct trail_image image;
    struct trail_record record;
    assert(!trail->owners);
    if (!trail_image_open(from, &image) || !is_well_formed(image))
        return false;
    trail->begin = image.begin;
    trail->end = image.end;
    trail_commit(trail);
    while (trail_image_next(&image, &record))
        trail_add(trail, &record);
    return true;
}
