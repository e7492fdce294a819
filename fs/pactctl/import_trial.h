/* import_trial.h - tries an import on a private copy of its place (import_copy.h) before the replicas get any request.
 * An import can need many transactions, so a refusal in the middle would leave neither the old nor the new content.
 * The trial finds what rights, quotas, the limit for the whole tree or any other rule would refuse. It cannot know what
 * others change afterwards. */
#ifndef PACT_IMPORT_TRIAL_H
#define PACT_IMPORT_TRIAL_H

#include "fs/pactctl/import_copy.h"

struct trial;

struct trial_plan {
    const char *path; /* where the import goes */
    bool deletes;     /* The names that it replaces are deleted first, with all below them. */
    /* Gives all further requests to trial_take, and returns the first code that is not ERR_OK. It can be called twice.
     */
    int (*play)(void *arg, struct trial *trial);
    void *arg;

    /* Set by trial_look: */
    bool has_top;         /* Something is at the path, … */
    struct node_stat top; /* … namely this; else zeros. */
    struct paths names;   /* the names in it that the import replaces; the caller frees them */
};

/* Asks what is at the plan's path. `is_imported` gets the plan's `arg`, and says whether the import has a name too.
 * EXIT_DONE, or the exit code after a message. */
int trial_look(struct tool *tool, struct trial_plan *plan, bool (*is_imported)(const void *arg, const char *name));
/* EXIT_DONE, or the exit code after a message. *copy then has the names that are replaced; copy_free in any case. */
int trial_run(struct tool *tool, const struct trial_plan *plan, struct import_copy *copy);
/* Returns the code that the replicas would give. `place` is the path that a message names. */
int trial_take(struct trial *trial, const char *place, const struct request *request);
/* Gives the id that a znode has in the trial. ERR_OK or why there is none. */
int trial_find(const struct trial *trial, struct where at, uint64_t *id);

#endif
