/* inode_path.h - how the kernel has come to an inode. A request names only the inode, and the path that led there may
 * be out of date: the kernel caches names, and the view lags behind the replicas. The functions are thread-safe. */
#ifndef PACT_INODE_PATH_H
#define PACT_INODE_PATH_H

#include <sys/types.h>

#include "fs/mount/cache/inode.h"

/* consistency=open assumes that a busy host stops a thread for at most this long in the middle of a path. */
enum { PATH_STALL_MS = 1000 };

/* Records that a lookup by thread `tid` has found the inode under this name. The thread's path is no longer known to be
 * current. */
void inodes_found(struct inodes *inodes, uint64_t id, pid_t tid, uint64_t parent, const char *name);
/* Copies the name of the last lookup, and returns its directory. Returns 0 if no lookup has found the inode. */
uint64_t inodes_found_as(struct inodes *inodes, uint64_t id, char name[LIMIT_NAME_BYTES + 1]);
/* Records that a lookup has found the inode moved, as of this zxid. With 0 it records nothing. Returns the last such
 * zxid, or 0. */
uint64_t inodes_found_moved(struct inodes *inodes, uint64_t id, uint64_t zxid);
/* Works like inodes_found for a lookup that gets an alias (ops/alias.h), and returns that alias. It counts the entry
 * for the alias, after inode_entry has counted the entry for the inode. */
fuse_ino_t inodes_found_alias(struct inodes *inodes, uint64_t id, pid_t tid, uint64_t parent, const char *name);
/* Takes back both counts. */
void inodes_forget_alias(struct inodes *inodes, uint64_t id, uint64_t count);
/* Returns whether the kernel has an alias of the inode. */
bool inodes_has_alias(struct inodes *inodes, uint64_t id);
/* Returns whether the thread's last lookup of the inode got the alias. */
bool inodes_is_aliased(struct inodes *inodes, uint64_t id, pid_t tid);

/* When an inode has lost a name that a process had looked up. */
struct vacated_name {
    uint64_t zxid;  /* 0 if there is no such name. */
    uint64_t at_ms; /* CLOCK_MONOTONIC */
};
/* Returns the inode's last such name, if a rename into `parent` may still hold that name. */
struct vacated_name inodes_vacated(struct inodes *inodes, uint64_t id, uint64_t parent);
/* Records that no rename into the directory holds a name that was lost up to `zxid`. */
void inodes_set_locked(struct inodes *inodes, uint64_t directory, uint64_t zxid);

/* Records that the thread's path to the inode is current. The record ends at `until_ms` (CLOCK_MONOTONIC). The inode's
 * name is not cached until then, so a later call of the thread begins with a lookup, which ends the record too. */
void inodes_set_current(struct inodes *inodes, uint64_t id, pid_t tid, uint64_t until_ms);
/* Returns whether there is such a record, and ends it. */
bool inodes_take_current(struct inodes *inodes, uint64_t id, pid_t tid);

#endif
