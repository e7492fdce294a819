/* successor.h - the new supervisor's side of a takeover. reload.h has the side of its predecessor, and the states.
 *
 *   state    the predecessor says    the successor answers
 *   CHECKS   the offer (offer.h)     SAY_READY, with a pidfd of its worker, which has contacted a replica
 *   STARTS   SAY_START               SAY_ANSWERS, when that worker serves
 *
 * At any time, the predecessor can refuse as in reload_socket.h, and the successor can say SAY_CANNOT.
 *
 * The mount belongs to the successor exactly if SAY_ANSWERS could be sent, or the predecessor has died in STARTS. Until
 * then, the successor starts no second worker and never unmounts. A predecessor that gives up shuts the socket down
 * before its last read, so both sides agree however long either is frozen. */
#ifndef PACT_SUCCESSOR_H
#define PACT_SUCCESSOR_H

#include "fs/pactfs/reload.h"

/* Looks for a living pactfs at the mount point. If there is one, this sets options->predecessor, the mount point and
 * the offered descriptors. Otherwise it sets options->start_lock. Returns 0, or an exit status after a message. */
int successor_find(struct options *options);
/* Releases options->start_lock, so that the next start finds our mount. */
void successor_unlock(struct options *options);

/* Leads a worker on trial through the takeover, and closes options->predecessor. A signal to end cancels the takeover.
 * Returns 0 if the mount is ours, and `reload` then listens. Otherwise it kills the worker, and returns an exit status
 * after a message. */
int successor_take_over(struct options *options, struct child worker, struct reload *reload);

#endif
