/* import_check.h - lists what is wrong with the znodes of a ZooKeeper before they are imported. An error is a znode
 * that pactfs cannot store. A warning is something that will not work as it did in ZooKeeper. */
#ifndef PACT_IMPORT_CHECK_H
#define PACT_IMPORT_CHECK_H

#include "fs/pactctl/tool/pactctl.h"
#include "fs/pactctl/zookeeper/zk_tree.h"

struct import_check {
    struct tool *tool;
    const char *below; /* The destination: "" or "/a/b". */
    bool lists_all;    /* Without this, only the first warnings are printed. */

    /* The remaining fields begin as zeros. */
    uint64_t znodes, left_out; /* How many znodes are imported, and how many ephemerals are skipped. */
    uint64_t errors, warnings;
    bool has_asked;    /* A replica is asked only if an ACL depends on its configuration. */
    uint32_t features; /* enum zookeeper_feature; 0 if no replica has said */
};

/* Prints a line to stderr for each error and warning, and updates the counts. A later pass warns only of the znodes
 * that are new or have changed. Returns EXIT_FAILED if there is an error, else EXIT_DONE. */
int import_check_tree(struct import_check *check, const struct zk_tree *tree);

#endif
