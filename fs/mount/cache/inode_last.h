/* inode_last.h - the last state of each znode that the kernel knows: its stat, content and extended attributes.
 *
 * A process may reach a znode after it has left the view: by a descriptor, as its working directory, or between the
 * lookup and the rest of one call. The inode therefore follows every change of its znode, and answers for the znode
 * once that is gone. It never has an older state than the view has shown.
 *
 * The inode shares the content with the view. Of removed files, LIMIT_REMOVED_BYTES of content are kept, and the file
 * that was removed first loses its content first. While a removed file is open, its handles have the content (file.h).
 *
 * The functions are thread-safe. Those that take the mount lock the tree. */
#ifndef PACT_INODE_LAST_H
#define PACT_INODE_LAST_H

#include <sys/stat.h>

#include "fs/mount/base/mount.h"
#include "fs/mount/base/xattrs.h"

/* --- following the view: in the client thread, or inside the gate of cache.h --- */

/* Copies the znode's state from the view, if the kernel knows the znode. Call it whenever the view's record changes,
 * also when content arrives or is dropped. */
void inode_follow(struct mount *mount, uint64_t id);
void inodes_follow_changes(struct mount *mount, const struct changes *changes);
void inodes_follow_all(struct mount *mount);

/* --- reading: from the view, or else the last state with a link count of 0. Each returns ERR_OK or ERR_NO_NODE --- */

int inode_stat(struct mount *mount, uint64_t id, struct node_stat *stat);
/* The caller owns a reference to *data. *removed says that the view lacks the znode, also after an error. */
int inode_data(struct mount *mount, uint64_t id, struct node_stat *stat, struct data **data, bool *removed);
/* The caller releases *xattrs with xattrs_free, also after an error. */
int inode_xattrs(struct mount *mount, uint64_t id, struct node_stat *stat, struct xattrs *xattrs);

/* --- files without a name: removed, or opened with O_TMPFILE. Their changes are seen on this mount only --- */

/* Fills in the last attributes, with a link count of 0. Returns false if there are none. */
bool inode_remains(struct mount *mount, uint64_t id, struct stat *attr);
/* Gives the inode a state if it has none. The inode is stat->id. */
void inodes_begin_state(struct inodes *inodes, const struct node_stat *stat);
void inodes_set_attr(struct inodes *inodes, uint64_t id, const struct op_set_attr *op);
/* Takes a reference to `data`. */
void inodes_set_data(struct inodes *inodes, uint64_t id, struct data *data);
/* Sets or removes an attribute, by the state machine's rules. Returns ERR_OK, ERR_NO_NODE, ERR_EXISTS, ERR_NO_XATTR or
 * ERR_XATTR_SPACE. */
int inodes_change_xattr(struct inodes *inodes, uint64_t id, const struct op_xattr *op, bool removes);
/* Records a write. A user's write (`by_user`) clears the set-ID bits. `mtime_ns` points to a time that was set since
 * the write, or is NULL. */
void inodes_written(struct inodes *inodes, uint64_t id, bool by_user, const int64_t *mtime_ns);
/* These do for a file without a name what losses_keep and losses_take do. The error ends with the inode, because no
 * fsync can reach the file afterwards. */
void inodes_keep_loss(struct inodes *inodes, uint64_t id, int code);
int inodes_take_loss(struct inodes *inodes, uint64_t id);

#endif
