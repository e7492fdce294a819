/* held.h - the contents that a client has from an earlier view, while it loads a new one. The client names these files
 * to the replica, which sends each unchanged file as VIEW_HELD. */
#ifndef PACT_VIEW_HELD_H
#define PACT_VIEW_HELD_H

#include "replica/state/view.h"

struct held_content {
    uint64_t id;
    struct data *data; /* The reference is owned. */
};

/* Begins as {0}. It has at most LIMIT_HELD_FILES contents. */
struct held_contents {
    uint64_t zxid; /* The files had these contents at this zxid. */
    struct held_content *list;
    size_t count, capacity;
};

/* Returns the sorted contents of a tree. If there are too many, large files are preferred. */
struct held_contents held_collect(const struct state *tree);
void held_clear(struct held_contents *held);

/* Takes the reference over. held_sort must follow before the next held_find. */
void held_add(struct held_contents *held, uint64_t id, struct data *data);
void held_sort(struct held_contents *held);
/* Returns a borrowed content, or NULL. */
struct data *held_find(const struct held_contents *held, uint64_t id);

#endif
