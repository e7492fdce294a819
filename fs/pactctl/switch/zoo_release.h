/* zoo_release.h - tells from ZooKeeper's files whether its release is below 3.5.
 *
 * On the way back, a server may be told to truncate a snapshot (zoo_start.h). From 3.5 on it exits then. An earlier
 * release goes on, and ends up with other znodes than the rest of its ensemble. */
#ifndef PACT_SWITCH_ZOO_RELEASE_H
#define PACT_SWITCH_ZOO_RELEASE_H

#include "fs/pactctl/switch/zoo_dir.h"

/* A later value takes precedence. */
enum zoo_release { ZOO_RELEASE_UNKNOWN, ZOO_RELEASE_3_5_OR_LATER, ZOO_RELEASE_BELOW_3_5 };

/* Looks at the files of dataDir, and at those that switches have kept. The oldest release counts, because an old
 * ZooKeeper preserves the newer znodes that to-zookeeper gives it. */
enum zoo_release zoo_release_of(const struct zoo_dir *dir);

#endif
