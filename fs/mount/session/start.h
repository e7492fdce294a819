/* start.h - a mount's life: the client, the FUSE session and its threads, the ghosts. */
#ifndef PACT_START_H
#define PACT_START_H

#include "replica/net/link.h"

struct mount;

enum { MOUNT_FLAGS = 16, MOUNT_KEPT = 16 };
#define MOUNT_NOSYMFOLLOW "nosymfollow"

struct mount_options {
    const char *name;       /* what `mount` and `df` show as the device */
    const char *mountpoint; /* an absolute path */
    const char *servers;    /* as client_open takes them */
    struct link_keys keys;
    const char *key_file;                       /* as client_options has it */
    const char *root;                           /* the directory to mount: "/", "/sub" … */
    const char *keep[MOUNT_KEPT + 1];           /* directories of the namespace that are here whole; NULL: the end */
    const char *flags[MOUNT_FLAGS + 1];         /* for the kernel: "noexec", "context=LABEL" …; NULL: the end */
    uint32_t session_timeout_ms, op_timeout_ms; /* 0: the defaults */
    uint32_t commit_ms;                         /* of files that stay open; 0: the default */
    bool writes_through;                        /* commit=0; commit_ms then serves mapped files and retries */
    bool background;                            /* whoever started us must not wait for our descriptors */
    bool read_only;                             /* enforced here: on an ro file system the kernel would refuse ghosts */
    bool literal;                               /* tokens in names are not looked for */
    bool linearizable;
    bool embedded;   /* the replica is in this process: it is there, however long it takes to begin */
    uint64_t memory; /* bytes of what others made that the mount keeps, as far as it is not in use; 0: the default */
    int lost;        /* the signal for those who are fenced; 0: none */
    bool patient;    /* if no replica answers within op_timeout, it mounts and waits as long as it takes */
    void (*waits)(void *arg); /* called when that wait begins */
    void (*ended)(void *arg); /* the mount was unmounted from outside; in another thread */
    void *arg;
    struct handover *handover; /* state left by a dead process's mount_start, and by this one for the next */
    int device;                /* the descriptor of /dev/fuse, kept by another process; -1: attach gives it */
    int (*attach)(void); /* called when the tree is there: mounts (mount_attach, in that process); -1: it cannot */
};

/* Returns whether the daemon of the mount at this path has died. `stat` would not tell: the kernel may still answer
 * it. */
bool mount_is_dead(const char *mountpoint);
/* Mounts without serving; the kernel's calls wait for a worker. A dead mount at that path is replaced. Returns NULL on
 * failure, after libfuse has printed why. */
struct fuse_session *mount_attach(const struct mount_options *options);
int mount_attached_device(struct fuse_session *attached);
/* Closes the descriptor and unmounts, if nobody else has. With `keep` the mount stays, dead, so that the directory
 * below stays hidden. */
void mount_detach(struct fuse_session *attached, const struct mount_options *options, bool keep);

/* Starts the mount and returns once it answers: ERR_OK, or an error with a message in `text`. The caller must have
 * blocked the signals it waits for, so that no thread started here takes them. Everything in options must outlive the
 * mount. When it takes over from another process it waits for replicas without limit, and if it fails the existing
 * mount stays. */
int mount_start(const struct mount_options *options, struct mount **mount, char *text, size_t text_len);

/* Stops the ghosts, the mount and the session, and frees them. Staged data of files that are still open is lost, as
 * with any forced unmount. */
void mount_stop(struct mount *mount);

#endif
