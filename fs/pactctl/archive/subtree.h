/* subtree.h - loads a complete copy of a znode and all that is below it, for export, apply and revert. */
#ifndef PACT_SUBTREE_H
#define PACT_SUBTREE_H

#include "fs/pactctl/tar/tar.h"
#include "fs/pactctl/tool/pactctl.h"

struct subtree {
    const char *path;
    const char *when, *backup; /* a moment as the user has written it, or a file; with neither, the present tree */
    bool may_be_missing;
    /* The result. The caller frees the state, even after a failure. */
    struct state *state;
    const struct node *top; /* NULL if the znode is missing */
};

/* Returns EXIT_DONE, or prints a message and returns another exit code. */
int subtree_load(struct tool *tool, struct subtree *subtree);
/* Copies the znodes, and places them at the path, which the archive borrows. Returns an exit code. */
int subtree_as_tar(const struct subtree *subtree, struct tar *tar);

#endif
