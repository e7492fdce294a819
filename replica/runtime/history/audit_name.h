/* audit_name.h - the names that an entry has changed, with their paths at the time of each change. The functions are
 * pure. */
#ifndef PACT_AUDIT_NAME_H
#define PACT_AUDIT_NAME_H

#include "proto/codec.h"
#include "replica/state/principal.h"

/*
 * Describes the tree at a point within an entry. `state` is the state after the entry. A multi may move or delete a
 * directory after changing something inside, so such later changes are undone to find the earlier path.
 */
struct audit_tree {
    const struct state *state;
    const struct changes *changes;
    struct audit_move {
        uint64_t id;  /* of the directory */
        size_t index; /* the index of the change that renamed or deleted it */
    } * moves;        /* sorted */
    size_t count, capacity;
};

void audit_tree_set(struct audit_tree *tree, const struct state *state, const struct changes *changes);
void audit_tree_free(struct audit_tree *tree);

/* A name, and the directories that decide who may learn of it. Initialize it with zeros; it can be set repeatedly. */
struct audit_name {
    struct buffer path; /* "/" for the root */
    uint32_t depth;     /* the number of components of `path` */
    /* The znode itself if it is a directory, and then its ancestors up to the root. A deleted one has mode 0. */
    struct directory_place *way;
    size_t way_count, way_capacity;
    struct bytes *components; /* the last one first */
    size_t component_capacity;
};

struct audit_place {
    uint64_t directory; /* the znode's id if it is a directory, else 0 */
    uint64_t parent;    /* 0 for the root */
    struct bytes name;
};

/* Sets the name to a place as it was just after the change with this index. */
void audit_name_set(struct audit_name *name, const struct audit_tree *tree, size_t index, struct audit_place place);
/* Sets the name to that of a node in the state. */
void audit_name_of_node(struct audit_name *name, const struct state *state, const struct node *node);
void audit_name_free(struct audit_name *name);
/* Returns how many leading components the name has in common with a path that has no leading '/'. */
uint32_t audit_name_common(const struct audit_name *name, struct bytes path);

/*
 * Returns whether the principal's grants in `state` let it list way[0]. The principal knows the first `known`
 * components of the path. It must be able to find the other components by listing, from a granted directory on.
 */
bool audit_way_is_listable(const struct state *state, uint64_t principal, const struct directory_place *way,
                           size_t count, uint32_t known);

#endif
