/* file_admission.h - orders the transactions of one open file.
 *
 * A handle that has only truncated its file to zero commits nothing yet: it has a pending truncation. That truncation
 * came first, so the file's next write carries it. The handle keeps the truncation until that transaction has
 * succeeded. The file's other commits depend on the result, so they wait for it.
 *
 * truncate(2) and utimes(2) also apply to staged writes, and do so only once they have succeeded. They therefore wait
 * for the commits in flight, and later commits wait for them.
 *
 * All other commits of a file are admitted at once. The functions are thread-safe. */
#ifndef PACT_FILE_ADMISSION_H
#define PACT_FILE_ADMISSION_H

#include "fs/mount/base/mount.h"

struct file;
struct handle;

/* One transaction's place in the order. The caller sets `handle`, `writes`, `again` and `arg`. */
struct admission {
    const struct handle *handle; /* The handle that commits, or NULL for truncate(2) and utimes(2). */
    bool writes;                 /* The transaction changes the data, so it can carry a truncation. */
    /* Asks for the admission again after a wait. It runs without a lock, mostly in the client thread. */
    void (*again)(void *arg);
    void *arg;
    struct file *file; /* NULL unless the transaction is admitted. */
    bool carries;      /* The transaction must begin with a truncation to zero. */
    struct admission *prev, *next;
};

/* Returns true if the transaction may be submitted now. Otherwise the file borrows the admission until it calls
 * `again`. The caller keeps a reference to a writer of the inode until files_end_admission. */
bool files_admit(struct mount *mount, fuse_ino_t ino, struct admission *admission);
/* Ends a transaction, if it was admitted, and lets the waiting ones ask again. `done` says that the transaction has
 * succeeded. The caller holds no handle's lock. */
void files_end_admission(struct mount *mount, struct admission *admission, bool done);

#endif
