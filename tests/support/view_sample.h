/* view_sample.h - the records of a view of a random tree, for those who spoil them. */
#ifndef PACT_TEST_VIEW_SAMPLE_H
#define PACT_TEST_VIEW_SAMPLE_H

#include "replica/view/subscriptions.h"

/* Appends all that a subscriber is owed to `records`, and counts it as sent. */
void view_take_owed(struct subscriptions *subscriptions, struct subscriber *subscriber, struct view_bytes *records);

/* What a mount that holds everything is sent while the tree changes, the same for the same seed; the caller frees it.
 */
void view_sample(uint64_t seed, struct view_bytes *records);
/* Installs step after step, until one is refused or the bytes are over. How many were taken. */
size_t view_play(struct bytes records);

#endif
