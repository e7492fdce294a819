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

/* A pending listing. */
struct job {
    struct job *prev, *next;
    enum hold_kind kind; /* 0: only answers `number`, after the jobs before it */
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

/* A holder that an entry's change of one node concerns. */
struct told {
    struct holder *holder;
    bool before, after; /* it sees the node's old place, its new place; neither: it is the owner */
    bool all;           /* it held the whole subtree at the old place */
};

/* The holders that one node concerns: `count` elements of holds.told, starting at `from`. */
struct span {
    size_t from, count;
    bool ordered;
};

struct holds {
    bool opened;               /* the last entry changed who may read a directory */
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
    struct view_bytes record; /* encoded for one holder, and reused for the next */
    const struct touched *record_of;
    enum view_content record_content;
};

/* --- holds_table.c --- */

struct held *held_find(const struct holds *holds, uint64_t id);   /* NULL: nobody holds it */
struct hold *hold_find(const struct holder *holder, uint64_t id); /* NULL: it has none */
void hold_add(struct holds *holds, struct holder *holder, uint64_t id, enum hold_kind kind);
void hold_remove(struct holds *holds, struct hold *hold);

/* Returns the buffer for the holder's current step. The first call begins the step. */
struct view_bytes *holder_step(struct holds *holds, struct holder *holder);
void holds_end_steps(struct holds *holds, const struct state *state, uint64_t session, uint64_t number);
/* holder_covers returns whether the holder is told of everything below a directory; holder_told_below, whether it is
 * told of all names in it. */
bool holder_covers(const struct holds *holds, const struct state *state, const struct holder *holder,
                   const struct node *directory);
bool holder_told_below(const struct holds *holds, const struct state *state, const struct holder *holder,
                       const struct node *directory);
/* Ensures at least a node hold on the directory and all its ancestors, and writes the records that the mount lacks. So
 * the ancestors of a held node are never let go. */
void holder_make_known(struct holds *holds, struct holder *holder, const struct state *state,
                       const struct node *directory);

/* Returns whether the holder acts as a user, who may read directories and files only as their modes allow. */
bool holder_is_user(const struct holder *holder, const struct state *state);
/* Returns whether the holder may know at most the node's name. */
bool holder_may_not_read(const struct holder *holder, const struct state *state, const struct node *node);

/* --- holds_list.c --- */

/* Queues a copy of the job; with `first`, at the front of the queue. */
void holder_add_job(struct holder *holder, const struct job *job, bool first);
void holder_drop_jobs(struct holder *holder);
/* Notes that a node has left its place. A listing that was to continue after that node starts over. */
void holder_note_departure(struct holder *holder, uint64_t id);
/* Writes a node with all its data and, for a znode, its locks. */
void holder_write_whole(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node);
/* Writes the records of a directory and its ancestors while a listing is under way, since the mount may not have them
 * yet. */
void holder_write_way(struct holds *holds, struct holder *holder, const struct state *state,
                      const struct node *directory);
/* Writes the znode that a further name (a hard link) refers to, and the path to it. */
void holder_write_target(struct holds *holds, struct holder *holder, const struct state *state,
                         const struct node *name);
/* Adds a hold on a file that the mount sees through another of its names, because that name may be removed. */
void holder_keep_named(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node);
/* Writes the subtree sums of a node, if it is a directory, and of its ancestors, as far as the holder may read them. */
void holder_write_sums(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node);

#endif
