/* usage.h - measures the disk space and the memory of a replica, for the metrics and the status page. */
#ifndef PACT_USAGE_H
#define PACT_USAGE_H

#include "replica/runtime/loop/runtime.h"

struct usage {
    uint64_t disk_size_bytes;    /* the size of the filesystem with the data directory; 0 if unknown */
    uint64_t disk_free_bytes;    /* without the space that is reserved for root; valid if the size is known */
    uint64_t memory_used_bytes;  /* as counted against the limit; 0 if unknown */
    uint64_t memory_limit_bytes; /* 0 if unknown */
};

struct usage usage_of(const struct replica *replica);

#endif
