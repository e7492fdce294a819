/*
 * principal.h - principals, and their access to parts of the tree.
 *
 * A principal is identified by its keys. Each of its grants gives read or read-write access to a directory and
 * everything below it. A grant refers to the directory's id, so the directory can be renamed. A znode that is moved
 * into or out of the directory becomes accessible or inaccessible at once.
 *
 * If a principal acts as a fixed user, the replicas also check the modes. For other principals, the kernel of the
 * mount's host checks the modes. principal_may makes this decision for callers with and without a session, and
 * access_allows (state.h) applies the same rules.
 */
#ifndef PACT_PRINCIPAL_H
#define PACT_PRINCIPAL_H

#include "replica/state/credential/credential.h"
#include "replica/state/state.h"

enum {
    /*
     * "mount" stands for mount.key and for clients that need no key. It has full access until it is granted less.
     */
    PRINCIPAL_MOUNT = 0,
    PRINCIPAL_REPLICA = 1 /* This principal of replica.key always has full access. */
};

#define PRINCIPAL_NONE UINT64_MAX /* stands for a key that was revoked */

struct grant {
    uint64_t id; /* the id of a directory, which may have been deleted */
    bool write;  /* false means read-only */
};

struct principal_info {
    uint64_t id; /* the zxid of the entry that made it, or PRINCIPAL_MOUNT */
    char name[LIMIT_PRINCIPAL_BYTES + 1];
    uint8_t keys[LIMIT_PRINCIPAL_KEYS][PRINCIPAL_KEY_BYTES]; /* public; the newest is the last */
    uint32_t key_count;
    struct grant grants[LIMIT_GRANTS];
    uint32_t grant_count;
    bool whole; /* PRINCIPAL_MOUNT only: its access has not been restricted yet */
    bool ended; /* PRINCIPAL_MOUNT: mount.key itself is no longer valid */
    /*
     * If `ended` is set, these name up to two replica keys whose mount.key is no longer valid. The mount.key of any
     * later replica.key is valid. If both are 0, no mount.key is valid.
     */
    uint64_t ended_under[2];
    bool fixed; /* The principal acts as the user `uid` and `gid`. */
    uint32_t uid, gid;
};

/*
 * Returns whether a principal has any of `perms` (enum acl_perm, acl.h) on a znode. For a directory, that covers its
 * data and its names. A revoked principal has no permissions.
 */
bool principal_may(const struct state *state, uint64_t principal, const struct node *node, unsigned perms);
/* Works like principal_may with ACL_READ. */
bool principal_may_read(const struct state *state, uint64_t principal, const struct node *node);
/*
 * Returns whether this very name is at or below a granted directory. The functions above accept a file if any of its
 * names is granted. A name that was found by a path, or that will be shown, must therefore pass this check too.
 */
bool principal_reaches_name(const struct state *state, uint64_t principal, const struct node *name);
/* Returns whether a name in this directory would pass principal_reaches_name. A principal may learn that a path leads
 * nowhere only if the last znode on the path passes this check. That znode may also be a file. */
bool principal_reaches_below(const struct state *state, uint64_t principal, const struct node *node);
/* Returns whether any of the principal's grants allows writing. */
bool principal_may_write_somewhere(const struct state *state, uint64_t principal);
/* Returns the oldest name of a znode that the principal reaches, or NULL. */
const struct node *principal_first_name(const struct state *state, uint64_t principal, const struct node *node);
/* Returns whether the principal may read every znode, regardless of modes. */
bool principal_may_read_all(const struct state *state, uint64_t principal);
/*
 * Returns whether the modes of `then`, a znode of an earlier state, let the principal read it. The grants are taken
 * from the current `state`.
 */
bool principal_modes_allow(const struct state *state, uint64_t principal, const struct node *then);

/* The attributes of a directory that decide who can reach and list it. */
struct directory_place {
    uint64_t id, parent; /* the root's parent is 0 */
    uint32_t mode, uid, gid;
};
void directory_place_of(const struct node *directory, struct directory_place *place);
/* Fills *place for a directory at some moment. Returns false if the directory did not exist then. */
typedef bool directory_finder(const void *arg, uint64_t id, struct directory_place *place);
enum directory_right { DIRECTORY_SEARCH = 01, DIRECTORY_LIST = 04 };
/* Returns the enum directory_right bits that the principal's present grants give for a directory, in the tree that
 * `find` describes. */
unsigned principal_directory_rights(const struct state *state, uint64_t principal, uint64_t id, directory_finder *find,
                                    const void *arg);

/*
 * Iterates over the principal's granted directories at or below `top`. Start with *index = 0. Returns NULL at the end.
 */
const struct node *principal_next_grant(const struct state *state, uint64_t principal, const struct node *top,
                                        uint32_t *index);
/* Returns whether the principal has full access, which includes changing the permissions of others. */
bool principal_may_all(const struct state *state, uint64_t principal);

/* Returns the granted directory that lets the principal read a znode, or change it if `write` is set, or else NULL. */
const struct node *principal_grant(const struct state *state, uint64_t principal, const struct node *node, bool write);

/* Fills *info, or returns false if the principal is unknown. PRINCIPAL_MOUNT and PRINCIPAL_REPLICA always exist. */
bool state_principal(const struct state *state, uint64_t id, struct principal_info *info);
/* The same by name. It never finds PRINCIPAL_REPLICA. */
bool state_principal_named(const struct state *state, struct bytes name, struct principal_info *info);
/* Returns whether the principal exists, and has full access or a grant. */
bool principal_has_access(const struct state *state, uint64_t id);
/*
 * Iterates by id over the principals that a grant, revoke or rekey has stored. Start with *index = 0. Returns false at
 * the end.
 */
bool state_next_principal(const struct state *state, size_t *index, struct principal_info *info);

/* Returns whether the mount.key that belongs to a replica key is valid. `replica_key` is a principal_key_name. */
bool state_mount_key_is_valid(const struct state *state, uint64_t replica_key);
/* Returns whether a rekey has replaced mount.key and the leader has not yet recorded ended_under. */
bool state_mount_key_awaits_record(const struct state *state);

/*
 * Looks up a key by its name (principal_key_name), and fills in its principal and the whole key. Returns false if no
 * principal and no credential (credential.h) has the key. The names PRINCIPAL_MOUNT and PRINCIPAL_REPLICA are never
 * found, because they are reserved for mount.key and replica.key.
 */
bool state_principal_key(const struct state *state, uint64_t key_name, uint64_t *principal,
                         uint8_t key[PRINCIPAL_KEY_BYTES]);

#endif
