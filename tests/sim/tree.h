/* tree.h - the part of the workload that tries views: a small tree below /t in which all mounts make, write, link, move
 * and remove names, and in which two principals are granted changing directories.
 *
 * Nearly every name, and the beginning of every file's content, is a mark that is used nowhere else. So the bytes that
 * a mount receives show which of them it was sent. A name stays in the directory that it was made for. */
#ifndef PACT_SIM_TREE_H
#define PACT_SIM_TREE_H

#include "tests/sim/check.h"

#define TREE_TOP  "t"
/* These names are no marks. Directories take them in turn, and mounts keep paths that are made of them. */
#define TREE_CONF "conf"
#define TREE_SITE "site"

/* The names of the principals' keys. */
enum tree_key {
    KEY_CREW = 2, /* Its mounts speak for their users. */
    KEY_USER = 3, /* It acts as one user, and is held to the modes. */
    KEY_TEAM = 4, /* It is granted the root, in the runs with options.grants. */
};

enum { MARK_BYTES = 8, MARKS_MAX = 1000000 };   /* "~", six digits and "~" */
uint32_t mark_read(const void *at, size_t len); /* the number of the mark that the bytes begin with; 0: none */

struct mount;
struct tree_work *tree_work_new(void);
void tree_work_free(struct tree_work *work);
/* Makes one request. It mostly concerns a name in the directory `focus`, if that is not 0. */
void tree_turn(struct mount *mount, uint64_t focus);
/* Submits a grant, with the name of the key's principal, and with the key if that principal is a new one. */
void tree_grant(struct mount *mount, struct op op, enum tree_key key, struct op_grant grant);

uint64_t tree_principal(const struct state *state, uint64_t key); /* PRINCIPAL_MOUNT: the key is nobody's */
bool tree_has(const struct state *state, uint64_t id);            /* The name with this id is /t, or below it. */
uint64_t tree_any_id(struct cluster *cluster, bool directory);    /* of a znode there; ROOT_ID: there is none */

#endif
