/* past_table.h - the table of past directories: which moment a lookup means, and which trees stay cached. Only the
 * files of this folder include it. */
#ifndef PACT_PAST_TABLE_H
#define PACT_PAST_TABLE_H

#include <pthread.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/base/handover.h"
#include "fs/mount/past/past.h"

struct past_waiter {
    struct past_waiter *next;
    struct pasts *pasts;
    bool interrupted;
    struct past_call call;
};

/* `left` is this past's entry in the handover, at the same index. */
struct past {
    struct handover_past *left;
    struct past_tree *tree; /* NULL unless the past is cached. */
    struct bytes way;       /* As in struct past_look. It is owned, and only the thread uses it. */
    struct past_waiter *waiting;
};

struct pasts {
    struct handover *handover;
    struct client_options options;
    struct mutex mutex; /* Protects all fields below. No other lock is taken under it. */
    pthread_cond_t moved;
    pthread_t thread;
    bool runs; /* The thread has been started and not joined yet. */
    bool ended, stopping;
    struct past list[LIMIT_PASTS];
    size_t turn;           /* The index of the past that was served last. */
    struct client *client; /* Only the thread uses it. */
    bool fetched;          /* The answer has arrived in the next five fields. */
    int code;
    uint64_t zxid;
    struct past_tree *tree;
    struct bytes way;       /* Owned. */
    struct query_item item; /* The answer for pasts_ask. */
    uint64_t drops;         /* counts calls of pasts_drop */
    uint64_t reasons, reason_ms;
};

/* These convert between the number of a past and its inode numbers. The top is the past directory itself. */
uint64_t past_number(fuse_ino_t ino);
fuse_ino_t past_top(uint64_t number);

/* The caller of the functions below holds the mutex. */

struct past *pasts_find_number(struct pasts *pasts, uint64_t number);
bool past_has_user(const struct handover_past *left, pid_t process);
/* Finds the newest past that this lookup means. Directory 0 matches any directory. */
struct past *pasts_find_moment(struct pasts *pasts, uint64_t directory, const char *name, pid_t process);
void past_drop_tree(struct past *past);
/* Directories that are looked up one after the other by the same name are shown at the same moment. */
int pasts_add(struct pasts *pasts, uint64_t directory, const char *name, pid_t process, struct past **made);
/* Drops the trees that were not used for PAST_KEPT_MS. Returns whether any tree is still kept. */
bool pasts_drop_unused(struct pasts *pasts);
/* Drops what was used least recently, until all that is kept fits beside `newest`. */
void pasts_make_room(struct pasts *pasts, const struct past *newest);

#endif
