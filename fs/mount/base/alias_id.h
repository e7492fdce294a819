/* alias_id.h - the further node IDs that a znode can have in the kernel. ops/alias.h has the reasons. */
#ifndef PACT_ALIAS_ID_H
#define PACT_ALIAS_ID_H

#include <stdbool.h>
#include <stdint.h>

#define ALIAS_BIT (1ULL << 59) /* The higher bits belong to versions, unnamed files, the past and control files. */

/* Both names of a rename can get an alias, and the two must differ. Each move therefore selects the next one. */
enum { ALIASES = 8 };

static inline bool alias_is(uint64_t nodeid)
{
    return nodeid / ALIAS_BIT == 1;
}

static inline uint64_t alias_of(uint64_t id, unsigned moves)
{
    return id | ALIAS_BIT | moves % ALIASES * (ALIAS_BIT / ALIASES);
}

/* Returns the inode for which an alias stands. Any other node ID stays as it is. */
static inline uint64_t alias_resolve(uint64_t nodeid)
{
    return alias_is(nodeid) ? nodeid % (ALIAS_BIT / ALIASES) : nodeid;
}

#endif
