/* new_attr.h - the attributes that a program sets on a file that it has just created, as tar and cp -a do.
 *
 * No other host shows the file before its first commit. So such a change is staged (file_attr.h), and costs no
 * transaction of its own. */
#ifndef PACT_NEW_ATTR_H
#define PACT_NEW_ATTR_H

#include "fs/mount/base/mount.h"

/* Stages a change that the caller is allowed to make. Returns false if the change must be sent at once instead. */
bool new_attr_stage(fuse_req_t req, fuse_ino_t ino, const struct op_set_attr *set);

/* Sends the inode's staged attributes without its data, in the name of the caller. Returns false if there are none.
 * Otherwise `done` gets the code, perhaps before this function returns, and must not wait. `done` may be NULL. */
bool new_attr_send(fuse_req_t req, fuse_ino_t ino, void (*done)(void *arg, int code), void *arg);

#endif
