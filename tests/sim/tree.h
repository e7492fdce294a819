/* tree.h - the part of the workload that tests views. All mounts create, write, link, move and remove names in a small
 * tree below /t. Two principals get changing grants in that tree. Nearly every name, and the start of every file, is a
 * unique text called a mark. The bytes that a mount receives therefore show which znodes it was sent. A name stays in
 * the directory for which it was made. */
#ifndef PACT_SIM_TREE_H
#define PACT_SIM_TREE_H

#include "tests/sim/check.h"

#define TREE_TOP  "t"
/* These names are not marks. Directories take them in turn, and the mounts' `keep` paths consist of them. */
#define TREE_CONF "conf"
#define TREE_SITE "site"

/* The names of the principals' keys. */
enum tree_key {
    KEY_CREW = 2, /* The replicas trust its mounts to name their users. */
    KEY_USER = 3, /* It acts as one user, and the modes apply to it. */
    KEY_TEAM = 4, /* It is granted the root, in the runs with options.grants. */
};

enum { MARK_BYTES = 8, MARKS_MAX = 1000000 };   /* "~", six digits and "~" */
uint32_t mark_read(const void *at, size_t len); /* the number of the mark that the bytes begin with; 0: none */

struct mount;
struct tree_work *tree_work_new(void);
void tree_work_free(struct tree_work *work);
/* Makes one request. It mostly concerns a name in the directory `focus`, if that is not 0. */
void tree_turn(struct mount *mount, uint64_t focus);
/* Submits a grant for the key's principal. If that principal is new, the request includes the key. */
void tree_grant(struct mount *mount, struct op op, enum tree_key key, struct op_grant grant);

uint64_t tree_principal(const struct state *state, uint64_t key); /* PRINCIPAL_MOUNT: no principal has the key */
bool tree_has(const struct state *state, uint64_t id);            /* The name with this id is /t, or below it. */
uint64_t tree_any_id(struct cluster *cluster, bool directory); /* a random znode of that tree; ROOT_ID: there is none */
/* Sets cluster.had_large_directory after an entry of the reference. */
void tree_note_sizes(struct cluster *cluster, const struct changes *changes);

#endif
