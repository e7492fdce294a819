/* inode_dentry.h - the name under which the kernel has an inode, where that name may differ from the tree's. The kernel
 * learns of another host's rename or removal only from a ghost or from a lookup, so its names can lag behind the tree.
 * A lookup by a real process ends the record (inodes_found).
 *
 * The functions are thread-safe. They ignore an inode that the kernel does not have. */
#ifndef PACT_INODE_DENTRY_H
#define PACT_INODE_DENTRY_H

#include "fs/mount/cache/inode.h"

/* Records the directory and the name. `parent` is a znode's id, or the inode of a .pact. */
void inodes_set_dentry(struct inodes *inodes, uint64_t id, uint64_t parent, const char *name);
/* Works like inodes_set_dentry, but keeps a record that exists already. */
void inodes_begin_dentry(struct inodes *inodes, uint64_t id, uint64_t parent, const char *name);
void inodes_drop_dentry(struct inodes *inodes, uint64_t id);
/* Copies the recorded name, and returns its directory. Returns 0 if there is no record. */
uint64_t inodes_dentry(struct inodes *inodes, uint64_t id, char name[LIMIT_NAME_BYTES + 1]);

#endif
