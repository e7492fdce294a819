/* temporary_files.h - names the files that a revert brings back although they may have been temporary.
 *
 * sed -i, rsync and ln -sfn make a temporary file, and rename it over the old one. The state just before that rename
 * has the temporary file. The history cannot tell that from an mv over an existing file, so the plan stays as it is. */
#ifndef PACT_APPLY_TEMPORARY_FILES_H
#define PACT_APPLY_TEMPORARY_FILES_H

#include "fs/pactctl/apply/plan.h"

struct reverted_tree {
    const char *path;         /* "/" or "/a/b" */
    const struct tar *wanted; /* the subtree as it was at `zxid` */
    uint64_t zxid;
    uint64_t named_zxid; /* the last change that the user has named, or `zxid` */
};

/* Prints a note for each file of the plan that replaced another file by a rename, up to shortly after `named_zxid`. The
 * tool is connected. Nothing is printed if the history cannot be read. */
void temporary_files_note(struct tool *tool, const struct reverted_tree *tree, const struct plan *plan);

#endif
