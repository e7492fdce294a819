/* process_memory.h - how much memory this process may use, and how much it uses. Any thread. */
#ifndef PACT_PROCESS_MEMORY_H
#define PACT_PROCESS_MEMORY_H

#include <stdint.h>

enum memory_source { MEMORY_MACHINE, MEMORY_CGROUP, MEMORY_ADDRESS_SPACE, MEMORY_DATA_SEGMENT };

struct process_memory {
    uint64_t bytes;            /* the lowest limit; 0: not known */
    enum memory_source source; /* of that limit */
    uint64_t kills;            /* processes that the kernel has killed at that limit, if it is a cgroup's */
};

/* Finds the limit that leaves the least memory: the machine's, that of the process's cgroup or of one above it (version
 * 1 or 2), RLIMIT_AS or RLIMIT_DATA. Swap does not count. `root` is put before the paths in /proc and /sys; it is ""
 * except in tests. */
struct process_memory process_memory_limit(const char *root);
/* Returns the bytes that count against a limit from this source now, or 0 if they are not known. */
uint64_t process_memory_used(enum memory_source source);
/* Returns the size of the largest tree, as the state counts it, that a replica can keep safely in this memory. */
uint64_t process_memory_tree_room(const struct process_memory *memory);
const char *memory_source_text(enum memory_source source);

#endif
