/* file.h - the state that all handles of one open file (or control file) share.
 *
 * A struct file keeps the last version of the data, so that a removed file lives on while it is open. It also tracks
 * which handles have staged writes, which are writes that are not committed yet, and which handles are about to commit.
 * A file is unborn from its creation until its first commit.
 *
 * The functions are thread-safe. They share one lock, under which nothing blocks. */
#ifndef PACT_FILE_H
#define PACT_FILE_H

#include <stdatomic.h>
#include <sys/types.h>
#include <uthash.h>

#include "fs/mount/base/mount.h"

struct admission;
struct files;
struct handle;

/* Attributes that are set and not committed yet (file_attr.h). */
struct staged_attr {
    uint32_t mask; /* enum attr_mask; 0 if nothing is staged */
    uint32_t mode, uid, gid;
    int64_t atime_ns, mtime_ns, ctime_ns;
    unsigned senders; /* The number of requests in flight that carry the attributes. */
    bool stored;      /* One such request has succeeded. */
};

struct file {
    fuse_ino_t ino;
    uint64_t id; /* The znode that has the file's data. */
    unsigned handles;
    struct handle *writers; /* list of the handles that were opened for writing */
    bool removed;           /* The file has no name left, so nothing is committed any more. */
    bool lost;    /* The file was unborn, and was removed with the session of another host that had opened it. */
    bool closing; /* The last writer has closed it, and the RELEASE that commits is under way. */
    bool overdue; /* That RELEASE did not come in time, so OPEN and GETATTR no longer wait for it. */
    /* The kernel has filled pages of it while it is open, so all local processes see the staged writes. */
    _Atomic bool shared;
    _Atomic bool paged;    /* the kernel has filled pages of it, so it may be mapped */
    uint64_t begun;        /* How often a handle has begun to stage writes. */
    bool deleting;         /* The file is unborn and abandoned, and about to be removed. No new writer is admitted. */
    struct data *last;     /* The newest version seen. The file owns this reference. */
    struct handle *staged; /* The list of handles whose writes are staged or in flight. */
    struct staged_attr attr;
    /* These three fields belong to file_admission.h. */
    unsigned admitted;                 /* The number of transactions in flight. */
    const struct admission *exclusive; /* The one among them that all later ones wait for, or NULL. */
    struct admission *waiting;         /* The list of those that wait, oldest first. */
    bool queued;                       /* The file is closing, and its commit is not submitted yet. */
    struct file *queue_prev, *queue_next;
    UT_hash_handle hh;
};

/* What a file records about one of its handles. */
struct staged {
    struct data *view; /* The file as this writer sees it. The reference is owned. */
    uint64_t began;    /* Orders the handles of a file by when they began to stage. */
    bool carries;   /* This handle is a staging handle: it stages other handles' writes too (files_staging_handle). */
    bool lent;      /* Writes through this handle were staged by another handle. */
    bool anew;      /* The stage is a whole new version: the file was opened with O_TRUNC, and not committed since. */
    bool written;   /* More is staged than the creation and O_TRUNC. */
    bool in_flight; /* Nothing is staged, and `view` shows a commit that is not answered yet. */
    bool replaces;  /* The file is being rewritten from size 0, by write(2) alone. */
    bool emptied;   /* The file was truncated to zero, and nothing was written since. */
    /* If `emptied` is set, the committed version at the time of the truncation. This structure owns the reference. */
    struct data *over;
    bool carried;        /* A transaction in flight carries that truncation (file_admission.h). */
    bool clears_set_id;  /* the commit takes the set-user-ID and set-group-ID bits away */
    bool taken_by_other; /* Another thread group's commit has taken over the truncation to zero. */
    bool joined;         /* its thread group has committed through another descriptor since it was opened */
    pid_t tgid;          /* the opener's thread group */
    pid_t writer;        /* the thread that wrote last */
    uint64_t session;    /* The staged writes are lost if this session ends. */
    bool keeps_mtime;    /* utimes came after the last write: the commit sets that time */
    int64_t mtime_ns;
    bool listed;
    struct handle *prev, *next;
    bool writes;   /* The handle is in the file's list of writers. */
    bool rewrites; /* It was opened with O_TRUNC. */
    bool left;     /* Its opener has closed all descriptors of it. */
    struct handle *writer_prev, *writer_next;
};

/* A file as one thread sees it, when that differs from the committed version. */
struct looked {
    struct data *view;
    bool clears_set_id;
};

struct files *files_new(void);
void files_free(struct files *files);

