/* missed.h - the changes that a view missed while it had no link, or while the next view was loaded. Not thread-safe.
 */
#ifndef PACT_MISSED_H
#define PACT_MISSED_H

#include "replica/state/view.h"

/* Begins as {0}. */
struct missed {
    struct view_bytes records; /* VIEW_MISSED, in order */
    bool complete;             /* they reach from the old view's position to the new one's */
};

void missed_free(struct missed *missed); /* it is {0} again */
/* Takes the changes of a step of the view that is being loaded. */
void missed_note(struct missed *missed, const struct view_step *step);

typedef void missed_told(void *arg, const struct changes *changes);
/* If the changes are complete, calls `tell` for each entry in order and returns true. It then removes from `difference`
 * what those changes account for. What remains has come into sight or gone out of sight without a change of its own. */
bool missed_tell(const struct missed *missed, struct changes *difference, missed_told *tell, void *arg);

#endif
