/* subscriptions_internal.h - what the files holds*.c share. */
#ifndef PACT_SUBSCRIPTIONS_INTERNAL_H
#define PACT_SUBSCRIPTIONS_INTERNAL_H

#include <utlist.h>

#include "proto/base/hash_table.h"
#include "replica/state/access/acl_mask.h"
#include "replica/state/tree_limit.h"
#include "replica/view/plant_view.h"
#include "replica/view/subscriptions.h"

/* One holder's hold of one node. */
struct hold {
    uint64_t id;
    enum hold_kind kind; /* HOLD_NODE, HOLD_NAMES or HOLD_ALL */
    bool keeps;          /* a HOLD_ALL that was asked for as HOLD_KEEP */
    struct holder *holder;
    struct hold *prev, *next; /* the other holds on the same node */
    UT_hash_handle hh;        /* in its holder's table */
    /* In holds.indirect, if the holder's right to read the file depends on the file's further names. */
    struct hold *prev_indirect, *next_indirect;
    bool withheld; /* for such a file: its content was withheld when it was last sent */
};

/* A node that has at least one hold. */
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
    bool ahead; /* It is a prefetch, which the mount has not requested. */
    bool keeps; /* as in struct hold */
    bool asked; /* the mount has asked for this very directory */
};

struct sent_file; /* subscriptions_files.c */
struct interest;  /* This and the next are defined in subscriptions_missed.c. */
struct past_entry;

struct holder {
    struct holds *home;
    uint64_t session;
    bool limited; /* The holder sees only what `principal` may read. */
    uint64_t principal;
    bool knows_withheld, knows_content;
    uint32_t version;   /* the newest state version that the client knows */
    uint64_t told_room; /* state_tree_room, as the client has it */
    bool must_restart;
    void (*wake)(void *arg);
    void *arg;
    struct hold *holds; /* by id */
    size_t count;
    struct sent_file *files;    /* by id */
    size_t absent;              /* how many of those files the view has without content */
    struct interest *interests; /* by id; what a pending HOLD_MISSED is about */
    bool asked_missed;
    size_t missed_bytes; /* bytes of missed changes in `owed`, which do not count as lag */
    struct job *jobs;    /* a utlist */
    size_t job_count;
    uint64_t way;           /* the last directory for which holder_write_way wrote records */
    size_t ahead;           /* bytes that may still be prefetched */
    struct view_bytes owed; /* records that are not sent yet, from `sent` on */
    size_t sent;
    uint64_t owed_from; /* how many bytes were sent before those in `owed` */
    uint64_t told_zxid; /* the last position that was sent */
    bool stepping;      /* A step is open. It began at offset `step_from` of `owed`. */
    size_t step_from;
    uint64_t serial; /* the value of holds.serial when the holder was last added to a span */
    size_t told;     /* its index in holds.told then */
    UT_hash_handle hh;
};

/* A holder that an entry's change of one node concerns. */
struct told {
    struct holder *holder;
    bool before, after; /* It sees the node's old place, or its new place. With neither, its session owns the node. */
    bool all;           /* it held the whole subtree at the old place */
    bool needs_content; /* the mount is likely to open the file */
};

/* The holders that one node concerns: `count` elements of holds.told, starting at `from`. */
struct span {
    size_t from, count;
    bool ordered;
};

struct holds {
    uint64_t spread_room;      /* state_tree_room when all holders were last told of it */
    struct held *nodes;        /* by id */
    struct holder *by_session; /* the holders that have a session */
    size_t holders, count;     /* `count` is the number of holds of all holders. */
    size_t all;                /* how many holds are HOLD_ALL */
    size_t owed;               /* the bytes in the `owed` buffers of all holders */
    struct hold *indirect;     /* a utlist */
    size_t limited;            /* holders that may not read everything */
    struct touches touches;    /* of the current entry; the next fields are derived from them */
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
    struct changes shown;       /* the changes of one entry, as one holder may see them */
    uint64_t sized, sized_zxid; /* the directory that was measured last, and the zxid then */
    bool sized_large;           /* whether that directory was large */
    struct past_entry *past;    /* a utlist, oldest first: every change after past_from, up to past_to */
    uint64_t past_from, past_to;
    size_t past_changes;
};

/* Returns whether an entry has moved or removed a directory, or has changed who may use it. */
static inline bool changes_reach(const struct touched *touched)
{
    return touched->place.id && (!touched->is || touched->from != touched->to || touched->access);
}

