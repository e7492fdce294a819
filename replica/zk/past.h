/* past.h - the tree as it was between the changes of an entry. Pure.
 *
 * An entry may have many changes, and is applied as a whole; what ZooKeeper's clients are told of each of them goes by
 * the tree of that moment. That is the tree of now without the changes that came later. A moment is the number of
 * changes that had been made. Files that are not written yet are not there, for clients. */
#ifndef PACT_ZK_PAST_H
#define PACT_ZK_PAST_H

#include "replica/state/state.h"

struct past_move;

struct past {
    const struct state *state;
    const struct changes *changes;
    size_t count;
    struct past_move *by_place, *by_id; /* the same moves twice */
};

/* Both live as long as it does. */
void past_init(struct past *past, const struct state *state, const struct changes *changes);
void past_free(struct past *past);

/* Appends the path of a directory, as clients write it, to `path`, which has room for LIMIT_PATH_BYTES; the root's is
 * empty. False: it is longer than that. */
bool past_path(const struct past *past, size_t moment, uint64_t id, char *path, size_t *len);
/* The znode of that name; 0: there was none. */
uint64_t past_child(const struct past *past, size_t moment, uint64_t parent, struct bytes name);
/* Lists the children of a directory: call past_next_child until it returns false. Names are borrowed. */
struct past_children {
    size_t moment;
    uint64_t parent;
    size_t move;              /* the next of `by_place` to look at */
    const char *last;         /* the name of the last move that counted */
    const struct node *child; /* the next of those that are there now */
};
struct past_children past_children(const struct past *past, size_t moment, uint64_t parent);
bool past_next_child(const struct past *past, struct past_children *children, uint64_t *id, struct bytes *name);
/* The change that took a znode away that is gone by now; NULL: there is none. */
const struct change *past_deletion(const struct past *past, uint64_t id);

#endif
