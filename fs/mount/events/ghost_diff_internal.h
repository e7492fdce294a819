/* ghost_diff_internal.h - the records of a difference. ghost_diff.c keeps the records, and ghost_order.c chooses the
 * next one. */
#ifndef PACT_GHOST_DIFF_INTERNAL_H
#define PACT_GHOST_DIFF_INTERNAL_H

#include <string.h>
#include <uthash.h>

#include "fs/mount/events/ghost_diff.h"

struct slot {
    uint64_t parent;
    char name[]; /* NUL-terminated */
};

enum need { NEED_PARENT, NEED_SLOT, NEED_CHILD };

/* What has happened to a znode apart from its names. */
struct content {
    bool data, attr;
    bool closed;   /* A writer has closed the file since it was created or written. */
    bool reopened; /* The file was written again after that close. */
};

struct record {
    uint64_t id, znode; /* The id of the name, and that of its znode. */
    enum node_kind kind;
    struct slot *at, *to; /* owned; the same pointer if the znode stays */
    bool touch;
    bool linked, returns; /* as in struct ghost_change */
    bool renamed;         /* The znode is new, and has come to `to` by a rename. */
    bool yields;          /* others need not wait for it to leave: that would close a circle */
    uint64_t was;         /* the directory in which its place was taken meanwhile; 0: none */

    /* `item` stands for the change of place, and then for `content`. `source_item` is its twin in the directory that a
     * move leaves. `later_item` stands for what has followed other changes in the directory, and moves on with each
     * further change. `item` keeps its place meanwhile, so that a busy file gets events too. */
    struct agenda_item *item, *source_item, *later_item;
    struct content content, later_content;

    bool on_stack;
    enum need need;       /* why it is on the stack, above `below` */
    struct record *below; /* NULL: the bottom */

    struct record *prev_leaving, *next_leaving; /* those that leave the same directory */
    UT_hash_handle by_id, by_slot, by_target;
};

struct left {
    uint64_t directory;
    struct record *records; /* those that leave it */
    UT_hash_handle hh;
};

struct ghost_diff {
    ghost_parent_of parent_of;
    void *arg;
    struct record *ids, *slots, *targets, *stack;
    struct agenda *agenda;
    struct agenda_item *turn; /* While there is a stack, this is the item whose turn has begun the stack. */
    struct agenda_age now;    /* of the change that is being noted */
    uint64_t newest_zxid;
    bool has_lost_directory; /* The kernel may keep such a directory in a place that no record has. */
    struct left *left;
    struct slot *spent[2]; /* names given out by ghost_diff_next */
};

static inline unsigned slot_size(const struct slot *slot)
{
    return (unsigned)(sizeof *slot + strlen(slot->name));
}

static inline struct record *record_find(struct ghost_diff *diff, uint64_t id)
{
    struct record *record;
    HASH_FIND(by_id, diff->ids, &id, sizeof id, record);
    return record;
}

static inline bool arriving(const struct record *record)
{
    return record->to && record->to != record->at;
}

static inline struct left *left_of(struct ghost_diff *diff, uint64_t directory)
{
    struct left *left;
    HASH_FIND(hh, diff->left, &directory, sizeof directory, left);
    return left;
}

static inline void clear_stack(struct ghost_diff *diff)
{
    for (; diff->stack; diff->stack = diff->stack->below)
        diff->stack->on_stack = false;
}

/* Returns another record that leaves the slot that this one goes to, or NULL. */
struct record *ghost_order_holder(struct ghost_diff *diff, const struct record *record);
/* Returns whether one rename can announce the arrival of `record`, and the deletion of its slot's holder. The kernel
 * ignores a rename between two names of one file. */
bool ghost_order_replaces(const struct record *record, const struct record *old);
/* Returns the record that must be announced now, or NULL if no directory with a record has room. The difference still
 * owns the record. */
struct record *ghost_order_next(struct ghost_diff *diff, agenda_room room, void *arg);

#endif
