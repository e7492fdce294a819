/*
 * inherit.h - the attributes that a file inherits when it replaces a znode of a ZooKeeper client. Editors save a file
 * by replacing it, and to the clients that must look like a change of data. See op_rename in request.h.
 */
#ifndef PACT_STATE_INHERIT_H
#define PACT_STATE_INHERIT_H

#include "replica/state/access/access_internal.h"
#include "replica/state/internal.h"

struct inheritance {
    struct bytes acl;       /* borrowed until the entry ends; empty: there is nothing to inherit */
    struct bytes long_name; /* borrowed likewise, and inherited even without an ACL list */
    bool any_kind;
    uint64_t ephemeral_owner, ttl_ms;
};

/* Returns the znode of an operation's backup_id, or NULL if a name in `directory` cannot inherit from it. */
const struct node *inherit_find_backup(const struct apply *apply, const struct node *directory, uint64_t backup_id);
/* Returns the attributes that a znode passes on. They are empty if `name` is NULL. */
struct inheritance inheritance_of(const struct apply *apply, const struct node *name);
/* Applies an inheritance to the named file, if the file qualifies. The name must already be in the journal. */
void inherit(struct apply *apply, struct node *name, const struct inheritance *inheritance);
/* Does the same for a file that `user` has renamed, if the user could change its mode. */
void inherit_by_rename(struct apply *apply, struct node *name, const struct inheritance *inheritance,
                       const struct host_user *user);

#endif
