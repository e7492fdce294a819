/* missed.h - the changes that a view missed while it had no link, or while the next view was loaded. Not thread-safe.
 */
#ifndef PACT_MISSED_H
#define PACT_MISSED_H

#include "replica/state/view.h"
#include "replica/view/view_read.h"

/* Begins as {0}. */
struct missed {
    struct view_bytes records; /* VIEW_MISSED records, in order. */
    bool complete;             /* The records cover everything between the old view's position and the new one's. */
};

void missed_free(struct missed *missed); /* Resets it to {0}. */
/* Takes the changes of a step of the view that is being loaded. */
void missed_note(struct missed *missed, const struct view_step *step);
/* Moves the changes of `later`, which begin where those of `missed` end, to `missed`. Resets `later` to {0}. */
void missed_join(struct missed *missed, struct missed *later);

typedef void missed_told(void *arg, const struct changes *changes);
/* If the changes are complete, calls `tell` for each entry in order and returns true. It then removes from `difference`
 * what those changes account for. The remaining znodes have entered or left the view without being changed
 * themselves. */
bool missed_tell(const struct missed *missed, struct changes *difference, missed_told *tell, void *arg);

#endif
