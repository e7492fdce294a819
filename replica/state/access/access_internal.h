/* access_internal.h - the checks that the state machine makes while it applies an entry. */
#ifndef PACT_ACCESS_ACCESS_INTERNAL_H
#define PACT_ACCESS_ACCESS_INTERNAL_H

#include "replica/state/access/access.h"
#include "replica/state/internal.h"

/* --- access.c --- */

/* The sender of a request. */
struct actor {
    const struct session *client;        /* a ZooKeeper client's session; NULL: no ACL list applies */
    const struct principal_info *limits; /* of its principal; NULL: it has full access */
    bool name_rights;                    /* the state has STATE_VERSION_NAME_RIGHTS */
    struct ancestry *ancestry;           /* the state's, if the actor sent the entry being applied; else NULL */
};
struct actor access_actor(const struct state *state, const struct session *session, uint64_t principal);
/* Returns whether the actor has any of `perms`. All checks of rights end here. */
bool access_authorize(const struct actor *actor, const struct node *node, unsigned perms);
/* Returns whether the actor may use this name of a znode, whatever the znode's other names allow. */
bool access_authorize_name(const struct actor *actor, const struct node *name);
/* Returns whether grants and modes let the actor remove this name. The directory's ACL list is not checked. */
bool access_may_take(const struct actor *actor, const struct node *name);
/* What change_allows needs of a znode that goes. */
struct lost_access *access_lose(const struct node *node);
void access_lost_free(struct lost_access *access); /* NULL is allowed */

/* The entry that is being applied. */
struct apply {
    struct state *state;
    const struct entry *entry;
    struct result *result;
    struct changes *changes;      /* may be NULL */
    int64_t now_ns, before_ns;    /* the date of this entry, and the stamp of the one before */
    const struct session *client; /* a ZooKeeper client's session; NULL: a mount's, or the replicas' own */
    struct actor actor;           /* who asks */
    bool reshapes;                /* znodes of any kind change it to suit the operation: a client's, or OP_RESTORE */
    bool renames;                 /* An operation may have given a new name to a znode with an older stat. */
    struct data *body;            /* of a drafted request; else NULL */
};

/* --- quota.c --- */

/* Whether a directory and those above it, up to but not including `stop` (NULL: all), allow this growth. */
int quota_check(struct state *state, const struct node *directory, const struct node *stop, int64_t bytes,
                int64_t nodes);
/* Whether a directory has more than a quota would allow. */
bool quota_below_use(const struct node *directory, const struct op_set_quota *quota);

/* --- principal.c --- */

const struct principal_info *principal_find(const struct state *state, uint64_t id);
/* Adds it in its place, or replaces that of the same id. False: there are too many. */
bool principal_put(struct state *state, const struct principal_info *info);
void principal_drop(struct state *state, uint64_t id); /* The principal must exist. */
/* Returns the initial record of a built-in principal. */
struct principal_info principal_built_in(uint64_t id);
int principal_name_check(struct bytes name);
int principal_key_check(struct bytes key);

/* --- grant.c: what a principal's grants allow; a `who` may be one that was revoked: it has none --- */

/* Whether any of `perms` is allowed, by grants and modes. `ancestry` is as in struct actor. */
bool grant_allows(const struct principal_info *who, const struct node *node, unsigned perms, struct ancestry *ancestry);
/* Whether a znode stands in a granted directory, or is one, by any of its names; its own mode is not asked. */
const struct node *grant_above(const struct principal_info *who, const struct node *node, bool write,
                               struct ancestry *ancestry);
bool grant_reaches(const struct principal_info *who, const struct node *node, bool write, struct ancestry *ancestry);
/* Returns whether any grant allows writing. NULL means full access. */
bool grant_may_write(const struct principal_info *who);
/* Returns false for a directory whose mode does not let the principal look up a name. */
bool grant_may_search(const struct principal_info *who, const struct node *node);
/* Works like grant_reaches to read, but by this name alone. */
bool grant_reaches_name(const struct principal_info *who, const struct node *name, struct ancestry *ancestry);
bool grant_is_whole(const struct principal_info *who);
/* Of a name in another state: its modes let it be read, and reached from a granted directory or from the root. */
bool grant_modes_allow(const struct principal_info *who, const struct node *name);
/* As principal_directory_rights. */
unsigned grant_directory_rights(const struct principal_info *who, uint64_t id, directory_finder *find, const void *arg);
/* It may read every znode, whatever the modes say. */
bool grant_reads_all(const struct principal_info *who);
/* Whether anybody was granted this directory. */
bool grant_knows(const struct state *state, uint64_t id);
/* These three are for a principal that acts as a fixed user. They check the removal of a name from a sticky directory,
 * check a change of owner or group, and make that user the owner of a new znode. */
bool grant_may_take(const struct principal_info *who, const struct node *name);
bool grant_may_give(const struct principal_info *who, const struct node *node, const struct op_set_attr *op);
void grant_own(const struct principal_info *who, struct node *node, const struct node *parent);

/* --- host_user.c --- */

/* Returns whether the user could unlink this name through the mount: by the modes and the sticky bit. */
bool host_user_may_take(const struct host_user *user, const struct node *name);

/* --- credential_actions.c --- */

int apply_credential(struct apply *apply, const struct op_credential *op);
void credential_note_seen(struct apply *apply, uint64_t host_id); /* It does nothing if there is no such host. */
void credential_note_shared_key(struct apply *apply); /* The host of the entry's session has made a shared key. */
/* Deletes the hosts and invitations of a principal. The sessions of those hosts go on as if they had a shared key. */
void credential_end_all(struct state *state, uint64_t principal);

#endif
