/* slow.h - runs in which disks or links become slow and stay slow, or stall once before another fault comes.
 * Replicas and mounts have their default options, but some of the latter runs have a long silence.
 *
 *   Bound    If a majority is healthy and well connected, the writes of its clients finish within a bound.
 *   Elected  If all disks are equally slow, a leader is elected and stays.
 *   CatchUp  A member catches up if its link is faster than the writes, and gets no data again and again.
 *   Failover After a stall and a recovery, the next leader comes as soon as in a healthy ensemble.
 *   Session  No session ends whose host reaches a healthy majority.
 *   Progress A large write of a mount with a thin link finishes, and the writes after it too.
 *   Stale    A mount that is behind says that it is stale. */
#ifndef PACT_SIM_SLOW_H
#define PACT_SIM_SLOW_H

#include "tests/sim/cluster.h"

/* Runs the scene of cluster_options.slow to its end, or to the first violation. */
void slow_run(struct cluster *cluster);

#endif
