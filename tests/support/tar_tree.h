/* tar_tree.h - runs the code of `pactctl import` and `pactctl export` without a replica. */
#ifndef PACT_TAR_TREE_H
#define PACT_TAR_TREE_H

#include <stdio.h>

#include "replica/state/state.h"

/* Imports an archive below /top, and returns the tree, which the caller frees. Returns NULL, with the reason in `text`,
 * if the archive or one of its requests is refused. */
struct state *tar_tree_import(FILE *archive, char *text, size_t text_len);
/* An archive of /top; the caller closes it. */
FILE *tar_tree_export(const struct state *state);

/* A file without a name, in memory. */
FILE *tar_tree_file(void);

#endif
