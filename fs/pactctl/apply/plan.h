/* plan.h - the difference between a subtree and the znodes that the subtree should have, for `apply` and `revert`.
 *
 * The wanted znodes are a struct tar. A plain znode (tar_znode.is_plain) comes from a local directory, and decides only
 * the kind, the content and the mode. Any other znode also decides the owner, the hard links and the attributes.
 *
 * The functions that return an exit code print a message first, unless the code is EXIT_DONE. */
#ifndef PACT_APPLY_PLAN_H
#define PACT_APPLY_PLAN_H

#include "fs/pactctl/apply/directory.h"
#include "fs/pactctl/tar/tar.h"
#include "fs/pactctl/tool/pactctl.h"

enum plan_action { PLAN_DELETE, PLAN_CHANGE, PLAN_CREATE, PLAN_LINK };

enum plan_part {
    PART_CONTENT = 1,
    PART_MODE = 2,
    PART_OWNER = 4,
    PART_XATTRS = 8,
    PART_ACL = 16,
    PART_POLICY = 32,
    PART_QUOTA = 64
};

struct plan_versions {
    uint32_t data, attributes, children; /* version, aversion and cversion */
};

struct plan_item {
    enum plan_action action;
    char *path;                     /* from the root; owned */
    const struct node *present;     /* for DELETE and CHANGE; for LINK, the file if it exists already */
    const struct tar_znode *wanted; /* the name that has the content; NULL for DELETE */
    unsigned parts;                 /* for CHANGE: the enum plan_part bits that differ */
    bool is_private;                /* Not every user may read its old or its new content. */
    struct plan_versions versions;  /* the least that the znode must get, or zeros: see versions.h */
};

/* The items borrow from the two trees. Deletions come first, with each directory after its content. */
struct plan {
    struct plan_item *items;
    size_t count, capacity;
    /* The condition that all that the plan has read is still so. Its `since_zxid` is 0 if there is none. */
    struct op_check condition;
    uint8_t *read; /* The memory of condition.unchanged. */
    size_t read_room;
    uint64_t id; /* A hash of the items, and of the versions of the znodes that were read. */
};

struct plan_sides {
    const char *path; /* the subtree, as "/" or "/a/b" */
    const struct state *state;
    const struct node *top;   /* NULL if the path does not exist */
    const struct tar *wanted; /* after tar_place; empty if the path should not exist */
    bool deletes;             /* Names that are not wanted are deleted. */
    bool is_quiet;            /* Nothing causes a warning. */
    /* These two are for a local directory, and NULL otherwise. */
    const struct exclusions *exclusions;
    const struct node_stat *above; /* The directory in which a missing path is created. */
};

/* --- plan.c --- */

/* Returns an exit code. Call plan_free even after a failure. */
int plan_make(const struct plan_sides *sides, struct plan *plan);
/* Returns whether a process may have mapped the file as a program or a library, which a rewrite would crash. */
bool plan_is_program(const struct node *node);
void plan_free(struct plan *plan);

/* --- plan_print.c --- */

enum plan_diffs { DIFFS_NONE, DIFFS_PUBLIC, DIFFS_ALL };
/* Prints a line for each item, or appends an object to `list` if that is not NULL. Returns an exit code. */
int plan_print(const struct plan *plan, enum plan_diffs diffs, json_t *list);

/* --- plan_send.c --- */

enum { STEP_BYTES = LIMIT_FILE_BYTES + 512 * KIB };
enum { PLAN_OUTDATED = -1 }; /* It stands in place of an exit code, and comes without a message. */

struct plan_sending {
    bool only_checks; /* The plan is checked against the limits, but not sent. */
    bool in_steps, force;
    /* The result, also after a failure: */
    size_t transactions;
    uint64_t last_zxid;
    char *zxids; /* Those of all transactions, with commas, or NULL. The caller frees the text. */
};

/* Carries out the plan with the tool's session. A transaction fails if one of its znodes has changed since the plan was
 * made. Returns an exit code, or PLAN_OUTDATED if the plan's condition has failed and nothing was changed. */
int plan_send(struct tool *tool, const struct plan *plan, struct plan_sending *sending);
/* Returns the end of a message about a failure. */
const char *plan_outcome(const struct plan_sending *sending);

#endif
