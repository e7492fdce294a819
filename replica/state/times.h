/*
 * times.h - the mtime and ctime that a change gives to a znode.
 *
 * Programs compare an mtime to notice a change, but an entry's date can equal an earlier mtime, for example after the
 * clock was set back. From STATE_VERSION_DISTINCT_TIMES on, such an entry raises the znode's mtime by 1 ns instead.
 *
 * A writer may bring the times that it has shown for its buffered writes. Such a time is only stored. TTLs, containers
 * and the history use the entry's stamp or date, so a host with a wrong clock cannot disturb them.
 *
 * Each function needs a znode that the journal has touched.
 */
#ifndef PACT_TIMES_H
#define PACT_TIMES_H

#include "replica/state/node.h"

/* The entry that makes the change. */
struct entry_date {
    uint64_t zxid;
    int64_t now_ns;   /* its date, since the epoch */
    bool is_distinct; /* The state has STATE_VERSION_DISTINCT_TIMES. */
};

/* Sets the times for a change of a directory's listing. Call it before the directory's pzxid is set. */
void times_set_listed(struct entry_date date, struct node *directory);
/* Sets the times for a write that has edits or commits an uncommitted file. Call it before the mzxid is set. */
void times_set_written(struct entry_date date, struct node *node, const struct op_write *op);
/* Sets the ctime for a change of attributes. */
void times_set_changed(struct entry_date date, struct node *node, const struct op_set_attr *op);

#endif
