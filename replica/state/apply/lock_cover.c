#include "replica/state/apply/lock_cover.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/lock.h"

/* Building a cover costs about as much as a few searches, so an entry that grants fewer locks builds none. */
enum { GRANTS_BEFORE_COVER = 4 };

/* Returns the index of the first span that ends at or after the offset, or the count if there is none. */
static size_t first_span_from(const struct lock_spans *spans, uint64_t offset)
{
    size_t low = 0, high = spans->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (spans->list[middle].end < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool spans_overlap(const struct lock_spans *spans, uint64_t start, uint64_t end)
{
    const size_t first = first_span_from(spans, start);
    return first < spans->count && spans->list[first].start <= end;
}

/* The new span absorbs the spans that it overlaps. */
static void spans_add(struct lock_spans *spans, struct lock_span span)
{
    spans->list = mem_reserve(spans->list, &spans->capacity, spans->count + 1, sizeof *spans->list);
    const size_t first = first_span_from(spans, span.start);
    size_t after = first;
    for (; after < spans->count && spans->list[after].start <= span.end; after++) {
        const struct lock_span *old = &spans->list[after];
        span.start = old->start < span.start ? old->start : span.start;
        span.end = old->end > span.end ? old->end : span.end;
    }
    memmove(spans->list + first + 1, spans->list + after, (spans->count - after) * sizeof *spans->list);
    spans->list[first] = span;
    spans->count = first + 1 + (spans->count - after);
}

static void cover_holder(struct lock_cover *cover, const struct lock *holder)
{
    const struct lock_span span = {holder->start, holder->end};
    if (holder->space != LOCK_POSIX)
        return;
    spans_add(&cover->held, span);
    if (holder->exclusive)
        spans_add(&cover->exclusive, span);
}

void lock_cover_note(struct lock_cover *cover, const struct lock *holder)
{
    const struct hook *holders = &holder->locked->holders;
    cover->grants++;
    if (cover->grants > GRANTS_BEFORE_COVER)
        cover_holder(cover, holder);
    else if (cover->grants == GRANTS_BEFORE_COVER)
        for (const struct lock *each = lock_first(holders); each != NULL; each = lock_next(holders, each))
            cover_holder(cover, each);
}

void lock_cover_free(struct lock_cover *cover)
{
    free(cover->held.list);
    free(cover->exclusive.list);
}

static bool cover_applies(const struct lock_cover *cover, const struct lock *lock)
{
    return cover->grants >= GRANTS_BEFORE_COVER && lock->space == LOCK_POSIX;
}

bool lock_cover_admits(const struct lock_cover *cover, const struct lock *lock)
{
    return cover_applies(cover, lock) &&
           !spans_overlap(lock->exclusive ? &cover->held : &cover->exclusive, lock->start, lock->end);
}

bool lock_cover_isolates(const struct lock_cover *cover, const struct lock *lock)
{
    const uint64_t before = lock->start == 0 ? 0 : lock->start - 1;
    const uint64_t after = lock->end == UINT64_MAX ? UINT64_MAX : lock->end + 1;
    return cover_applies(cover, lock) && !spans_overlap(&cover->held, before, after);
}
