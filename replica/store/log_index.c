/* log_index.c - where to begin reading the log, and which entries are void. truncate.c explains the marks. */
#include "replica/store/internal.h"

bool entry_void(const struct store *store, uint64_t batch, uint64_t zxid)
{
    for (size_t i = 0; i < store->mark_count; i++)
        if (store->marks[i].batch > batch && (store->marks[i].restart || zxid > store->marks[i].zxid))
            return true;
    return false;
}

const struct index_point *log_point(struct store *store, uint64_t after, struct segment **segment)
{
    for (size_t s = store->segment_count; s-- > 0;) {
        *segment = &store->segments[s];
        for (size_t p = (*segment)->point_count; p-- > 0;)
            if ((*segment)->points[p].after <= after)
                return &(*segment)->points[p];
    }
    /* What the oldest segment came after was truncated later: the first point is the one. */
    *segment = store->segments;
    return store->segment_count > 0 && (*segment)->point_count > 0 ? (*segment)->points : NULL;
}
