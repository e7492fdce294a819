/* searches.h - the searches that must hold, and the planted bugs that a search must find. */
#ifndef PACT_SEARCH_SEARCHES_H
#define PACT_SEARCH_SEARCHES_H

#include "replica/zab/plant.h"
#include "tests/search/world.h"

struct search {
    const char *name;
    struct bounds bounds;
    unsigned reaches; /* a set of 1 << enum shell_count; a search that never gets there would show nothing */
};

struct planted {
    const char *name;
    enum zab_bug bug;
    const char *property; /* Only a violation of this property counts as finding the bug. */
    struct bounds bounds;
};

/* Each table ends with a row whose name is NULL. */
extern const struct search searches[];
extern const struct planted planted_bugs[];

#endif