/* Counts one more handle of the inode and returns its file, never NULL. `last` is the current data (borrowed). */
struct file *files_open(struct files *files, fuse_ino_t ino, uint64_t id, struct data *last);
void files_close(struct files *files, struct handle *handle);
/* Makes a locked writer, with what it has staged, a writer of the file `to`, which files_open has counted. The handle
 * keeps its count of the file that it opened. Returns false, and gives up the count of `to`, if that is being
 * deleted. */
bool files_move_writer(struct files *files, struct handle *handle, struct file *to);
/* Whether any handle of this inode is open. */
bool files_is_open(struct files *files, fuse_ino_t ino);

/* Applies the changes of an entry, or of a resynchronisation (`changes` NULL). The client thread calls it. */
void files_changed(struct mount *mount, const struct changes *changes);
/* Checks whether a file that counts as removed is in the view again. No change reports that if the file's directory has
 * come back into the key's grant. */
void files_refresh(struct mount *mount, const struct file *file);
/* Returns whether a file was removed. If so, and `last` is not NULL, *last is its data (a reference for the caller). */
bool files_removed(struct files *files, const struct file *file, struct data **last);
void files_set_removed(struct files *files, struct file *file);
/* Returns whether the file vanished with a session while it was unborn. Writes to such a file are lost. */
bool files_lost(struct files *files, const struct file *file);
/* Gives a removed file new data, and takes a reference to it. */
void files_set_last(struct files *files, struct file *file, struct data *last);
/* Resizes a file that is removed but still open. Returns ERR_OK or ERR_TOO_BIG. */
int files_resize_removed(struct files *files, fuse_ino_t ino, uint64_t size);

/* --- files without a name --- */

/* Returns whether a file is open and has no name. If so, and `last` is not NULL, *last is its data (a reference for the
 * caller). */
bool files_is_unnamed(struct files *files, fuse_ino_t ino, struct data **last);
/* Turns an unnamed file into the znode `id` (handles_name). *last is its data so far (a reference for the caller).
 * Returns false if the file is no longer open. */
bool files_name(struct files *files, fuse_ino_t ino, uint64_t id, struct data **last);

/* Notes what a handle has staged by now. */
void files_stage(struct files *files, struct handle *handle);
/* Marks the handle's staged writes as in flight. Those who saw them keep seeing them until the commit is answered or
 * the handle stages something else. */
void files_commit(struct files *files, struct handle *handle);
void files_end_commit(struct files *files, struct handle *handle);
/* Adds a handle to the file's writers until it is closed. Returns false if the file is being deleted. */
bool files_add_writer(struct files *files, struct handle *handle);
/* Returns the file's writer with the next fh after `fh` (a reference for the caller), or NULL. */
struct handle *files_next_writer(struct files *files, fuse_ino_t ino, uint64_t fh);
/* Works like files_next_writer for the other writers of the handle's file. If there is none, it marks the file as
 * deleting and closing, and returns NULL. */
struct handle *files_next_of_writers(struct files *files, const struct handle *handle, uint64_t fh);
/* Returns whether the file is being deleted. A caller that looks up its name must create a new file after the
 * removal. */
bool files_is_deleting(struct files *files, fuse_ino_t ino);
/* Notes that the removal of such a file has ended or failed. */
void files_end_deleting(struct files *files, struct file *file);
/* files_other_writers counts the opener's other handles that write to the file. files_set_left notes that the opener
 * has closed this handle. */
unsigned files_other_writers(struct files *files, const struct handle *handle);
void files_set_left(struct files *files, struct handle *handle);
/* Returns whether a new writer of thread `tid` might have its writes staged through another handle
 * (files_staging_handle). */
bool files_would_lend(struct files *files, fuse_ino_t ino, pid_t tid);
/* Returns whether a writer's commit might add to the file's content, and so carry another handle's truncation there. */
bool files_would_carry(struct files *files, fuse_ino_t ino);
/* Returns whether the file is open for writing here, so that its attributes may change at any time. */
bool files_in_flux(struct files *files, fuse_ino_t ino);
/* Returns whether written data of the file is staged or in flight. */
bool files_has_written(struct files *files, fuse_ino_t ino);
/* Returns whether thread `tid` sees more than the committed file, and if so fills *looked (its view is a reference for
 * the caller). A thread sees what its process or an ancestor has staged, and what it wrote through another's
 * descriptor. In an unborn, removed or shared file it sees anybody's staged writes. tid -1 matches no writer. */
