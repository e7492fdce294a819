/* watch_mirror.h - the names of the tree, as they were at the change that `pactctl watch` reports. The client's tree
 * may be further on, so paths come from this mirror. A view also gets and loses names without a change. The mirror must
 * then be made anew before the next change. */
#ifndef PACT_WATCH_MIRROR_H
#define PACT_WATCH_MIRROR_H

#include "fs/pactctl/tool/pactctl.h"

struct watch_mirror {
    struct tool *tool; /* The other fields begin as zeros. */
    struct entry_name *names;
    bool is_outdated; /* The view has directories that the mirror lacks. */
};

/* Replaces all names with those of the state. */
void mirror_tree(struct watch_mirror *mirror, const struct state *state);
/* Adds or moves a znode, and copies the name. */
void mirror_put(struct watch_mirror *mirror, uint64_t id, uint64_t parent, const char *name);
void mirror_forget(struct watch_mirror *mirror, uint64_t id);
void mirror_clear(struct watch_mirror *mirror);

/* Returns the path of a name in the directory `parent`. The caller frees the path. */
char *mirror_path(struct watch_mirror *mirror, uint64_t parent, const char *name);
/* Returns the full form of a name, which the caller frees. The mirror still has that of a znode which is gone. */
char *mirror_full_name(struct watch_mirror *mirror, uint64_t id, const char *name);
/* Returns whether the directory is `top`, or lies below `top`. */
bool mirror_is_within(struct watch_mirror *mirror, uint64_t directory, uint64_t top);

#endif
