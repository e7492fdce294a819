/* import_trial.h - tries an import on a private copy of its destination (import_copy.h) before the replicas get any
 * request. An import can need many transactions, so a refusal in the middle would leave neither the old nor the new
 * content. The trial finds what permissions, quotas, the limit for the whole tree or any other rule would refuse. It
 * cannot foresee what other clients change afterwards. */
#ifndef PACT_IMPORT_TRIAL_H
#define PACT_IMPORT_TRIAL_H

#include "fs/pactctl/archive/import_copy.h"

struct trial;

struct trial_plan {
    const char *path; /* The destination. */
    bool deletes;     /* The names that it replaces are deleted first, with all below them. */
    /* Gives all further requests to trial_take, and returns the first code that is not ERR_OK. It can be called twice.
     */
    int (*play)(void *arg, struct trial *trial);
    void *arg;

    /* trial_look sets the remaining fields. */
    bool has_top;         /* A znode exists at the path. */
    struct node_stat top; /* The stat of that znode, or zeros. */
    struct paths names;   /* Its children that the import replaces. The caller frees them. */
};

/* Queries the destination. `is_imported` gets the plan's `arg`, and returns whether the import contains a name. Returns
 * EXIT_DONE, or prints a message and returns another exit code. */
int trial_look(struct tool *tool, struct trial_plan *plan, bool (*is_imported)(const void *arg, const char *name));
/* Runs the trial, and returns an exit code as trial_look does. *copy then has the names that are replaced. Call
 * copy_free even after a failure. */
int trial_run(struct tool *tool, const struct trial_plan *plan, struct import_copy *copy);
/* Returns the code that the replicas would give. `place` is the path that a message names. */
int trial_take(struct trial *trial, const char *place, const struct request *request);
/* Gives the stat of a znode in the trial, which has ids of its own. Returns ERR_OK or the error of the lookup. */
int trial_stat(const struct trial *trial, struct where at, struct node_stat *stat);

#endif
