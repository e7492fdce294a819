/* cache_names.h - expiring names that the kernel was allowed to keep. Only cache.c uses it. */
#ifndef PACT_CACHE_NAMES_H
#define PACT_CACHE_NAMES_H

#include "fs/mount/base/mount.h"

struct cache_names;

/* Returns NULL if the thread cannot start, or if the kernel cannot expire a name without dropping it. No
 * name may be cached then. */
struct cache_names *cache_names_new(struct mount *mount);
void cache_names_free(struct cache_names *names);

/* The client thread calls the next three. The first two queue names that the kernel may have cached: those that an
 * entry has removed, and the present name of a znode. `is_replay` says that the tree is newer than the changes. */
void cache_names_changed(struct cache_names *names, const struct changes *changes, bool is_replay);
void cache_names_expire(struct cache_names *names, uint64_t id);
/* Waits a moment for the queued names, unless they count as overdue `at_once`. If they are overdue then, it lends their
 * directories, and returns how many. */
size_t cache_names_wait(struct cache_names *names, bool at_once, const uint64_t **directories);

/* Returns the ticket if its name has not expired yet, and else 0. Ticket 0 stands for the last overdue name. */
uint64_t cache_names_overdue(struct cache_names *names, uint64_t ticket);
/* Returns whether all queued names have expired. */
bool cache_names_have_expired(struct cache_names *names);

#endif