/* --- subscriptions_table.c --- */

struct held *held_find(const struct holds *holds, uint64_t id);   /* NULL if the node has no hold */
struct hold *hold_find(const struct holder *holder, uint64_t id); /* NULL if there is none */
void hold_add(struct holds *holds, struct holder *holder, uint64_t id, enum hold_kind kind);
void hold_remove(struct holds *holds, struct hold *hold);

/* Returns the buffer for the holder's current step. The first call begins the step. */
struct view_bytes *holder_step(struct holds *holds, struct holder *holder);
/* Writes the record of a touched node. It is encoded once for all holders that need the same content. */
void holder_write_shared(struct holds *holds, struct holder *holder, const struct node *node, enum view_content content,
                         const struct touched *touched);
void holds_end_steps(struct holds *holds, const struct state *state, uint64_t session, uint64_t number);
/*
 * holder_covers returns whether the holder subscribes to everything below a directory. holder_keeps returns whether it
 * does so by HOLD_KEEP. holder_told_below returns whether it receives all names in the directory.
 */
bool holder_covers(const struct holds *holds, const struct state *state, const struct holder *holder,
                   const struct node *directory);
bool holder_keeps(const struct holds *holds, const struct state *state, const struct holder *holder,
                  const struct node *node);
bool holder_told_below(const struct holds *holds, const struct state *state, const struct holder *holder,
                       const struct node *directory);
/*
 * Ensures at least a HOLD_NODE on the directory and all its ancestors, and writes the records that the mount lacks. The
 * ancestors of a held node therefore always stay in the view.
 */
void holder_make_known(struct holds *holds, struct holder *holder, const struct state *state,
                       const struct node *directory);

/* --- subscriptions_visibility.c --- */

/* Returns whether the holder acts as a user, who may read directories and files only as their modes allow. */
bool holder_is_user(const struct holder *holder, const struct state *state);
/* Returns whether the holder may know at most the node's name. */
bool holder_may_not_read(const struct holder *holder, const struct state *state, const struct node *node);
/* Returns whether the holder gets a file without its content and its extended attributes. */
bool holder_withholds(const struct holder *holder, const struct state *state, const struct node *file);
/* Returns whether the node is a granted directory, or a directory above one. */
bool holder_is_on_way(const struct holder *holder, const struct state *state, const struct node *node);

/* Says where a holder's view may have a node. */
enum sight { SIGHT_NONE, SIGHT_PLACE, SIGHT_SHELF };
/* `by_id` says that the mount holds the node, or asks for it, so that it need not list the node's directory. */
enum sight holder_sight(const struct holder *holder, const struct state *state, const struct node *node, bool by_id);

/* The directories of the tree just before and just after one entry. */
struct moments {
    directory_finder *find;
    const void *before, *after; /* the arguments for `find` */
};
/* A directory_finder for the present tree; `state` is a const struct state. */
bool find_present_directory(const void *state, uint64_t id, struct directory_place *place);
/* Returns how many changes from `index` on belong together: two of an exchange or of a rename that replaces a name,
 * else one. */
size_t changes_together(const struct changes *changes, size_t index);
/* Appends the changes that belong together from `index` on to `shown`, as far as the holder may see them. */
void holder_show_change(const struct holder *holder, const struct state *state, const struct moments *moments,
                        const struct changes *changes, size_t index, struct changes *shown);
/*
 * Looks in holds->shown for directories that have become visible. If the holder subscribes to such a subtree, it writes
 * a creation for each name in it. It clears holds->shown.
 */
void holder_reveal(struct holds *holds, struct holder *holder, const struct state *state);
/*
 * Removes a node that is no longer visible from the view, with its subtree. `covered` says that the holder subscribed
 * to the whole subtree.
 */
void holder_hide(struct holds *holds, struct holder *holder, const struct state *state, const struct moments *moments,
                 const struct node *node, bool covered);
/*
 * Notes how a file was sent, if the holder can read it only through another hard link. A change of any directory, even
 * one that the holder does not hold, may then end that access. holds_check_indirect checks after such a change.
 */
void holder_note_indirect(struct holds *holds, struct holder *holder, const struct state *state,
                          const struct node *file, bool withheld);
