/* handle.h - open descriptions: what the kernel's fh stands for.
 *
 * fh is a number, never reused, not a pointer: one that is not known answers EBADF. A handle is locked while it is
 * used; a commit under way holds a count. */
#ifndef PACT_HANDLE_H
#define PACT_HANDLE_H

#include <pthread.h>

#include "fs/mount/files/file.h"
#include "fs/mount/files/stage.h"
#include "fs/mount/view/control_ino.h"
#include "fs/mount/view/handover.h"
#include "fs/mount/view/mount.h"

struct call;
struct listing;
struct origin;

struct handle {
    uint64_t fh;
    struct handover_handle *left; /* what the next worker will know of it */
    struct mount *mount;
    unsigned refs; /* under the table's lock */
    pthread_mutex_t lock;

    fuse_ino_t ino;
    uint64_t id;             /* the znode */
    enum control control;    /* CONTROL_NONE: the znode's own data, as for CONTROL_DATA */
    struct file *file;       /* NULL for a directory */
    struct origin *origin;   /* owned; NULL: the handle is known to have the right file (origin.h) */
    struct file *opened;     /* after handle_move: the file of the kernel's inode, still counted; else NULL */
    struct listing *listing; /* a directory's names, once they were asked for */
    /* For a writable text in .pact, this returns why the staged text would be refused, or ERR_OK. Otherwise it is
     * NULL. */
    int (*check)(const struct handle *handle);

    /* Reading: sequential reads stay on the version they began on, which is the newest when they began. */
    struct data *version; /* owned */
    uint64_t next;        /* the offset after the last read */
    bool at_end;          /* the last read found the end: the next one moves on */

    /* Locks. */
    _Atomic bool moves_on;    /* its process has committed to the file since the last read: that shows it */
    _Atomic bool locked_anew; /* one was taken since the last read: that moves on, too */
    uint64_t locked_when;     /* handles_locked of its process at the last read */
    _Atomic bool lock_lost;   /* one was lost with its session: nothing is written or locked through it any more */

    /* Writing. */
    bool writable;
    bool write_only;        /* it was opened to be written, not read */
    bool unborn;            /* created here and not committed yet: closing makes it visible to all */
    bool by_user;           /* somebody but root writes: the commit takes the set-user-ID and set-group-ID bits away */
    bool sized;             /* it was given a size, most likely to be mapped */
    bool written;           /* more is staged than creation and O_TRUNC */
    bool discarded;         /* the writer was killed: RELEASE commits nothing */
    bool anew;              /* it was opened with O_TRUNC, and what is staged is a version of its own */
    bool mixed;             /* what is staged is other processes', too */
    bool dropped;           /* no longer in the table; others may still write through it (files_carrier) */
    bool kept;              /* others did so after the drop: the stage holds a reference */
    bool ended;             /* released */
    bool orphaned;          /* the file was removed, and what it held went with a worker that was killed */
    _Atomic int lent_error; /* a commit through another handle failed that had what was written through this one */
    int error;       /* a commit failed, or a part of a new version could not be written: everything after fails, too */
    pid_t tgid;      /* the opener's thread group; 0: not known */
    uint64_t opener; /* its identity (process.h); 0: it had ended */
    uint64_t opener_table; /* if the opener is not known: the descriptor table that closed it first, as the kernel's
                            * lock_owner; 0: none yet */
    pid_t writer;          /* the thread that wrote last; 0: none */
    pid_t voider;   /* the thread of the last write(2) or O_TRUNC: when that call has ended, the kernel has voided the
                     * size and times it had; 0: none, or a mapped page was written since */
    bool cut_taken; /* what it had cut to nothing went with another process's commit */
    uint64_t written_ns; /* when the oldest of the staged writes came (clock.h); 0: nothing is written */
    uint64_t sent_ns;    /* the same of the commit in flight */
    pid_t newest_pid;    /* at the open: only a younger process can have inherited the descriptor */
    /* What becomes of the staged writes if the writer is killed (release.c). */
    bool has_committed;     /* written data was committed through it, so there is no whole version to protect */
    bool is_stderr;         /* it is the standard error of a process */
    unsigned stderr_checks; /* at so many writes that was checked */
    bool cut_dropped;       /* a kill has dropped its O_TRUNC */
    pid_t killed;           /* the process whose death dropped a stage without writes; 0: none */
    uint64_t session;
    struct stage stage;
    struct staged staged;
    bool in_flight;       /* a commit is not yet answered: the handle goes on showing what it carries, as `version` */
    struct stage sent;    /* what it carries */
    bool writing_back;    /* it is a periodic one, and may be made again */
    struct call *waiting; /* calls that wait for its end: a commit sent beside it could overtake it */
    struct {
        uint64_t due_ms; /* by CLOCK_MONOTONIC; 0: it owes nothing */
        struct handle *prev, *next;
    } owing; /* under the lock of writeback.c */
};

struct handles;
struct handles *handles_new(struct handover *handover);
void handles_free(struct handles *handles);

/* Creates a handle for an inode, with one reference for the table (handle_drop releases it). Returns NULL if
 * LIMIT_HANDLES are open. `version` is the initial data (borrowed). A directory has no file. */
struct handle *handle_new(struct mount *mount, fuse_ino_t ino, bool directory, struct data *version);
/* Returns the handle of an fh, locked and with a reference, or NULL. */
struct handle *handle_lock(struct mount *mount, uint64_t fh);
void handle_unlock(struct handle *handle); /* and gives up the count */
/* Takes another reference to a locked handle. handle_unref releases it; handle_relock locks the handle with it, for
 * handle_unlock to release. */
