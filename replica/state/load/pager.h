/*
 * pager.h - keeps most znodes of a state in a scratch file. The state still applies entries as a complete state does.
 *
 * Invariants
 *  1. A node is either in memory, or has exactly one record in the spill file (spill.h) that is not marked `taken`.
 *  2. The directories above a node in memory are in memory. Their counts and sums include the spilled nodes.
 *  3. An entry finds nodes by tree_entry and tree_child, which ask the pager for nodes that are not in memory. Nodes
 *     that an entry can reach through a list stay in memory: ephemeral znodes, uncommitted files, znodes that can
 *     expire, and hard links.
 *
 * The result of an entry depends on the size of a file, but never on its content. The pager may therefore replace
 * content by zeros, and the digest of such a state is meaningless.
 */
#ifndef PACT_PAGER_H
#define PACT_PAGER_H

#include "replica/state/base/spill.h"
#include "replica/state/internal.h"
#include "replica/state/load/loader.h"

struct pager_options {
    const struct scratch *scratch;
    uint64_t max_memory; /* bytes of the nodes in memory; with more the pager fails with ERR_TOO_BIG */
    void *arg;
    /* Returns whether a znode keeps its content when it is paged out, or when it stays in memory after a sweep. */
    bool (*keeps_content)(void *arg, const struct node *node);
    /* Returns whether a node stays in memory although it need not. */
    bool (*stays)(void *arg, const struct node *node);
};

struct pager *pager_new(const struct pager_options *options);
void pager_free(struct pager *pager); /* Accepts NULL. The state is not freed. */
/* Returns ERR_OK or the first error. After an error nodes are missing, and the state can only be freed. */
int pager_error(const struct pager *pager);
uint64_t pager_memory(const struct pager *pager); /* estimated bytes: the last sweep plus later page-ins */
/* Returns an estimate of the bytes that a node takes in memory, without its content. */
uint64_t pager_node_memory(const struct node *node);

/* Makes a loader give its nodes to the pager. loader_finish then attaches the pager to the state. */
void loader_use_pager(struct snapshot_loader *loader, struct pager *pager);
/* Takes over a node that was read from a snapshot. */
void pager_take(struct pager *pager, struct node *node, uint64_t parent);
/*
 * Attaches the pager to a state. A state without a root gets the nodes that were given to pager_take, and their number
 * must equal `nodes`. Returns false after an error.
 */
bool pager_attach(struct pager *pager, struct state *state, uint64_t nodes);

/* These two page in a node that is not in memory. They return NULL if there is none. */
struct node *pager_find(struct pager *pager, uint64_t id);
struct node *pager_find_child(struct pager *pager, const struct node *parent, struct bytes name);
void pager_find_children(struct pager *pager, const struct node *directory);

/* Pages out every node that need not stay in memory. Call it only between entries. */
void pager_sweep(struct pager *pager);

#endif
