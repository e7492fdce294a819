/* name_set.h - names in the order in which a shell lists them. A set begins as {0}, and owns copies of its names. */
#ifndef PACT_RECIPES_NAME_SET_H
#define PACT_RECIPES_NAME_SET_H

#include <stdbool.h>
#include <stddef.h>

struct name_set {
    char **slots;
    size_t first, count, room; /* The names begin at slot `first`, so removing the first name moves nothing. */
};

/* Compares two names in that order, like strcmp. */
int name_collate(const char *a, const char *b);

const char *name_set_at(const struct name_set *set, size_t index);
bool name_set_has(const struct name_set *set, const char *name);
/* These two return whether the set has changed. */
bool name_set_add(struct name_set *set, const char *name);
bool name_set_remove(struct name_set *set, const char *name);
void name_set_clear(struct name_set *set);

/* Replaces the set with the directory's names that `wants` accepts, or with all names for NULL. Returns 0, or an errno
 * with an empty set. */
int name_set_list(struct name_set *set, const char *directory, bool (*wants)(const char *name));
/* Returns whether a shell's `*` matches the name. */
bool is_visible_name(const char *name);

#endif
