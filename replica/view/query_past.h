/* query_past.h - compares the paths of an earlier state with those of the current one, for QUERY_PAST. */
#ifndef PACT_QUERY_PAST_H
#define PACT_QUERY_PAST_H

#include "replica/view/query_record.h"

/*
 * Returns false if the path of the old name `then` now leads to a znode of the same kind that the principal may not
 * read. Editors save a file by replacing it, so a chmod of the new file must protect the old versions too.
 */
bool past_successor_allows(const struct state *now, uint64_t principal, const struct node *then);
/*
 * Adds a ITEM_WAY for each ancestor of query->at that existed in `then`. It omits the ancestors that are nearer to the
 * root than query->way_from is now, and those above the principal's grants.
 */
void past_write_way(struct record_queue *queue, const struct state *then, const struct state *now, uint64_t principal,
                    const struct query *query);

#endif
