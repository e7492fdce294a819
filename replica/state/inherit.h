/* inherit.h - what a file takes over from a znode of ZooKeeper's clients whose place it takes. Editors replace a file
 * to change it, and the clients must go on as after a change of data. See op_rename in request.h. */
#ifndef PACT_STATE_INHERIT_H
#define PACT_STATE_INHERIT_H

#include "replica/state/internal.h"

struct inheritance {
    struct bytes acl; /* borrowed until the entry ends; empty: there is nothing to inherit */
    bool any_kind;
    uint64_t ephemeral_owner, ttl_ms;
};

/* Returns the znode of an operation's backup_id, or NULL if a name in `directory` cannot inherit from it. */
const struct node *inherit_find_backup(const struct apply *apply, const struct node *directory, uint64_t backup_id);
/* Returns what a znode passes on. NULL passes on nothing. */
struct inheritance inheritance_of(const struct apply *apply, const struct node *name);
/* Gives an inheritance to the file of this name, if the file can have it. The journal has noted the name. */
void inherit(struct apply *apply, struct node *name, const struct inheritance *inheritance);
/* Does the same for a file that `user` has renamed, if the user could change its mode. */
void inherit_by_rename(struct apply *apply, struct node *name, const struct inheritance *inheritance,
                       const struct host_user *user);

#endif
