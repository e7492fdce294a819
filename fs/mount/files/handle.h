/* handle.h - open file descriptions, which the kernel identifies by an fh.
 *
 * An fh is a number that is never reused, not a pointer, so an unknown fh gives EBADF. A handle is locked while it is
 * used. A commit in flight holds a reference to it. */
#ifndef PACT_HANDLE_H
#define PACT_HANDLE_H

#include <pthread.h>

#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/handover.h"
#include "fs/mount/base/mount.h"
#include "fs/mount/files/file.h"
#include "fs/mount/files/stage.h"

struct call;
struct listing;
struct origin;

struct handle {
    uint64_t fh;
    struct handover_handle *left; /* Its record in the handover, for the next worker. */
    struct mount *mount;
    unsigned refs; /* The table's lock protects this count. */
    pthread_mutex_t lock;

    fuse_ino_t ino;
    uint64_t id;           /* the znode */
    enum control control;  /* CONTROL_NONE and CONTROL_DATA both mean the znode's own data. */
    struct file *file;     /* NULL for a directory */
    struct origin *origin; /* Owned. NULL once the handle is known to have the right file (origin.h). */
    /* After handle_move, the file of the kernel's inode, which the handle still counts in. Otherwise NULL. */
    struct file *opened;
    struct listing *listing; /* a directory's names, once they were asked for */
    /* For a writable text in .pact, this returns why the staged text would be refused, or ERR_OK. Otherwise it is
     * NULL. */
    int (*check)(const struct handle *handle);

    /* Reading. Sequential reads stay on the version that was the newest when they began. */
    struct data *version; /* The handle owns this reference. */
    uint64_t next;        /* the offset after the last read */
    bool at_end;          /* The last read reached the end, so the next one uses the newest version. */

    /* Locks. */
    /* Its process has committed to the file since the last read, so the next read uses the newest version. */
    _Atomic bool moves_on;
    _Atomic bool locked_anew; /* A lock was taken since the last read, which has the same effect. */
    uint64_t locked_when;     /* The process's count of grants (handles_locked) at the last read. */
    _Atomic bool lock_lost;   /* A lock was lost with its session, so all further writes and locks fail. */

    /* Writing. */
    bool writable;
    bool write_only; /* it was opened to be written, not read */
    bool unborn;     /* The file was created here and is not committed yet. Closing makes it visible to other hosts. */
    bool by_user;    /* The writer is not root, so the commit clears the set-user-ID and set-group-ID bits. */
    bool sized;      /* it was given a size, most likely to be mapped */
    bool written;    /* More is staged than the creation and O_TRUNC. */
    bool discarded;  /* The writer was killed, so RELEASE commits nothing. */
    bool anew;       /* It was opened with O_TRUNC, so the stage is a whole new version. */
    bool mixed;      /* The stage also has other processes' writes. */
    bool dropped;    /* It has left the table, but other handles may still write through it (files_staging_handle). */
    bool kept;       /* Other handles have written through it since the drop, so the stage holds a reference. */
    bool ended;      /* It has been released. */
    bool orphaned;   /* The file was removed, and its content was lost with a worker that was killed. */
    _Atomic int lent_error; /* The error of another handle's commit that carried this handle's writes. */
    /* A commit failed, or a part of a new version could not be written. All later writes fail with this error. */
    int error;
    pid_t tgid;      /* The opener's thread group, or 0 if it is not known. */
    uint64_t opener; /* The opener's identity (process.h), or 0 if it had already exited. */
    /* If the opener is not known, the kernel's lock_owner of the descriptor table that closed the handle first. 0
     * before that. */
    uint64_t opener_table;
    pid_t writer;         /* The thread that wrote last, or 0. */
    struct author author; /* The last writer, or else the opener. The next commit names this author. */
    /* The thread of the last write(2) or O_TRUNC. Once that call has ended, the kernel has invalidated its cached size
     * and times. 0 if there is none, or if a mapped page was written since. */
    pid_t voider;
    bool cut_taken;      /* Another process's commit has taken over its truncation to zero. */
    uint64_t written_ns; /* When the oldest staged write came (clock.h), or 0 if there is none. */
    uint64_t sent_ns;    /* The same time for the commit in flight. */
    pid_t newest_pid;    /* The newest pid at the open. Only a younger process can have inherited the descriptor. */
    /* What becomes of the staged writes if the writer is killed (release.c). */
    /* Written data has been committed through the handle, so a kill no longer discards its writes. */
    bool has_committed;
    bool is_stderr;         /* it is the standard error of a process */
    unsigned stderr_checks; /* At how many writes is_stderr was checked. */
    bool cut_dropped;       /* The writer was killed, which has undone its O_TRUNC. */
    pid_t killed;           /* The process whose death dropped a stage without writes, or 0. */
    uint64_t session;
    struct stage stage;
    struct staged staged;
    bool in_flight;       /* A commit is not answered yet. The handle shows the result as `version` meanwhile. */
    struct stage sent;    /* The writes of that commit. */
    uint64_t sent_bytes;  /* What that commit adds to the mount's staged_bytes. */
    bool writing_back;    /* A periodic commit has begun and not ended. */
    struct call *waiting; /* Calls that wait for the commit in flight, which a second could overtake. */
    struct {
        uint64_t due_ms; /* When the periodic commit is due (CLOCK_MONOTONIC), or 0. */
        struct handle *prev, *next;
    } owing; /* The lock of writeback.c protects this. */
};

