#include "replica/state/times.h"

#include "replica/state/base/time_math.h"

/*
 * Returns the entry's date, or a slightly later time if earlier entries have used that date for this znode. `last_zxid`
 * is the entry that last made such a change. Nobody sees the steps within one entry, so they need no distinct times.
 */
static int64_t next_mtime(struct entry_date date, const struct node *node, uint64_t last_zxid)
{
    const int64_t mtime_ns = node->attr.mtime_ns;
    if (!date.is_distinct || mtime_ns < date.now_ns || !time_is_near(mtime_ns, date.now_ns, LIMIT_TIME_RAISE_MS))
        return date.now_ns;
    return last_zxid == date.zxid ? mtime_ns : time_plus(mtime_ns, 1);
}

/*
 * Returns whether a writer's time is stored. A write may be buffered for hours, but only a wrong clock dates it after
 * its commit. A directory takes no such time, because the expiry of a container depends on its ctime.
 */
static bool is_accepted(struct entry_date date, const struct node *node, int64_t time_ns)
{
    const uint32_t limit_ms = time_ns < date.now_ns ? LIMIT_TIME_AGE_MS : LIMIT_TIME_AHEAD_MS;
    return time_ns != 0 && !node_is_directory(node) && time_is_near(time_ns, date.now_ns, limit_ms);
}

void times_set_listed(struct entry_date date, struct node *directory)
{
    directory->attr.mtime_ns = next_mtime(date, directory, node_directory(directory)->attr.pzxid);
    directory->attr.ctime_ns = directory->attr.mtime_ns;
}

void times_set_written(struct entry_date date, struct node *node, const struct op_write *op)
{
    struct node_attr *attr = &node->attr;
    const bool has_edits = op->count > 0;
    if (is_accepted(date, node, op->mtime_ns))
        attr->mtime_ns = time_plus(op->mtime_ns, has_edits && op->mtime_ns == attr->mtime_ns);
    else if (has_edits)
        attr->mtime_ns = attr->ctime_ns = next_mtime(date, node, attr->mzxid);
    if (is_accepted(date, node, op->ctime_ns))
        attr->ctime_ns = op->ctime_ns;
}

void times_set_changed(struct entry_date date, struct node *node, const struct op_set_attr *op)
{
    if (is_accepted(date, node, op->ctime_ns))
        node->attr.ctime_ns = op->ctime_ns;
}
