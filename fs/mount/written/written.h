/* written.h - the state machine of a mount's open files. It keeps the rules of WRITING in pactfs-semantics(7).
 *
 * Pure: FUSE, /proc, threads and clocks stay outside. The caller says who calls and what time it is, gives one input at
 * a time, and then takes the outputs (written_next_commit, written_next_answer, written_due_ms).
 *
 * Buffered writes form a *pending version*, which belongs to a file and to the processes that wrote it. A version that
 * begins with a truncation to zero is *whole*, and only those processes and their descendants see it. Any other version
 * changes the file in place, and all processes of the host see it. A write joins the version that is there. Only a
 * second process that empties the file begins a rival version, so that each of the two stays whole.
 *
 *   state    meaning                            next state
 *   EMPTY    truncated or created, not written  WRITTEN  a write
 *                                               QUEUED   close, fsync, an append; the timer, if the file is new
 *                                               DORMANT  the writer is killed; a later version is committed
 *   WRITTEN  has data                           QUEUED   close, fsync, an append, an announcement, the timer
 *                                               DORMANT  the writer is killed
 *   DORMANT  not shown and not committed        WRITTEN  a write through one of its descriptors
 *                                               (gone)   its descriptors are closed
 *   QUEUED   sealed: takes no more writes       SENT     no other version of the file is SENT
 *   SENT     its transaction is in flight       (gone)   committed, or lost with an error for each of its descriptors
 *                                               QUEUED   an outage, unless a close, fsync or unlock waits for it;
 *                                                        another host has changed the blocks that it left out
 *
 * A *generation* is a series of contents that differ by appends and changes in place. Each whole version begins a new
 * one. A descriptor reads one generation. If the file leaves that generation, the descriptor is *behind*, and keeps the
 * generation's last content until it moves on.
 *
 * A *scan* is a series of reads from offset 0 on, each of which continues the last. A scan follows a change in place
 * only if the bytes that it has read are unchanged. A seek, a lock and a write by the reader's family end the scan.
 *
 * Invariants, which written_check asserts:
 * 1. In a file's list, the sealed versions (SENT, QUEUED) come first, in the order of their commits.
 * 2. A version that is not sealed has a writer, and has no waiter, append or subject.
 * 3. A descriptor writes to at most one version that is not sealed.
 * 4. Each version that can become due has a timer: a WRITTEN one, and a QUEUED one that is first in its file.
 * 5. A descriptor with an error writes to no version that could still be sent.
 * 6. A descriptor's bookmark says `dirty` exactly if it has an error, or a version has changes made through it.
 * 7. A descriptor that is not behind reads the generation of its file, or of one of the file's versions.
 * 8. written.bytes is the sum over all versions. */
#ifndef PACT_WRITTEN_H
#define PACT_WRITTEN_H

#include "fs/mount/written/bookmark.h"
#include "fs/mount/written/stage.h"
#include "replica/state/state.h"

/* --- the state. The caller allocates files, descriptors and waiters, and may read them. --- */

/* A process, followed by its ancestors. It is empty for a process that the mount cannot see. */
struct family {
    unsigned count;
    int32_t pids[LIMIT_FAMILY];
};

struct written_timer {
    uint64_t due_ms;                 /* 0 if the timer is not set. */
    struct pending_version *version; /* The version to commit, or NULL. */
    struct descriptor *descriptor;   /* Otherwise, the descriptor to confirm. */
    struct written_timer *prev, *next;
};

enum scan {
    SCAN_NONE,
    SCAN_FOLLOWS, /* The file still begins with the bytes that the scan has read. */
    SCAN_KEEPS,   /* Those bytes have changed, so the scan goes on with the kept content. */
};

