/* ghost_pause.h - stops the ghosts for a reload, so that no event is raised twice or lost.
 *
 * A pause begins at a moment at which all changes are announced. The handover has that zxid, and the next worker gets
 * the later changes from a replica (worker/backlog.h). The checkpoint has the events that no change implies. */
#ifndef PACT_GHOST_PAUSE_H
#define PACT_GHOST_PAUSE_H

#include "fs/mount/base/checkpoint.h"
#include "fs/mount/events/ghost.h"

/* Asks for a pause. Returns whether it has begun. Changes are still queued during a pause. */
bool ghosts_pause(struct ghosts *ghosts);
/* Ends the pause, or the wait for it. */
void ghosts_resume(struct ghosts *ghosts);

void ghosts_export(struct ghosts *ghosts, struct checkpoint *checkpoint);
void ghosts_import(struct ghosts *ghosts, struct checkpoint *checkpoint);

#endif
