/* view_sample.h - the records of a view of a random tree, for tests that damage them. */
#ifndef PACT_TEST_VIEW_SAMPLE_H
#define PACT_TEST_VIEW_SAMPLE_H

#include "replica/view/subscriptions.h"

/* Appends all that a subscriber is owed to `records`, and counts it as sent. */
void view_take_owed(struct subscriptions *subscriptions, struct subscriber *subscriber, struct view_bytes *records);

/* Produces the records that a subscriber to everything receives while the tree changes. The same seed gives the same
 * records. The caller frees them. */
void view_sample(uint64_t seed, struct view_bytes *records);
/* Installs steps until one is refused or the bytes end. Returns the number of steps that were accepted. */
size_t view_play(struct bytes records);

#endif