/* An open file description. */
struct descriptor {
    struct written_file *file;
    int32_t opener; /* The process that opened it, or 0 if the mount cannot see that process. */
    int32_t writer; /* The process that last wrote through it: 0 if none has, -1 if the mount cannot see it. */
    bool reads, writes;
    bool unconfirmed; /* No replica has checked the path of its open yet. */
    bool paged;       /* The kernel has filled pages through it, and may still use them. */
    int error;        /* Why its writes were lost, or ERR_OK. */
    struct bookmark *bookmark;

    uint64_t generation;
    struct data *kept; /* What it reads if the file shows another generation. The reference is owned. */
    int64_t kept_mtime_ns;
    uint64_t read_at;            /* written.counter at its last read, or else at its open */
    uint64_t read_from, read_to; /* The bytes of its last read. */
    enum scan scan;

    struct written_timer timer;
    struct descriptor *prev, *next;                       /* in the file */
    struct descriptor *behind_prev, *behind_next;         /* behind_prev is NULL unless it is behind. */
    struct descriptor *unreported_prev, *unreported_next; /* unreported_prev is NULL unless nobody has got `error`. */
};

enum pending_state { PENDING_EMPTY, PENDING_WRITTEN, PENDING_DORMANT, PENDING_QUEUED, PENDING_SENT };

struct pending_version {
    enum pending_state state;
    struct written_file *file;
    struct descriptor **writers;
    size_t writer_count, writer_room;
    struct author author;
    struct family family; /* That of the process that emptied the file. */
    uint64_t session;

    struct stage stage;
    struct data *base; /* The content on which stage.view rests. The reference is owned. */
    uint64_t generation;
    uint64_t written_ms; /* When the first write came, or 0. */
    uint64_t changed;    /* Orders versions by their last change. It is 0 if the file was only created. */
    struct op_set_attr attr;
    int64_t mtime_ns, ctime_ns;
    bool clears_set_id; /* A user other than root has written since the mode was set. */
    bool mapped;        /* The kernel's pages show it, so all processes see it. */

    struct descriptor *subject; /* The descriptor whose close, fsync, append or check sealed it, or NULL. */
    struct waiter *sponsor;     /* That call, while it waits. */
    struct waiter **waiters;
    size_t waiter_count, waiter_room;
    uint32_t rewrites; /* The file's count when the version was sent. */
    bool missed_base;  /* A commit of only the changed blocks has failed, so all bytes are sent from now on. */

    struct written_timer timer;
    struct pending_version *prev, *next;           /* in the file */
    struct pending_version *all_prev, *all_next;   /* in the mount */
    struct pending_version *send_prev, *send_next; /* in the output */
};

static inline bool pending_is_whole(const struct pending_version *version)
{
    return version->stage.truncated && !version->stage.low;
}

enum file_state {
    FILE_NAMED,
    FILE_UNBORN,   /* It is new. Other hosts see its name from its first commit on. */
    FILE_DELETING, /* It is unborn, its creator has given up, and its removal is under way. */
    FILE_REMOVED,  /* It has no name. Its commits change only its content on this mount. */
    FILE_LOST,     /* It was unborn, and ended with the session of another host. Its commits fail. */
    FILE_TEXT,     /* It is one descriptor's copy of a control file. Only close and fsync commit it. */
};

/* A file as the mount's tree has it. */
struct committed {
    enum file_state state;
    struct data *data;
    int64_t mtime_ns;
    uint32_t rewrites; /* node_stat.rewrites */
    bool counted;      /* False if the replicas are too old to count rewrites. */
    uint64_t mzxid;    /* node_stat.mzxid */
};

/* Zero-initialise it, and begin with written_changed. */
struct written_file {
    struct committed committed; /* The reference to the data is owned. */
    uint64_t generation;
    struct descriptor *descriptors;
    unsigned writers, behind; /* How many descriptors write, and how many are behind. */
    struct pending_version *versions;
};

/* A call that waits for commits. Zero-initialise it, set the first three fields, pass it to any number of inputs, and
 * then to written_wait. */
