/* stand_in.h - a thread that acts for the loop while the loop waits for the disk.
 *
 * The thread sends beacons, so that the other members need no longer timeouts for a slow disk. It also resets the
 * connections of ZooKeeper clients that should wait no longer. It does nothing at any other time. */
#ifndef PACT_STAND_IN_H
#define PACT_STAND_IN_H

#include "replica/runtime/loop/runtime.h"

struct stand_in;

/* Call these two in the loop's thread. A replica that can never have peers needs no thread, and gets NULL. */
struct stand_in *stand_in_start(struct replica *replica);
void stand_in_stop(struct stand_in *stand_in); /* NULL is allowed. */

/* Does the thread's work once. The loop has been in its present wait for about so long. */
void stand_in_act(struct replica *replica, uint64_t waited_ms);

#endif
