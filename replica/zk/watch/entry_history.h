/*
 * entry_history.h - reconstructs the tree as it was between the changes of one entry. The functions are pure.
 *
 * An entry may make many changes, and is applied as a whole. But the events for each change must use the paths as they
 * were at that change. They are found by taking the current tree and undoing the later changes. A *moment* is the
 * number of changes that had been made. Uncommitted files are left out, because clients do not see them.
 */
#ifndef PACT_ZK_ENTRY_HISTORY_H
#define PACT_ZK_ENTRY_HISTORY_H

#include "replica/zk/convert/convert.h"

struct history_move;

struct entry_history {
    const struct state *state;
    const struct changes *changes;
    size_t count;
    struct history_move *by_place, *by_id; /* the same moves in two sort orders */
};

/* `state` and `changes` are borrowed until history_free. */
void entry_history_init(struct entry_history *history, const struct state *state, const struct changes *changes);
void entry_history_free(struct entry_history *history);

/* Works like convert_node_name for a name that the znode `id` had during the entry. */
struct bytes entry_history_name(const struct entry_history *history, uint64_t id, struct bytes name,
                                char room[SHOWN_NAME_BYTES]);
/*
 * Writes a directory's path, as clients see it, to `path`, which has room for LIMIT_CLIENT_PATH_BYTES. The root's path
 * is empty. Returns false if the path does not fit.
 */
bool entry_history_path(const struct entry_history *history, size_t moment, uint64_t id, char *path, size_t *len);
/* Returns the id of the child that had this name at that moment, or 0 if there was none. */
uint64_t entry_history_child(const struct entry_history *history, size_t moment, uint64_t parent, struct bytes name);
/* Lists the children of a directory: call history_next_child until it returns false. Names are borrowed. */
struct history_children {
    size_t moment;
    uint64_t parent;
    size_t move;              /* the next index in `by_place` */
    const char *last;         /* the name of the last move that was used */
    const struct node *child; /* the next child in the current tree */
};
struct history_children entry_history_children(const struct entry_history *history, size_t moment, uint64_t parent);
bool entry_history_next_child(const struct entry_history *history, struct history_children *children, uint64_t *id,
                              struct bytes *name);
/* Lists the hard links of a znode in the same way. Each call looks at one name, and sets *parent to 0 if the znode did
 * not have that name at that moment. */
struct history_links {
    size_t moment;
    uint64_t id;
    size_t move;             /* the next index in `by_id` */
    const struct node *link; /* the next name in the current tree */
};
struct history_links entry_history_links(const struct entry_history *history, size_t moment, uint64_t id);
bool entry_history_next_link(const struct entry_history *history, struct history_links *links, uint64_t *parent,
                             struct bytes *name);
/* Returns the change of this entry that deleted a znode which no longer exists, or NULL if there is none. */
const struct change *entry_history_deletion(const struct entry_history *history, uint64_t id);

#endif