void holds_check_indirect(struct holds *holds, const struct state *state);
/* Returns whether what happened to a directory makes holder_must_restart true. */
bool holder_is_upset_by(const struct holder *holder, const struct state *state, const struct moments *moments,
                        const struct touched *touched);

/* --- subscriptions_files.c --- */

/* Says what is known about a file that an entry has touched. */
struct file_news {
    const struct touched *touched;
    const struct told *told;
};
/* Writes the record of a file or symlink, with as much of its content as the view needs. `name` is the name by which
 * the view gets the file. `news` is NULL outside of an entry's own records. */
void holder_write_file(struct holds *holds, struct holder *holder, const struct state *state, const struct node *name,
                       const struct file_news *news);
/* Writes the file of a hard link and its locks, unless the view has all that it needs of the file. */
void holder_write_linked(struct holds *holds, struct holder *holder, const struct state *state,
                         const struct node *name);
/* Returns whether the view certainly has the data that a touched node had before the entry, going by the holds alone.
 */
bool holder_had_data(const struct holder *holder, const struct state *state, const struct told *told);
/* Returns whether the view is known to have this file, which has several names or is large. */
bool holder_has_file(const struct holder *holder, uint64_t id);
/* Notes that the mount asks for a file's content. The next record of the file has it. Returns false if the view is not
 * known to have the file. */
bool holder_want_content(struct holder *holder, uint64_t id);
/* Writes a file for which holder_want_content was called, unless its content has been written since. */
void holder_write_content(struct holds *holds, struct holder *holder, const struct state *state,
                          const struct node *file);
/* It requested the content and has not dropped it. */
bool holder_uses_content(const struct holder *holder, uint64_t id);
/* Notes that the view no longer has the file. Any other id is ignored. */
void holder_forget_file(struct holder *holder, uint64_t id);
void holder_forget_files(struct holder *holder);

/* --- subscriptions_missed.c --- */

void holds_forget_past(struct holds *holds);
/* Writes the changes after `zxid` that concern holder->interests, unless some of them are no longer known. */
void holder_write_missed(struct holds *holds, struct holder *holder, const struct state *state, uint64_t zxid);
void holder_drop_interests(struct holder *holder);

/* --- subscriptions_list.c --- */

/* Queues a copy of the job; with `first`, at the front of the queue. */
void holder_add_job(struct holder *holder, const struct job *job, bool first);
void holder_drop_jobs(struct holder *holder);
/* Notes that a node has left its place. A listing that was to continue after that node starts over. */
void holder_note_departure(struct holder *holder, uint64_t id);
/* Notes that the hold of a directory ends. A listing of it that is under way needs the hold, and starts over. */
void holder_note_unheld(struct holder *holder, uint64_t id);
/* Works like holder_make_known for the directory of a node, unless the view has the node in the shelf. */
void holder_hold_place(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node);
/* Holds a znode by itself and writes its record, if the holder may have it. */
void holder_hold_node(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node);
/* Writes a node that the view may lack and, for a znode, its locks. */
void holder_write_whole(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node);
/* Writes the records of a directory and its ancestors while a listing is under way, since the mount may not have them
 * yet. */
void holder_write_way(struct holds *holds, struct holder *holder, const struct state *state,
                      const struct node *directory);
/* Writes the znode that a hard link refers to, and the path to it. */
void holder_write_target(struct holds *holds, struct holder *holder, const struct state *state,
                         const struct node *name);
/* Adds a hold on a file that the mount sees through another of its names, because that name may be removed. */
void holder_keep_named(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node);
/* Returns whether the mount sees a file through another of its names. */
bool holder_sees_elsewhere(const struct holds *holds, const struct state *state, const struct holder *holder,
                           const struct node *node);
/* Writes the subtree sums of a node, if it is a directory, and of its ancestors, as far as the holder may read them. */
void holder_write_sums(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node);

/* --- subscriptions_end.c --- */

/* Replaces a HOLD_ALL by a hold of the names of each directory below it, if there is room for so many holds. */
void holder_unkeep(struct holds *holds, struct holder *holder, const struct state *state, uint64_t id);

/* --- subscriptions_room.c --- */

/* Adds the room below the tree's limit to the holder's step, if the value that the client has is too far off. */
void holder_write_room(struct holder *holder, const struct state *state);
/* Runs after each entry. While the tree is nearly full, it sends the room to writers that the entry did not concern. */
void holds_spread_room(struct holds *holds, const struct state *state);

#endif