struct waiter {
    bool final;          /* If the commits cannot be made now, their writes are dropped: the caller will not retry. */
    bool closes;         /* The call is the last close of its descriptor. */
    struct bytes append; /* The data of written_append, which the caller keeps until the answer. */
    int code;            /* The result: ERR_OK, or the first error. */
    unsigned awaited;
    struct waiter *prev, *next;
};

/* Zero-initialise it, and set the interval. */
struct written {
    uint32_t interval_ms;
    uint64_t session;
    uint64_t bytes; /* Written and not yet committed. */
    uint64_t counter;
    struct pending_version *versions, *to_send;
    struct waiter *to_answer;
    struct descriptor *behind, *unreported;
    /* When processes last took a lock, or made a name, which may be a lock. They share the slots by their ids, and the
     * latest wins. The times are values of `counter`. */
    struct {
        uint64_t at;
        int32_t namer;
        uint64_t named_at;
    } lockers[LIMIT_LOCKERS];
    struct written_timer *timers; /* The earliest comes first. */
};

/* Who makes a change, and when. */
struct actor {
    struct family family;
    struct author author;
    bool is_user;    /* The process is not root's. */
    uint64_t now_ms; /* A monotonic time, which is never 0. */
    int64_t wall_ns;
};

bool family_has(const struct family *family, int32_t pid);
void written_check(const struct written *written);
/* Returns the mode as a user's write leaves it: without set-user-ID, and without set-group-ID if the group may
 * execute. */
uint32_t written_without_set_id(uint32_t mode);

/* --- files and descriptors: file.c --- */

/* Tells what the tree has now. It takes a reference to the data, except for a file that had lost its name before. */
void written_changed(struct written *written, struct written_file *file, struct committed now);
/* Gives a file without a name another size. Returns ERR_OK or ERR_TOO_BIG. */
int written_resize_removed(struct written *written, struct written_file *file, uint64_t size);
/* Tells that the removal which written_release has asked for has ended or failed. */
void written_removal_ended(struct written_file *file);
void written_free_file(struct written *written, struct written_file *file); /* It must have no descriptors. */

/* Adds a descriptor. The caller has zeroed it, and has set opener, reads, writes, unconfirmed and the bookmark, which
 * is zeroed too. `creates` says that this open has created the file. Of the actor it needs only the family, unless the
 * open writes or creates. */
void written_open(struct written *written, struct written_file *file, struct descriptor *descriptor,
                  const struct actor *actor, bool creates);
/* Adds a descriptor whose bookmark a killed worker has left. */
void written_restore(struct written *written, struct written_file *file, struct descriptor *descriptor,
                     const struct actor *actor);
/* Ends a descriptor's writing, and drops what it alone has written and not sealed. Returns true if the file is unborn
 * and nobody is left to commit it. The file is then FILE_DELETING, and the caller removes it. */
bool written_release(struct written *written, struct descriptor *descriptor, const struct actor *actor);
void written_close(struct written *written, struct descriptor *descriptor);
/* Moves an unconfirmed descriptor, and the versions that it alone has written, to the file that its path names now. */
void written_move(struct written *written, struct descriptor *descriptor, struct written_file *to);
void written_confirmed(struct written *written, struct descriptor *descriptor);

/* --- writing: write.c. The caller has checked limits, quotas and the descriptor's error. --- */

/* Returns the size of the file on which the descriptor's next write would act. */
uint64_t written_size(struct descriptor *descriptor, const struct family *family);
/* These return ERR_OK, or ERR_TOO_BIG and change nothing. */
int written_write(struct written *written, struct descriptor *descriptor, const struct actor *actor, uint64_t offset,
                  struct bytes bytes);
