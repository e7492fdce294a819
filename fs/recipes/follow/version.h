/* version.h - names a state of a tree in the same way on all hosts. */
#ifndef PACT_RECIPES_VERSION_H
#define PACT_RECIPES_VERSION_H

#include "fs/recipes/follow/scan.h"

/* ZXID-HASH: the latest change of a tree, and a hash of its znodes. A symlink can swap two trees with one zxid. */
struct version {
    char text[32];
};

/* The scan must have the extent SCAN_TREE. */
struct version version_of(const struct scan *scan);
bool version_equals(struct version a, struct version b);

#endif
