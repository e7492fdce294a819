/* inode_attr.h - converts a znode to the inode number and attributes that the kernel sees. */
#ifndef PACT_INODE_ATTR_H
#define PACT_INODE_ATTR_H

#include <sys/stat.h>

#include "fs/mount/base/mount.h"

/* These convert a znode's id to the kernel's inode number and back. The two differ under root=/sub. */
fuse_ino_t inode_of(const struct mount *mount, uint64_t id);
uint64_t znode_of(const struct mount *mount, fuse_ino_t ino);
/* Returns the st_ino that programs see. With -o versions it changes with a file's content. Otherwise it is inode_of. */
ino_t inode_number(const struct mount *mount, const struct node_stat *stat);
/* Returns whether such a number belongs to this inode, or to one of its versions. */
bool inode_number_is_of(uint64_t number, fuse_ino_t ino);

struct timespec inode_time(int64_t ns);
int64_t inode_ns(struct timespec time);
mode_t inode_type(const struct node_stat *stat); /* S_IFREG … */
void inode_attr(const struct mount *mount, const struct node_stat *stat, struct stat *attr);
/* Changes a stat as the replicas would at the time `now_ns`. */
void inode_set_attr(struct node_stat *stat, const struct op_set_attr *op, int64_t now_ns);

#endif