struct handles;
struct handles *handles_new(struct handover *handover);
void handles_free(struct handles *handles);

/* Creates a handle for an inode, with one reference for the table (handle_drop releases it). Returns NULL if
 * LIMIT_HANDLES are open. `version` is the initial data (borrowed). A directory has no file. */
struct handle *handle_new(struct mount *mount, fuse_ino_t ino, bool directory, struct data *version);
/* Returns the handle of an fh, locked and with a reference, or NULL. */
struct handle *handle_lock(struct mount *mount, uint64_t fh);
void handle_unlock(struct handle *handle); /* Also releases the reference. */
/* Takes another reference to a locked handle. handle_unref releases it; handle_relock locks the handle with it, for
 * handle_unlock to release. */
struct handle *handle_ref(struct handle *handle);
/* Takes a reference to a handle found in a list. Returns false if the handle has none left and is about to be freed. */
bool handle_try_ref(struct handle *handle);
void handle_unref(struct handle *handle);
void handle_relock(struct handle *handle);
/* Trades a locked handle for its staging handle (files_staging_handle), which it returns locked and with a reference.
 */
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
/* Records the offset and length of a finished read. */
void handle_has_read(struct handle *handle, uint64_t offset, size_t len);

/* Notes the caller of a request that is about to stage a change. */
void handle_set_writer(struct handle *handle, fuse_req_t req);
/* These stage a change. They return ERR_OK, TOO_BIG, NO_SPACE (LIMIT_STAGED_BYTES), QUOTA, SESSION_EXPIRED, or the
 * reason why nothing can be written. */
int handle_write(struct handle *handle, uint64_t offset, const void *at, size_t len);
int handle_truncate(struct handle *handle, uint64_t size);
/* Stages a size set by ftruncate(2) or fallocate(2), with the same results. */
int handle_resize(struct handle *handle, uint64_t size);
/* Gives the staged writes, if there are any, the size that a truncate(2) has committed. */
void handle_follow_size(struct handle *handle, uint64_t size);
/* Returns whether what the handle staged, created or held locked was lost with its session. */
bool handle_lost(const struct handle *handle);
/* Returns whether the ensemble's limit for files allows a file to go from one size to another. */
bool file_size_fits(struct mount *mount, uint64_t before, uint64_t after);
/* Returns ERR_OK if `len` more bytes can be staged for a file size of `size`, otherwise the error. */
int handle_may_stage(struct handle *handle, const struct data *base, uint64_t size, uint64_t len);
/* Begins a commit. If `stage` is not NULL, the staged writes move there. The writes stay visible until handle_settle:
 * this handle shows them as its `version`, and other handles see them as before. */
void handle_take(struct handle *handle, struct stage *stage);
/* Moves the staged writes to *stage, or drops them if `stage` is NULL. Readers keep seeing them until files_share or
 * files_stage. */
void handle_give(struct handle *handle, struct stage *stage);
/* Stages the writes of a commit again when it is not known to have succeeded. Takes *stage over. */
void handle_restage(struct handle *handle, struct stage *stage);
void handle_settle(struct handle *handle);
/* Gives up what is staged. */
void handle_discard(struct handle *handle);
/* Returns whether a close has something to commit. */
bool handle_owes(const struct handle *handle);

#endif
