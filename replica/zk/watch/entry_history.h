/*
 * entry_history.h - reconstructs the tree as it was between the changes of one entry. The functions are pure.
 *
 * An entry may make many changes, and is applied as a whole. But the events for each change must use the paths as they
 * were at that change. They are found by taking the current tree and undoing the later changes. A *moment* is the
 * number of changes that had been made. Uncommitted files are left out, because clients do not see them.
 */
#ifndef PACT_ZK_ENTRY_HISTORY_H
#define PACT_ZK_ENTRY_HISTORY_H

#include "replica/state/state.h"

struct past_move;

struct past {
    const struct state *state;
    const struct changes *changes;
    size_t count;
    struct past_move *by_place, *by_id; /* the same moves in two sort orders */
};

/* `state` and `changes` are borrowed until past_free. */
void past_init(struct past *past, const struct state *state, const struct changes *changes);
void past_free(struct past *past);

/*
 * Appends a directory's path, as clients write it, to `path`, which has room for LIMIT_PATH_BYTES. The root's path is
 * empty. Returns false if the path does not fit.
 */
bool past_path(const struct past *past, size_t moment, uint64_t id, char *path, size_t *len);
/* Returns the id of the child that had this name at that moment, or 0 if there was none. */
uint64_t past_child(const struct past *past, size_t moment, uint64_t parent, struct bytes name);
/* Lists the children of a directory: call past_next_child until it returns false. Names are borrowed. */
struct past_children {
    size_t moment;
    uint64_t parent;
    size_t move;              /* the next index in `by_place` */
    const char *last;         /* the name of the last move that was used */
    const struct node *child; /* the next child in the current tree */
};
struct past_children past_children(const struct past *past, size_t moment, uint64_t parent);
bool past_next_child(const struct past *past, struct past_children *children, uint64_t *id, struct bytes *name);
/* Returns the change of this entry that deleted a znode which no longer exists, or NULL if there is none. */
const struct change *past_deletion(const struct past *past, uint64_t id);

#endif
