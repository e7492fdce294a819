/* inode_carry.h - carries the lookups and the last states of inodes (inode_last.h) across a reload. */
#ifndef PACT_INODE_CARRY_H
#define PACT_INODE_CARRY_H

#include "fs/mount/base/checkpoint.h"
#include "fs/mount/base/mount.h"

/* Exports all lookups and states, because another host may remove any znode during the pause. The content of a file is
 * left out, unless the file is removed, is open, or is about to be opened. */
void inodes_export(struct mount *mount, struct checkpoint *checkpoint);
/* inodes_follow_all must follow. */
void inodes_import(struct inodes *inodes, struct checkpoint *checkpoint);
/* Reads the same records, but imports nothing. For each file among the sorted `ids`, it sets the element of
 * `directories` at the same index to the file's directory. */
void inodes_read_directories(struct checkpoint *checkpoint, const uint64_t *ids, size_t count, uint64_t *directories);

#endif
