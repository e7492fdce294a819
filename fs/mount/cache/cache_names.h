/* cache_names.h - expiring names that the kernel was allowed to keep. Only cache.c uses it. */
#ifndef PACT_CACHE_NAMES_H
#define PACT_CACHE_NAMES_H

#include "fs/mount/base/mount.h"

struct cache_names;

/* Returns NULL if the thread cannot start, or if the kernel cannot expire names without a lock (Linux before 6.16). No
 * name may be cached then. */
struct cache_names *cache_names_new(struct mount *mount);
void cache_names_free(struct cache_names *names);

/* Expires the names that an entry removed, if the kernel may have cached them. The client thread calls it. It returns
 * when that is done or after about EXPIRE_MS (PATIENT_MS more if something is mounted inside). */
void cache_names_changed(struct cache_names *names, const struct changes *changes);
/* Expires all names. If something is mounted inside, it does nothing: only the names later reported as changed
 * expire. */
void cache_names_replaced(struct cache_names *names);

#endif
