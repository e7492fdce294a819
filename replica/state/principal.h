/* principal.h - who may do what with which part of the tree.
 *
 * A principal is known by its keys. Its grants are directories, each with all below it, to read or to read and change;
 * a grant goes by the directory's id, so a directory can be renamed, and what moves into one or out of it comes into
 * reach or leaves it at once. One that acts as a fixed user is also held to the modes, by the replicas; the others'
 * modes the kernels of their hosts have checked. principal_may is the one judge of all this, for who has a session and
 * for who has none; access_allows (state.h) asks it too. */
#ifndef PACT_PRINCIPAL_H
#define PACT_PRINCIPAL_H

#include "replica/state/state.h"

enum {
    PRINCIPAL_MOUNT =
        0, /* "mount": of mount.key, and of who needs no key. It may do everything until it is granted less
            */
    PRINCIPAL_REPLICA = 1 /* of replica.key: it may do everything, always */
};

struct grant {
    uint64_t id; /* of a directory, which may be gone */
    bool write;  /* else it may only be read */
};

struct principal_info {
    uint64_t id; /* the zxid of the entry that made it, or PRINCIPAL_MOUNT */
    char name[LIMIT_PRINCIPAL_BYTES + 1];
    uint8_t keys[LIMIT_PRINCIPAL_KEYS][PRINCIPAL_KEY_BYTES]; /* public; the newest is the last */
    uint32_t key_count;
    struct grant grants[LIMIT_GRANTS];
    uint32_t grant_count;
    bool whole; /* PRINCIPAL_MOUNT: nobody has narrowed it yet */
    bool ended; /* PRINCIPAL_MOUNT: mount.key itself is no longer valid */
    /* If `ended`: the names of the replicas' keys whose mount.key has ended; the second may be 0. The mount.key of a
     * later replica.key is valid. Both 0: every mount.key has ended. */
    uint64_t ended_under[2];
    bool fixed; /* it acts as this user: */
    uint32_t uid, gid;
};

/* Whether a principal may do any of `perms` (enum acl_perm, acl.h) with a znode: of a directory its data and names. One
 * that was revoked may do nothing. */
bool principal_may(const struct state *state, uint64_t principal, const struct node *node, unsigned perms);
/* The same of ACL_READ. */
bool principal_may_read(const struct state *state, uint64_t principal, const struct node *node);
/* Returns whether this name itself is at or below a grant. The functions above accept any name of a file, so a name
 * that was found by a path, or that is to be shown, must pass this one too. */
bool principal_reaches_name(const struct state *state, uint64_t principal, const struct node *name);
/* Returns the oldest name of a znode that the principal reaches, or NULL. */
const struct node *principal_first_name(const struct state *state, uint64_t principal, const struct node *node);
/* Whether it may read every znode, whatever the modes say. */
bool principal_may_read_all(const struct state *state, uint64_t principal);
/* Of a znode in a state of the past, in which the grants of now count: whether its modes let the principal read it. */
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

/* The directories at or below `top` that it was granted: start with *index = 0; NULL at the end. */
const struct node *principal_next_grant(const struct state *state, uint64_t principal, const struct node *top,
                                        uint32_t *index);
/* Whether it may do everything with the whole tree, and change what others may. */
bool principal_may_all(const struct state *state, uint64_t principal);

/* The directory by whose grant it may read a znode, or change it if `write`; NULL: by none. */
const struct node *principal_grant(const struct state *state, uint64_t principal, const struct node *node, bool write);

/* Whether the principal is there (PRINCIPAL_MOUNT and PRINCIPAL_REPLICA always are). */
bool state_principal(const struct state *state, uint64_t id, struct principal_info *info);
/* Those that a grant, revoke or rekey has named, by id: start with *index = 0; false at the end. */
bool state_next_principal(const struct state *state, size_t *index, struct principal_info *info);

/* Whether the mount.key that belongs to the replicas' key of this name (principal_key_name) is valid. */
bool state_mount_key_is_valid(const struct state *state, uint64_t replica_key);
/* Whether mount.key was replaced by a rekey, and the leader has yet to record ended_under. */
bool state_mount_key_awaits_record(const struct state *state);

/* Whose key has this name (principal_key_name), and all of it; false: nobody's. None is named as PRINCIPAL_MOUNT or
 * PRINCIPAL_REPLICA, which are the names of their files' keys. */
bool state_principal_key(const struct state *state, uint64_t key_name, uint64_t *principal,
                         uint8_t key[PRINCIPAL_KEY_BYTES]);

#endif
