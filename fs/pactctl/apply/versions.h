/* versions.h - chooses the versions with which a revert brings back the znodes of ZooKeeper's clients.
 *
 * Clients use versions as epochs, and guard their writes with them. So a znode gets its old version only if nobody has
 * written to its path since. Otherwise its version is above all that the path has had meanwhile. */
#ifndef PACT_APPLY_VERSIONS_H
#define PACT_APPLY_VERSIONS_H

#include "fs/pactctl/apply/plan.h"

/* Raises plan_item.versions, and warns where the last version is unknown. `since` is the zxid of the wanted tree, or 0
 * if that tree is a backup's. The tool is connected, and stays so. */
void versions_raise(struct tool *tool, const struct plan_sides *sides, uint64_t since, struct plan *plan);

#endif
