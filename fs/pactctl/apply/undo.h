/* undo.h - narrows a revert to what certain transactions have changed. The functions that return an exit code print a
 * message first, unless the code is EXIT_DONE. */
#ifndef PACT_APPLY_UNDO_H
#define PACT_APPLY_UNDO_H

#include "fs/pactctl/apply/plan.h"

enum { UNDO_CLUSTER_DIGITS = 16 }; /* The start of the cluster's id names the cluster. */

struct undo {
    char cluster[UNDO_CLUSTER_DIGITS + 1]; /* "" means the cluster that the tool reaches. */
    uint64_t *zxids;                       /* They ascend. The caller frees them. */
    size_t count;
};

/* Reads [CLUSTER:]ZXID[,ZXID…] into a struct undo. */
bool undo_parse(const char *text, void *undo);
/* Takes the plan from the present state to that before the first transaction. Keeps only the items that invert the
 * transactions, and fails if somebody has changed such a znode since, or if its directory is missing. It closes the
 * tool's connection. */
int undo_narrow(struct tool *tool, const struct undo *undo, const struct plan_sides *present, struct plan *plan);

#endif
