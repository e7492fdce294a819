/* pager.h - a state that has most of its znodes in a scratch file, and still applies entries as a whole state does.
 *
 * Invariants
 *  1. A node is either in memory or has one record in the spill that is not taken.
 *  2. The directories above a node in memory are in memory. Their counts and sums include what is in the spill.
 *  3. An entry finds nodes by tree_entry and tree_child, which ask the pager for what they miss. Nodes that an entry
 *     can reach through a list stay in memory: ephemeral and unborn ones, those that may become due, and hard links.
 *
 * No result of an entry depends on the bytes of a file, only on their number. So the pager may replace content by
 * zeros, and the digest of such a state means nothing. */
#ifndef PACT_PAGER_H
#define PACT_PAGER_H

#include "replica/state/internal.h"
#include "replica/state/spill.h"

struct pager_options {
    const struct scratch *scratch;
    uint64_t max_memory; /* bytes of the nodes in memory; with more the pager fails with ERR_TOO_BIG */
    void *arg;
    /* Returns whether a znode that has content keeps it when it is paged out, or when it stays after a sweep. */
    bool (*keeps_content)(void *arg, const struct node *node);
    /* Returns whether a node stays in memory although it need not. */
    bool (*stays)(void *arg, const struct node *node);
};

struct pager *pager_new(const struct pager_options *options);
void pager_free(struct pager *pager); /* not its state; NULL is allowed */
/* Returns ERR_OK or the first error. After an error nodes are missing, and the state can only be freed. */
int pager_error(const struct pager *pager);
uint64_t
pager_memory(const struct pager *pager); /* an estimate in bytes, as of the last sweep and what came in since */
/* Returns an estimate of the bytes that a node takes in memory, without its content. */
uint64_t pager_node_memory(const struct node *node);

/* Makes a loader give its nodes to the pager. loader_finish then attaches the pager to the state. */
void loader_use_pager(struct snapshot_loader *loader, struct pager *pager);
/* Takes over a node that was read from a snapshot. */
void pager_take(struct pager *pager, struct node *node, uint64_t parent);
/* Attaches the pager to a state. A state without a root gets the nodes of pager_take, which must be `nodes` in all.
 * Returns false after an error. */
bool pager_attach(struct pager *pager, struct state *state, uint64_t nodes);

/* These two page in a node that is not in memory. They return NULL if there is none. */
struct node *pager_find(struct pager *pager, uint64_t id);
struct node *pager_find_child(struct pager *pager, const struct node *parent, struct bytes name);
void pager_find_children(struct pager *pager, const struct node *directory);

/* Pages out all that need not stay. It is called between entries. */
void pager_sweep(struct pager *pager);

#endif
