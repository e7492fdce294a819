/* recent.h - the newest entries, encoded, in memory: all proposals, and the last `max_bytes` of committed
 * entries. They serve mounts that are up to date or lag a little. */
#ifndef PACT_RECENT_H
#define PACT_RECENT_H

#include "proto/request.h"

struct recent_entry {
    uint64_t zxid;
    struct bytes bytes; /* owned */
};

struct recent {
    struct recent_entry *ring;
    size_t capacity; /* a power of two */
    size_t first, count;
    size_t bytes;
    size_t max_bytes; /* LIMIT_RECENT_BYTES after a start; a replica with little memory lowers it */
    uint64_t floor;   /* every entry above this zxid is here */
};

void recent_start(struct recent *recent, uint64_t floor);
void recent_free(struct recent *recent);
/* Copies the entry. Entries up to `committed` may be dropped to make room. */
void recent_push(struct recent *recent, uint64_t zxid, struct bytes entry, uint64_t committed);
/* Removes everything above zxid, which is not below the floor. */
void recent_withdraw(struct recent *recent, uint64_t zxid);
/* Removes everything above zxid after the log was truncated there. zxid may be below the floor. */
void recent_cut(struct recent *recent, uint64_t zxid);
/* Returns the index of the first entry above zxid, or count if there is none. Asserts that zxid ≥ floor. */
size_t recent_after(const struct recent *recent, uint64_t zxid);
const struct recent_entry *recent_at(const struct recent *recent, size_t index);
/* Returns whether zxid is the floor or belongs to an entry here. */
bool recent_knows(const struct recent *recent, uint64_t zxid);

#endif