int written_resize(struct written *written, struct descriptor *descriptor, const struct actor *actor, uint64_t size);
/* Handles O_TRUNC. Unlike a resize to zero, it does not start the commit interval. */
void written_empty(struct written *written, struct descriptor *descriptor, const struct actor *actor);
/* Commits waiter->append together with the version that a write would join. */
void written_append(struct written *written, struct descriptor *descriptor, const struct actor *actor,
                    struct waiter *waiter);
/* Tells that a write was refused. The rest of a whole version or a new file must not be committed without it. */
void written_refused(struct written *written, struct descriptor *descriptor, int code);

/* Returns the version that would take a change of attributes by this family, or NULL. */
struct pending_version *written_own_version(const struct written_file *file, const struct family *family);
/* Buffers a change of attributes in that version. */
void written_set_attr(struct pending_version *version, const struct actor *actor, const struct op_set_attr *set);
/* Tells that a change of mode or owner is sent ahead of the file's versions, which must not undo it. */
void written_attr_sent(struct written_file *file, const struct actor *actor, const struct op_set_attr *set);

/* Tells that the descriptor's process was killed. Returns true if nothing is left to commit for its close. */
bool written_killed(struct written *written, struct descriptor *descriptor);
/* Tells that the descriptor is a log, whose writes outlive their writer. It undoes written_killed. */
void written_is_log(struct written *written, struct descriptor *descriptor, uint64_t now_ms);
/* Returns the descriptor's error, which counts as reported from then on. */
int written_report(struct written *written, struct descriptor *descriptor);
/* Clears the error of a restored descriptor, because the previous worker's commit turns out to have succeeded. */
void written_recovered(struct written *written, struct descriptor *descriptor);

/* --- committing: commit.c and answer.c. A waiter may be NULL if nobody waits. --- */

/* Returns the state of the version that the descriptor writes to, or PENDING_SENT if all its versions are sealed. */
enum pending_state written_state(const struct descriptor *descriptor);
/* Commits what was written through the descriptor, and has its path checked. With a family, as for fsync, it also
 * commits the versions that this family sees. */
void written_sync(struct written *written, struct descriptor *descriptor, const struct family *family,
                  struct waiter *waiter);
/* Has the path of an unconfirmed descriptor checked, and commits nothing. */
void written_confirm(struct written *written, struct descriptor *descriptor, struct waiter *waiter);
/* Commits all versions of a file. An unborn file is published even if it has none. The waiter also gets the error of
 * any loss that the actor's family has had in the file. */
void written_settle(struct written *written, struct written_file *file, const struct actor *actor,
                    struct waiter *waiter);

/* An unlock, or a call that makes a name appear, move or go. */
struct announcement {
    struct written_file *named[2]; /* The files that get a name, or NULL. They are published with all their writes. */
    struct written_file *doomed;   /* The file that loses its last name, or NULL. Its writes stay buffered. */
    bool releases;                 /* The call may release a lock, so an ftruncate(2) to zero is committed too. */
    bool unheard;                  /* Nobody gets the result, so earlier losses stay unreported. */
    bool killed;                   /* The caller is being killed, so its half-written versions stay behind. */
};
/* Commits the versions that must precede an announcement. The waiter also gets the error of a loss that the actor's
 * family has not heard of, and that of any loss in a file that it names. */
void written_announce(struct written *written, const struct announcement *announcement, const struct actor *actor,
                      struct waiter *waiter);

/* Returns true if the waiter has to wait for written_next_answer. Otherwise its code is final. */
bool written_wait(const struct waiter *waiter);

/* For a reader that opened the file at `began_ms`: commits other families' earlier writes once their first second is
 * over. Returns when to ask again: 0 if the reader need not wait, UINT64_MAX if a commit is under way. */
uint64_t written_hurry(struct written *written, struct written_file *file, const struct family *family,
                       uint64_t began_ms, uint64_t now_ms);

/* Tells the mount's session, or 0 while it has none. The writes of an earlier session are lost. */
void written_session(struct written *written, uint64_t session);
/* Serves the timers that are due. Without `reachable` replicas, they are set again. */
void written_tick(struct written *written, uint64_t now_ms, bool reachable);
uint64_t written_due_ms(const struct written *written); /* Returns UINT64_MAX if no timer is set. */

