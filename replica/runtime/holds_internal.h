/* holds_internal.h - what holds.c, holds_table.c and holds_list.c share. */
#ifndef PACT_HOLDS_INTERNAL_H
#define PACT_HOLDS_INTERNAL_H

#include <uthash.h>
#include <utlist.h>

#include "replica/runtime/holds.h"
#include "replica/runtime/plant_holds.h"

/* One holder's hold of one node. */
struct hold {
    uint64_t id;
    enum hold_kind kind;
    struct holder *holder;
    struct hold *prev, *next; /* of the same node */
    UT_hash_handle hh;        /* in its holder's table */
};

/* A node that somebody holds. */
struct held {
    uint64_t id;
    struct hold *list;
    UT_hash_handle hh;
};

/* What is to be listed. */
struct job {
    struct job *prev, *next;
    enum hold_kind kind; /* 0: all before it is listed, `number` is answered */
    uint64_t id, number;
    uint64_t after; /* the child listed last; 0: none yet */
    bool begun;
    bool ahead; /* nobody has asked for it */
};

struct holder {
    uint64_t session;
    bool limited; /* to what its principal may read: */
    uint64_t principal;
    bool knows_withheld;
    void (*wake)(void *arg);
    void *arg;
    struct hold *holds; /* by id */
    size_t count;
    struct job *jobs; /* a utlist */
    size_t job_count;
    uint64_t way;           /* the directory to which the way was written last */
    size_t ahead;           /* bytes that may still be listed unasked */
    struct view_bytes owed; /* records that are not sent yet, from `sent` on */
    size_t sent;
    uint64_t told_zxid; /* the last position that it was told */
    bool stepping;      /* its step is not ended; it began at … */
    size_t step_from;
    uint64_t serial; /* as holds.serial, when it was found last … */
    size_t told;     /* … and where */
    UT_hash_handle hh;
};

/* Whom an entry's change of one node concerns. */
struct told {
    struct holder *holder;
    bool before, after; /* it is told of the node where that was, and where that is; neither: it is the owner */
    bool all;           /* it was told of everything below where that was */
};

/* Those of one node: `count` in holds.told. */
struct span {
    size_t from, count;
    bool ordered;
};

struct holds {
    bool opened;               /* by the last entry a directory changed whom it lets read */
    struct held *nodes;        /* by id */
    struct holder *by_session; /* those that have one */
    size_t holders, count;     /* of holds, of all holders together … */
    size_t all;                /* … and of those, how many are HOLD_ALL */
    size_t owed;               /* bytes, of all */
    struct touches touches;    /* of the entry in hand, and what is made of them: */
    struct span *spans;
    size_t *order; /* directories before what is in them */
    size_t span_capacity, ordered;
    struct told *told;
    size_t told_count, told_capacity;
    uint64_t serial; /* counts spans */
    struct holder **stepping;
    size_t stepping_count, stepping_capacity;
    struct view_bytes record; /* made for one holder, which the next one needs as well */
    const struct touched *record_of;
    enum view_content record_content;
};

/* --- holds_table.c --- */

struct held *held_find(const struct holds *holds, uint64_t id);   /* NULL: nobody holds it */
struct hold *hold_find(const struct holder *holder, uint64_t id); /* NULL: it has none */
void hold_add(struct holds *holds, struct holder *holder, uint64_t id, enum hold_kind kind);
void hold_remove(struct holds *holds, struct hold *hold);

/* Where to write what belongs to its present step, which begins with the first call. */
struct view_bytes *holder_step(struct holds *holds, struct holder *holder);
void holds_end_steps(struct holds *holds, const struct state *state, uint64_t session, uint64_t number);
/* Whether it is told of everything below a directory; and of all names in it. */
bool holder_covers(const struct holds *holds, const struct state *state, const struct holder *holder,
                   const struct node *directory);
bool holder_told_below(const struct holds *holds, const struct state *state, const struct holder *holder,
                       const struct node *directory);
/* This directory and all above it are held, at least themselves; the mount gets their records, if it has them not. So
 * what is above something held is never let go. */
void holder_make_known(struct holds *holds, struct holder *holder, const struct state *state,
                       const struct node *directory);

/* Whether it may know the name at most. */
/* It acts as a user: what is in a directory, and in a file, it may read as their modes say. */
bool holder_is_user(const struct holder *holder, const struct state *state);
bool holder_may_not_read(const struct holder *holder, const struct state *state, const struct node *node);

/* --- holds_list.c --- */

/* `first`: before all that waits. */
void holder_add_job(struct holder *holder, const struct job *job, bool first);
void holder_drop_jobs(struct holder *holder);
/* A node has left its place. If a listing was to go on behind it, that begins anew. */
void holder_note_departure(struct holder *holder, uint64_t id);
/* A node with all its data and, of a znode, its locks. */
void holder_write_whole(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node);
/* The records of a directory and of all above it, as long as a listing is under way: they may not have come yet. */
void holder_write_way(struct holds *holds, struct holder *holder, const struct state *state,
                      const struct node *directory);
/* The znode that a further name means, with the way to it. */
void holder_write_target(struct holds *holds, struct holder *holder, const struct state *state,
                         const struct node *name);
/* A file that the mount has for the sake of another of its names is held itself: that name may go. */
void holder_keep_named(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node);
/* How much is below the directories above a node, as far as the mount has them. */
void holder_write_sums(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node);

#endif