bool files_look(struct mount *mount, fuse_ino_t ino, pid_t tid, struct looked *looked);
/* Returns whether the file becomes shared now that the kernel fills a page for thread `tid` through this handle. If so,
 * the caller calls handles_share. The kernel has one set of pages and one size for all who map a file here or copy it
 * by sendfile(2). So all processes here see one file from the first page that shows staged writes, or that a writer
 * maps meanwhile. A file that is being rewritten from nothing is shown to others only when its own writer maps it. */
bool files_begins_sharing(struct mount *mount, const struct handle *handle, pid_t tid);

/* --- joined handles, which see one file: all handles of a shared file, or those of a process that writes in place
 * --- */

/* Returns the staging handle (a reference for the caller): the handle that stages the writes of the locked `handle`,
 * which may be `handle` itself. The staging handle stays the same as long as it lives, so that there is one stage. */
struct handle *files_staging_handle(struct files *files, struct handle *handle);
/* Retires a staging handle that can take no more writes. The next handle that writes takes its place. */
void files_end_staging(struct files *files, struct handle *handle);
/* Passes the error of the staging handle's failed commit on to each handle that wrote through it. */
void files_fail_lent(struct files *files, const struct handle *staging, int code);
/* Notes that the staging handle has committed: the handles that wrote through it lose nothing if this process is
 * killed. */
void files_settle_lent(struct files *files, const struct handle *staging);
/* Returns whether another handle's commit may carry this handle's writes. */
bool files_has_lent(struct files *files, const struct handle *handle);
/* Sets *view to what the handles joined with this one have staged or in flight (a reference for the caller). Returns
 * false if there is nothing. */
bool files_view(struct mount *mount, const struct handle *handle, struct data **view);
/* Returns the handle that has that view (a reference for the caller), or NULL if nothing is staged or in flight. */
struct handle *files_committing(struct mount *mount, const struct handle *handle);
/* Notes that a handle has nothing staged. If its commit is in flight, it shows `view` until that ends. */
void files_show(struct files *files, struct handle *handle, struct data *view);
/* Marks the file as shared. `staging` has all staged writes, or is NULL if there are none. */
void files_share(struct files *files, struct file *file, struct handle *staging);
/* Returns whether the handle's stage is visible. A truncation to zero is hidden once others have committed after it, or
 * are about to. */
bool files_shows(struct files *files, const struct handle *handle);

/* Works like files_next_writer for the handles whose staged writes a truncate(2) by thread `tid` cuts: those of its
 * process, or all in a shared file. */
struct handle *files_next_staged(struct mount *mount, fuse_ino_t ino, pid_t tid, uint64_t fh);
/* Returns whether the handle's process has committed to the file through another handle since this one was opened.
 * files_admit notes that at each commit. */
bool files_joined(struct files *files, const struct handle *handle);
/* Returns whether another transaction has committed this handle's pending truncation (file_admission.h). */
bool files_taken(struct files *files, const struct handle *handle);

/* Handles utimes on a file with staged writes (cp -p, tar, rsync): what is staged so far is committed with this time.
 * NULL stands for the time of the commit. */
void files_set_mtime(struct files *files, fuse_ino_t ino, const int64_t *mtime_ns);
/* Gives the handle's staged writes the time that files_staged_mtime had reported before they were staged again. */
void files_keep_mtime(struct files *files, struct handle *handle);
/* Gets the mtime for the commit of the handle's staged writes. Returns false if the time of the commit applies. */
bool files_staged_mtime(struct files *files, const struct handle *handle, int64_t *mtime_ns);

void files_set_closing(struct files *files, struct file *file, bool closing);
/* Waits at most UNBORN_WAIT_MS for a RELEASE under way. If none comes, another process still holds the handle, and
 * later calls do not wait. */
void files_wait_closing(struct files *files, fuse_ino_t ino);
/* A RELEASE whose commit is to be submitted. */
struct turn {
    struct file *file;
    void *arg; /* Passed to `go`. */
    struct turn *prev, *next;
};

/* Calls `go` for a RELEASE once the commits of all files closed earlier are submitted. The kernel sends RELEASEs in the
 * order of close(), but our threads overtake each other and would reorder the commits. One thread stays and calls `go`
 * for all; the others return at once, so that threads remain to read the missing RELEASE. The wait for each file lasts
 * TURN_WAIT_MS at most, as another process may hold it open. `go` calls files_end_turn when it has submitted. */
void files_take_turns(struct files *files, struct turn *turn, void (*go)(void *arg));
void files_end_turn(struct files *files, struct file *file);

#endif
