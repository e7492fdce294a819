#include "replica/store/snapshot_due.h"

#include "proto/base/limits.h"
#include "proto/base/number.h"

/* A start reads all retained log, up to twice this amount, so the smaller the tree, the more often a snapshot pays. */
static uint64_t due_bytes(uint64_t tree_bytes)
{
    enum { LEAST_BYTES = 32 * MIB };
    return number_min(number_max(tree_bytes, LEAST_BYTES), LOG_SNAPSHOT_EVERY_BYTES);
}

/* The estimate leaves out long names and attributes, so the real size of the last snapshot counts too. */
bool snapshot_is_due(const struct snapshot_facts *facts)
{
    if (facts->every_entries != 0 && facts->log_entries >= facts->every_entries)
        return true;
    if (facts->log_bytes * LOG_SNAPSHOT_RATIO < number_max(facts->tree_bytes, facts->written_bytes))
        return false;
    return facts->log_bytes >= due_bytes(facts->tree_bytes) ||
           (facts->every_entries == 0 && facts->log_entries >= LOG_SNAPSHOT_EVERY_ENTRIES);
}
