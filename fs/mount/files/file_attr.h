/* file_attr.h - the staged attributes of a new file: a mode, an owner and times that go with the file's next commit.
 *
 * The attributes stay staged until a request that carries them has succeeded and no other such request is in flight.
 * Sending them twice is therefore harmless, provided that no other change of the attributes is sent while any are
 * staged. They are dropped with the file's last writer.
 *
 * The functions are thread-safe, and take the lock of file.h. */
#ifndef PACT_FILE_ATTR_H
#define PACT_FILE_ATTR_H

#include "fs/mount/files/file.h"

/* Adds a change without _NOW bits to the staged attributes. Returns false, and changes nothing, while a request
 * carries them. */
bool files_stage_attr(struct files *files, struct file *file, const struct op_set_attr *set);
/* Returns whether the inode has staged attributes. */
bool files_has_attr(struct files *files, fuse_ino_t ino);
/* Applies the inode's staged attributes to *stat. Returns false if there are none. */
bool files_show_attr(struct files *files, fuse_ino_t ino, struct node_stat *stat);

/* Fills *set with the staged attributes, for a request. Returns false if there are none. Otherwise the caller must call
 * files_end_attr with the request's result, and keep a handle of the file until then. */
bool files_send_attr(struct files *files, struct file *file, struct op_set_attr *set);
/* With ERR_NO_NODE the attributes become those of the removed file (inode_last.h). */
void files_end_attr(struct mount *mount, struct file *file, int code);

#endif
