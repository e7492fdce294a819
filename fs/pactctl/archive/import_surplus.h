/* import_surplus.h - finds the surplus of an import from ZooKeeper: the znodes of the destination that the source
 * lacks. An earlier import or a rehearsal leaves such znodes. */
#ifndef PACT_IMPORT_SURPLUS_H
#define PACT_IMPORT_SURPLUS_H

#include "fs/pactctl/tool/pactctl.h"
#include "fs/pactctl/zookeeper/zk_tree.h"

struct surplus_znode {
    char *path; /* This is the path in the destination's tree, where long names are shortened. */
    uint64_t id;
    bool is_top; /* The parent is no surplus. */
};

struct surplus {
    const struct zk_tree *source;
    const char *below;    /* The destination: "" or "/a/b". */
    bool knows_lifetimes; /* ZooKeeper's files show containers and TTLs, but a running server does not. */

    /* The remaining fields begin as zeros. */
    struct surplus_znode *list; /* Each znode comes after its parent. */
    size_t count, capacity;
};

/* Queries the destination, and fills the list. Returns EXIT_DONE, or prints a message and returns another exit code. */
int surplus_find(struct tool *tool, struct surplus *surplus);
/* Prints a warning for each subtree of the surplus, or only for the first ones. */
void surplus_report(const struct surplus *surplus, bool lists_all);
/* Prints a warning for each grant and each lock that would end with the surplus. */
void surplus_warn_of_losses(struct tool *tool, const struct surplus *surplus);
void surplus_free(struct surplus *surplus);

#endif
