/* recent_lookups.h - what was looked up last, with its content: between a LOOKUP and the OPEN that follows, the file
 * may be replaced by a rename, and opening a name that is always there must not fail. Then the file opened is the one
 * that was found, as on any filesystem. Thread-safe. */
#ifndef PACT_RECENT_LOOKUPS_H
#define PACT_RECENT_LOOKUPS_H

#include "fs/mount/view/xattrs.h"

struct recent_lookups;

struct recent_lookups *recent_lookups_new(void);
void recent_lookups_free(struct recent_lookups *lookups);

/* Remembers a file or symlink for the next FOUND_LOOKUPS lookups of other nodes. The caller has the tree locked. */
enum { FOUND_LOOKUPS = 64 };
void recent_lookups_add(struct recent_lookups *lookups, const struct node *node);
/* Finds a remembered znode; the caller owns a reference to *data. Returns false if there is none. */
bool recent_lookups_find(struct recent_lookups *lookups, uint64_t id, struct node_stat *stat, struct data **data);
/* Copies a remembered znode's extended attributes. Returns false if there is no such znode. */
bool recent_lookups_xattrs(struct recent_lookups *lookups, uint64_t id, struct xattrs *copy);

#endif
