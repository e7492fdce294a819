/* place.h - a place is a directory that this process owns, and that lets one job run. */
#ifndef PACT_RECIPES_PLACE_H
#define PACT_RECIPES_PLACE_H

#include "fs/job/guard.h"
#include "fs/job/mount_lease.h"
#include "fs/recipes/base/files.h"

enum { PLACE_DIGITS = 10 }; /* The length of a sequence number. */

struct pathname random_uuid(void);
/* Returns HOST-PID-UUID. Containers may have the first two parts in common. */
struct pathname unique_name(void);
/* Returns the path that creates a znode which ends with this process. */
struct pathname owned_path(const char *directory, const char *name);
/* Creates a place whose name has `before`, a sequence number and `after`. One of the two texts must be unique.
 * Returns 0 or an errno. */
int place_create_numbered(const char *directory, const char *before, const char *after, struct pathname *place);
/* Removes a place of this process, and waits through outages. Returns 0 or an errno. */
int place_remove(const char *place);
/* Prints the message, and returns EXIT_FAILED. */
int fail_as_lost(const char *directory);

enum job_signals {
    SIGNALS_REACH_JOB,  /* The recipe ends as its job does. */
    SIGNALS_END_RECIPE, /* The job first gets SIGTERM and STOP_GRACE_MS. This is for a recipe that goes on. */
};

struct job {
    struct guard guard; /* The caller sets the command. */
    enum job_signals signals;
    enum keeping keeping;       /* The preferred way to keep the place. */
    bool outlasts_doubt;        /* A session in doubt ends the job, but the place is kept if the session survives. */
    const char *fencing_number; /* The variable PACTFS_LOCK_ZXID, or NULL. */
    const char *token;          /* The variable TOKEN, or NULL. */
    int status;                 /* The exit code of the job, or EXIT_FAILED if the place was lost. */
};

/* Runs the job under a guard. Returns whether the place is still this process's own, and prints the cause of a loss.
 * job_end must follow. */
bool job_run(struct job *job, const char *place);
/* Returns the job's status. A signal for the recipe that has ended the job ends this process too. */
int job_end(struct job *job);
/* Runs the job, removes the place, and calls job_end. It prefers KEPT_BY_MOUNT. */
int job_run_and_leave(struct job *job, const char *place);

#endif