/* One transaction to submit. */
struct written_commit {
    struct pending_version *version; /* For written_answered. */
    enum file_state file_state;
    /* A descriptor of the version, or NULL if it has none. An unconfirmed descriptor is preferred. */
    struct descriptor *descriptor;
    bool alone;             /* The version has no other descriptor. */
    struct waiter *sponsor; /* The close, fsync or append that waits for it, or NULL. */
    uint64_t session;       /* It must not be submitted under another session. */
    struct author author;
    struct stage stage; /* A copy, which the caller clears. */
    uint64_t base_zxid; /* Unless it is 0, the stage leaves out what the content with this mzxid has. */
    struct op_set_attr attr;
    int64_t mtime_ns, ctime_ns;
    bool clears_set_id;
    bool reopens; /* For the caller to set: the commit also reports an earlier writer's close. */
};
bool written_next_commit(struct written *written, struct written_commit *commit);
/* Tells the result of a commit, after written_changed has told its effect. ERR_NO_NODE means that the file has no
 * name, and commits the version on this mount only. */
void written_answered(struct written *written, struct pending_version *version, int code, uint64_t now_ms);
struct waiter *written_next_answer(struct written *written); /* Returns NULL if there is none. */

/* --- reading: read.c and scan.c --- */

/* Returns whether the file has a version that the family does not own. With a NULL file it looks at the whole mount.
 * If there is none, the machine needs no ancestors of the caller. For reads and for changes in place, only `whole`
 * versions matter, and those that write over the file from its start. */
bool written_has_foreign(const struct written *written, const struct written_file *file, const struct family *family,
                         bool whole);

/* Returns whether a descriptor of the file has a scan. A change must then name its caller's ancestors. */
bool written_is_scanned(const struct written_file *file);

/* Sets *data to the content that answers a read (a reference for the caller). Returns ERR_OK, or ERR_SESSION_EXPIRED if
 * the descriptor's generation was lost with a worker. */
int written_read(struct written *written, struct descriptor *descriptor, const struct family *family, uint64_t offset,
                 size_t len, struct data **data);
/* Works like written_read for the kernel's pages, which all descriptors share. They never get an old generation: a
 * descriptor that is behind gets ERR_SESSION_EXPIRED. */
int written_fill(struct written *written, struct descriptor *descriptor, const struct family *family,
                 struct data **data);

/* Applies to *stat what the family sees beyond the tree. Returns whether there is anything. */
bool written_stat(struct written_file *file, const struct family *family, struct node_stat *stat);
/* Returns whether the descriptor reads another generation than the one that written_stat shows to the family. */
bool written_is_older(struct descriptor *descriptor, const struct family *family);
/* Corrects the result of written_stat for an fstat(2) of such a descriptor, whose offset is `position`. */
void written_fstat(struct descriptor *descriptor, uint64_t position, struct node_stat *stat);
/* Returns the size of the file for a seek to its end. */
uint64_t written_end(struct descriptor *descriptor, const struct family *family);
/* Returns the size that the kernel should keep for the inode, if a caller would be told `size`. */
uint64_t written_kernel_size(struct written_file *file, uint64_t size);

/* Moves a descriptor on to what the family sees. */
void written_move_on(struct written *written, struct descriptor *descriptor, const struct family *family);
/* Tells that the family's process has taken a lock. Its descriptors move on if the lock is `certain`. A new name may
 * be a lock too: after that, and for the ancestors, only a read that does not continue the last one moves on. */
void written_locked(struct written *written, const struct family *family, bool certain);
/* Tells that the family's process has changed the file without a descriptor, by truncate(2). */
void written_truncated(struct written *written, struct written_file *file, const struct family *family);

#endif
