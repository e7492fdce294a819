/* tell_past.h - what an answer about the past needs of the paths of then and of now. */
#ifndef PACT_TELL_PAST_H
#define PACT_TELL_PAST_H

#include "replica/state/tell_record.h"

/* Returns false if the path of a name of the past now leads to a znode of the same kind that the principal may not
 * read. Editors replace a file by another, and a chmod of the new one must close the old one too. */
bool tell_successor_allows(const struct state *now, uint64_t principal, const struct node *then);
/* Adds a TOLD_WAY for each directory of then above query->at, as far as its path existed. It leaves out those above the
 * depth that query->way_from has now, and those above the principal's grants. */
void tell_way(struct record_queue *queue, const struct state *then, const struct state *now, uint64_t principal,
              const struct query *query);

#endif
