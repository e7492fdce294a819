/* snapshot_due.h - decides when enough log has been written for the next snapshot.
 *
 * A snapshot shortens the next start and frees the old log, but costs as many bytes as the tree has. So a large tree
 * waits for more log. Snapshots then write at most LOG_SNAPSHOT_RATIO times as many bytes as the log does. */
#ifndef PACT_SNAPSHOT_DUE_H
#define PACT_SNAPSHOT_DUE_H

#include <stdbool.h>
#include <stdint.h>

struct snapshot_facts {
    uint64_t log_bytes, log_entries; /* since the last snapshot */
    uint64_t tree_bytes;             /* the estimated size of the next snapshot */
    uint64_t written_bytes;          /* the size of the last snapshot; 0: not known */
    uint64_t every_entries;          /* --snapshot-every, which holds whatever it costs; 0: not given */
};

bool snapshot_is_due(const struct snapshot_facts *facts);

#endif
