/* past_changes.h - reads the changes of a subtree from a replica's history, for commands that act on them. */
#ifndef PACT_PAST_CHANGES_H
#define PACT_PAST_CHANGES_H

#include "fs/pactctl/tool/pactctl.h"
#include "proto/audit.h"

struct past_changes {
    const char *path;                                            /* It need not exist. */
    uint32_t depth;                                              /* as in struct query */
    uint64_t after, last;                                        /* zxids; a `last` in the future means now */
    void (*visit)(void *arg, const struct audit_change *change); /* The change is borrowed. */
    void *arg;
};

/* Visits the changes, the oldest first. The tool is connected. Prints nothing, and returns false if changes may be
 * missing. */
bool past_changes_read(struct tool *tool, const struct past_changes *wanted);

#endif
