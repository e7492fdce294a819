/* changes.h - builds and filters the list of changes of an entry. */
#ifndef PACT_APPLY_CHANGES_H
#define PACT_APPLY_CHANGES_H

#include "replica/state/state.h"

void changes_clear(struct changes *changes); /* frees the names, keeps the room */
void changes_free(struct changes *changes);
/* Returns whether the change is about a name or a znode, and not about a session or a lock. */
bool change_is_of_tree(const struct change *change);
/* Removes the changes for which `keep` returns false. It may edit the others. */
void changes_filter(struct changes *changes, bool (*keep)(const void *arg, struct change *change), const void *arg);
bool changes_have(const struct changes *changes, enum change_kind kind);
/* Appends a change of a znode, under the name that it is given by; NULL: the caller fills in everything. Returns NULL
 * if `changes` is. */
struct change *changes_add(struct changes *changes, enum change_kind kind, const struct node *node);
/* The same for what has no name, such as a session. */
struct change *changes_add_nameless(struct changes *changes, enum change_kind kind, uint64_t id);
/* Appends a copy of a change with its names, but without `access`. */
struct change *changes_add_copy(struct changes *changes, const struct change *change);
char *changes_name(struct bytes name); /* a copy, for a change */

#endif
