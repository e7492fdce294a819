/* inode_nodeid.h - the node ID, which is the number by which the kernel knows an inode.
 *
 * A znode's node ID is inode_of (inode_attr.h), with one exception. A file from open(O_TMPFILE) gets a node ID before
 * it is a znode (base/unnamed.h), and keeps that node ID for as long as the kernel has the inode. A second node ID
 * would give the file a second size and a second page cache in the kernel. ops/alias.h gives a second one all the same,
 * and takes care of both.
 *
 * The rest of the mount uses inode_of. So requests are translated when they are read, and entries, notifications and
 * the file handles of ghosts when they are sent. The functions are thread-safe. */
#ifndef PACT_INODE_NODEID_H
#define PACT_INODE_NODEID_H

#include "fs/mount/cache/inode.h"

/* Records that the unnamed file `nodeid` is now the znode `id`. The kernel's lookups of the file count for the znode
 * from here on. */
void inodes_set_named(struct inodes *inodes, fuse_ino_t nodeid, uint64_t id);
/* Returns that znode, or 0 if there is none or the kernel has forgotten the inode. */
uint64_t inodes_named(struct inodes *inodes, fuse_ino_t nodeid);
/* Returns the node ID for a result of inode_of. */
fuse_ino_t inodes_nodeid(struct inodes *inodes, fuse_ino_t ino);

/* Sends an entry that has been counted. With `created` it answers a CREATE. Returns false, and takes the count back, if
 * the kernel did not get the entry. */
bool inode_reply(fuse_req_t req, const struct fuse_entry_param *entry, const struct fuse_file_info *created);

#endif
