/* versions.h - the table of a mount with -o versions. There the kernel opens and reads files without asking.
 *
 * The kernel has one size and one set of pages for an inode. So each version of a file or symlink gets a node id of its
 * own, and never changes. The kernel may cache it, and the name that led to it, without limit. A change invalidates the
 * name, and the next lookup gives a new version. Directories, fifos and sockets keep their znode's id, and the table
 * has only their names. Ghosts get the znode's id for files too, so they announce changes as on any mount.
 *
 *   lookup ──► CACHED ──a change, or too many names──► LEAVING ──the name is invalidated──► OLD
 *
 * A version ends in any state when the kernel forgets it. The files in .pact are OLD from the start.
 *
 * A lookup must not wait for content: it holds its directory's lock, which an invalidation needs. A version whose
 * content the view lacks is therefore not *fixed*. The kernel may not cache its attributes, and asks for them before it
 * reads. That request waits, and the version then becomes whatever has its name.
 *
 * memory= limits the content of old versions, and separately the content of large cached versions. The content that
 * was read longest ago is dropped first. A version gets its content back from the view if the file is unchanged.
 *
 * The functions are thread-safe. Their lock is taken after client_lock, and before the lock of the inodes. */
#ifndef PACT_VERSIONS_H
#define PACT_VERSIONS_H

#include "fs/mount/base/checkpoint.h"
#include "fs/mount/base/xattrs.h"
#include "fs/mount/versions/version_store.h"

/* How many seconds the kernel may cache data that the mount invalidates explicitly. */
#define VERSIONS_KEEP_S (7 * 24 * 3600.0)

struct versions;

/* A copy of what the table knows of a version. */
struct version {
    fuse_ino_t ino;
    struct node_stat stat;
    bool is_fixed;
    bool is_cached; /* The kernel may cache the name. */
};

/* Each version counts as one lookup of its znode in the table of inodes (inode.h), which lies above this folder. */
struct version_inodes {
    void (*count)(struct inodes *inodes, uint64_t id, int64_t by);
    bool (*kept)(struct inodes *inodes, uint64_t id);
};

/* Takes over the records of the previous worker. Returns NULL if `store` is NULL. */
struct versions *versions_new(struct mount *mount, struct version_store *store, struct version_inodes inodes);
/* These carry the content of versions across a reload, because the file may have changed by then. They do nothing if
 * `versions` is NULL. */
void versions_export(struct versions *versions, struct checkpoint *checkpoint);
void versions_import(struct versions *versions, struct checkpoint *checkpoint);

/* --- following the view. The first four functions do nothing if `versions` is NULL --- */

/* Begins to invalidate names, once the mount has its session and its root. Returns false if no thread can start. */
bool versions_start(struct versions *versions);
/* Call this after the client is closed. */
void versions_free(struct versions *versions);
/* Queues the names that the changes have made wrong. NULL stands for any change. Call it in the client thread, inside
 * the gate of cache.h. versions_settle (version_settle.h) must follow. */
void versions_changed(struct versions *versions, const struct changes *changes);
/* Does the same for files that may have got or lost a name which the mount's key does not show. */
void versions_relinked(struct versions *versions, const uint64_t *ids, size_t count);

/* Queues the name of a cached version although the file is unchanged. */
void versions_retire(struct versions *versions, fuse_ino_t ino);

/* --- lookups. Call the first two inside the gate and under client_lock --- */

/* Finds or makes the version of a file or symlink under this name, and counts a lookup. Returns false if the table is
 * full. */
bool versions_look_up(struct versions *versions, const struct node *name, struct version *version);
/* Records the name of any other znode, whose lookup the caller has counted. Returns whether the kernel may cache it. */
bool versions_note_name(struct versions *versions, const struct node *name);
/* Makes a version of a file in .pact, without its text, and counts a lookup. Returns false if the table is full. */
bool versions_add_control(struct versions *versions, const struct node_stat *stat, struct version *version);
/* Counts another lookup of a version. Returns false if there is no such version. */
bool versions_count(struct versions *versions, fuse_ino_t ino, struct version *version);
/* Handles a FORGET. If the node id is not a version's, the table of inodes must have handled the FORGET first. */
void versions_forget(struct versions *versions, fuse_ino_t ino, uint64_t lookups);

/* --- reading. Each function returns false or ERR_NO_NODE if there is no such version --- */

bool versions_get(struct versions *versions, fuse_ino_t ino, struct version *version);
/* Also returns false if the version lacks its content. The caller owns a reference to *data. */
bool versions_data(struct versions *versions, fuse_ino_t ino, struct data **data);
/* Returns ERR_OK or ERR_NO_NODE. The caller releases *xattrs with xattrs_free, also after an error. */
int versions_xattrs(struct versions *versions, fuse_ino_t ino, struct node_stat *stat, struct xattrs *xattrs);

/* --- content --- */

/* Makes the version stay what it is now, even without its content. */
void versions_fix(struct versions *versions, fuse_ino_t ino);
/* Gives a version of a znode its content from the view, and fixes it. Returns ERR_OK, or ERR_NO_NODE if the view has
 * moved on. Returns ERR_BUSY if the caller must first subscribe to the content of *wanted, and try again in the client
 * thread with `subscribed` set. Do not hold client_lock. */
int versions_fill(struct versions *versions, fuse_ino_t ino, bool subscribed, uint64_t *wanted);
/* Gives a file in .pact its text and fixes it, unless it is fixed already. It takes its own reference to `text`. */
void versions_set_text(struct versions *versions, fuse_ino_t ino, struct data *text);

/* --- the versions of a znode, or of a file in .pact --- */

/* Returns whether the kernel has any. Returns false if `versions` is NULL. */
bool versions_exist(struct versions *versions, uint64_t id);
/* Returns the node ids of the cached versions, or of all others. The caller frees the array. */
fuse_ino_t *versions_of(struct versions *versions, uint64_t id, bool cached, size_t *count);

#endif
