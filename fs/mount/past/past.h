/* past.h - directories as they were: what .pact/at shows.
 *
 *   looked up ──► WANTED ──one after the other──► FETCHING ──► KEPT ──PAST_KEPT_MS unused──► LEFT ──asked for──► WANTED
 *
 * A "past" is one directory at one moment. A dedicated thread fetches a whole directory at a time over its own link to
 * a replica. Calls wait meanwhile without occupying a thread, and can be interrupted. The thread and the link end when
 * nothing is wanted or kept. A LEFT past keeps its zxid, so it comes back the same. The zxid is in the handover, so the
 * next worker can fetch it too. */
#ifndef PACT_PAST_H
#define PACT_PAST_H

#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/mount.h"
#include "fs/mount/past/past_tree.h"

struct pasts;

/* An inode number of a past has the second bit from the top set. Below it come the past's number, a kind of control
 * file, and the name's number (past_tree.h). */
bool past_is(fuse_ino_t ino);
uint32_t past_at(fuse_ino_t ino);
fuse_ino_t past_sibling(fuse_ino_t ino, uint32_t at); /* Returns the inode of another name in the same past. */
/* The inode number of a directory's .pact, or of a file in it, is the directory's number with the kind added. */
enum control past_control(fuse_ino_t ino);
fuse_ino_t past_control_ino(fuse_ino_t directory, enum control kind);

/* The data that the permission check of a call may read. All of it is borrowed. */
struct past_look {
    struct pasts *pasts;
    uint64_t directory;           /* The id of the directory in the current tree. */
    uint64_t zxid;                /* The moment of `tree`. */
    struct bytes way;             /* The ITEM_WAY records of the directories that were above it. */
    const struct past_tree *tree; /* NULL if the directory did not exist at that moment. */
};

/* A call of the kernel that is answered from a past. */
struct past_call {
    fuse_req_t req;
    fuse_ino_t ino;
    /* Replies, in the caller's thread or later in another. */
    void (*answer)(const struct past_call *call, const struct past_tree *tree);
    /* Returns ERR_OK if the caller may have the answer. It runs in the thread of the pasts. May be NULL. */
    int (*check)(const struct past_call *call, const struct past_look *look);
    int needs;                       /* The permission that the call needs on its inode: R_OK, X_OK or 0. */
    char name[LIMIT_NAME_BYTES + 1]; /* This field and those below are arguments for `answer`. */
    size_t size;
    off_t offset;
    int mask;
    bool is_plus;   /* The call is READDIRPLUS. */
    bool is_lookup; /* The call looks up a moment. pasts_look_up sets this. */
};

/* `reach` gives the servers, keys, key_file and op_timeout_ms of the mount's own client. */
struct pasts *pasts_new(struct handover *handover, const struct client_options *reach);
void pasts_stop(struct pasts *pasts); /* waiting and later calls are answered with an error */
void pasts_free(struct pasts *pasts);

/* Answers the call from the past that its inode belongs to, or with ESTALE if that past has been forgotten. */
void pasts_answer(struct pasts *pasts, const struct past_call *call);
/* Answers the call from `directory` as it was at the moment that call->name gives. The call's inode becomes the top of
 * that past state. The reply is ENOENT if the directory did not exist then, or if the moment cannot be shown. The log
 * says which. */
void pasts_look_up(struct pasts *pasts, uint64_t directory, const struct past_call *call);
/* Runs a query on the current tree and waits for it. Only past_call.check may call it. *told gets the answer's first
 * record, whose strings must not be read. Returns ERR_OK or the code of the answer. */
int pasts_ask(struct pasts *pasts, const struct query *query, struct query_item *item);
/* Visits the moments of a directory that are kept. */
void pasts_each(struct pasts *pasts, uint64_t directory, void (*visit)(void *arg, const char *name, fuse_ino_t ino),
                void *arg);
/* Drops all kept trees, because this mount's rights may have changed. */
void pasts_drop(struct pasts *pasts);

struct pasts_info {
    uint64_t kept, bytes, waiting; /* The cached directories, their memory, and the waiting calls. */
};
void pasts_info(struct pasts *pasts, struct pasts_info *info);

#endif
