#include "tests/sim/tables.h"

#include "tests/sim/cluster.h"

static unsigned sizes[TABLES]; /* 0: the real size */

void tables_choose(bool are_tiny, uint64_t seed)
{
    static const unsigned tiny[] = {1, 1, 2, 3}; /* Some tables seldom get a second item. */
    for (unsigned table = 0; table < TABLES; table++)
        sizes[table] = are_tiny ? tiny[mix(mix(seed) + table) % (sizeof tiny / sizeof *tiny)] : 0;
    if (are_tiny) /* With fewer requests under way, a mount cannot keep up with its programs. */
        sizes[TABLE_IN_FLIGHT] += 3;
}

unsigned table_size(enum fixed_table table, unsigned real_size)
{
    return sizes[table] != 0 ? sizes[table] : real_size;
}