struct handle *handle_ref(struct handle *handle);
/* Takes a reference to a handle found in a list. Returns false if the handle has none left and is about to be freed. */
bool handle_try_ref(struct handle *handle);
void handle_unref(struct handle *handle);
void handle_relock(struct handle *handle);
/* Trades a locked handle for its carrier (files_carrier), which it returns locked and with a reference. */
struct handle *handle_sharing(struct handle *handle);
/* Trades it likewise for the handle that has the staged or in-flight writes, if any, so that the caller can wait for
 * them. */
struct handle *handle_committing(struct handle *handle);
/* Makes a file shared (files_begins_sharing) and merges its handles' stages into one. The caller holds no handle's
 * lock. */
void handles_share(struct mount *mount, struct file *file);
/* Turns an open unnamed file, and its handles, into the znode `id`. *last is its data so far (a reference for the
 * caller). Returns false if the file is no longer open. The caller holds no handle's lock. */
bool handles_name(struct mount *mount, fuse_ino_t ino, uint64_t id, struct data **last);
/* Moves a locked writer to the znode `id`, which the path of its open names now (origin.h). The kernel's descriptor
 * keeps its inode. Returns false if the znode is gone or being deleted. */
bool handle_move(struct handle *handle, uint64_t id);
/* Notes that a locked handle's open needs no check any more. */
void handle_end_origin(struct handle *handle);
/* Returns the inode that the kernel's descriptor has, as /proc shows it. */
fuse_ino_t handle_kernel_ino(const struct handle *handle);
/* Takes a locked handle out of the table. */
void handle_drop(struct handle *handle);
/* Sets or clears a bit in the handover, for the next worker. */
void handle_mark(struct handle *handle, enum handover_handle_bit bit, bool set);
bool handle_is_marked(const struct handle *handle, enum handover_handle_bit bit);
/* Notes that a lock held through the handle was lost with its session. */
void handle_lose_lock(struct handle *handle);
/* Recreates the previous worker's handles, once the tree is loaded. Handles that had staged writes have lost them and
 * answer ESTALE. `reopen` gets the text of a control file (a reference for the caller), or returns false if its
 * directory is gone. */
void handles_restore(struct mount *mount, bool session_lives,
                     bool (*reopen)(struct handle *handle, struct data **text));
/* Notes that a process was granted a lock, so that its later reads of any file are no older than the grant. A database
 * locks one file and reads another (SQLite's WAL). */
void handles_locked(struct handles *handles, pid_t tgid);
/* Returns whether the handle's opener was granted a lock since the last call. */
bool handle_locked_since(struct handle *handle);
/* These point one handle, or all handles of an inode in the table, at the znode `id`. They serve handles_name. */
void handle_set_named(struct handle *handle, uint64_t id);
void handles_set_named(struct handles *handles, fuse_ino_t ino, uint64_t id);
/* Drops the handle that request `opener` had opened, because that request is sent again. */
void handles_forget(struct mount *mount, uint64_t opener);

/* --- with the handle locked --- */

/* Returns whether the handle stands for a znode's data in the tree, and not for a text generated at open. */
bool handle_has_data(const struct handle *handle);
/* Returns the newest committed version of the handle's data (a reference for the caller). */
struct data *handle_current(struct handle *handle);
/* Returns the file as its writer sees it, as the base of a stage (a reference for the caller). */
struct data *handle_base(struct handle *handle);
/* Sets *view to the handle's staged view (a reference for the caller), or returns false if nothing is staged. This
 * function locks the handle itself. */
bool handle_view(struct mount *mount, uint64_t fh, struct data **view);
/* Returns the version that answers this thread's read of `len` bytes at `offset` (borrowed until the next call). It may
 * move the handle to a newer version. */
struct data *handle_read_from(struct handle *handle, uint64_t offset, size_t len, pid_t tid);
/* Notes how much a read gave. */
void handle_has_read(struct handle *handle, uint64_t offset, size_t len);

/* These stage a change. They return ERR_OK, TOO_BIG, NO_SPACE (LIMIT_STAGED_BYTES), QUOTA, SESSION_EXPIRED, or the
 * reason why nothing can be written. */
int handle_write(struct handle *handle, uint64_t offset, const void *at, size_t len);
int handle_truncate(struct handle *handle, uint64_t size);
/* Stages a size set by ftruncate(2) or fallocate(2), with the same results. */
int handle_resize(struct handle *handle, uint64_t size);
/* Returns whether what the handle staged, created or held locked was lost with its session. */
bool handle_lost(const struct handle *handle);
/* Returns ERR_OK if `len` more bytes can be staged for a file size of `size`, otherwise the error. */
int handle_may_stage(struct handle *handle, const struct data *base, uint64_t size, uint64_t len);
/* Begins a commit and moves the stage to *stage, if that is not NULL. The writes are in flight and stay visible until
 * handle_settle: to this handle as its `version`, to others as before. */
void handle_take(struct handle *handle, struct stage *stage);
/* Moves what is staged to *stage, or drops it if that is NULL. It goes on being shown until files_share or files_stage.
 */
void handle_give(struct handle *handle, struct stage *stage);
/* Stages the writes of a commit again when it is not known to have succeeded. Takes *stage over. */
void handle_restage(struct handle *handle, struct stage *stage);
void handle_settle(struct handle *handle);
/* Gives up what is staged. */
void handle_discard(struct handle *handle);
/* Returns whether a close has something to commit. */
bool handle_owes(const struct handle *handle);

#endif
