#include "tests/sim/tables.h"

#include "tests/sim/cluster.h"

enum { TINY_MAX = 3 };

static unsigned sizes[TABLES]; /* 0: the real size */

void tables_choose(bool are_tiny, uint64_t seed)
{
    for (unsigned table = 0; table < TABLES; table++)
        sizes[table] = are_tiny ? 1 + (unsigned)(mix(mix(seed) + table) % TINY_MAX) : 0;
}

unsigned table_size(enum fixed_table table, unsigned real_size)
{
    return sizes[table] != 0 ? sizes[table] : real_size;
}
