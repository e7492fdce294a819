/* access.h - decides what a principal or a session may do. replica/state/principal.h has the rules. */
#ifndef PACT_ACCESS_ACCESS_H
#define PACT_ACCESS_ACCESS_H

#include "replica/state/principal.h"

/* --- principals --- */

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

/* --- sessions, and ZooKeeper's ACL lists --- */

/* Whether a session may do any of `perms` (enum acl_perm, acl.h) with a znode. A mount's session may do what its
 * principal may: its kernel has looked at the modes. 0 may all. A client is judged by the znode's list. Of one without
 * a list, as mounts make them, clients are the others: their mode bits r and w stand for READ and for WRITE, CREATE and
 * DELETE, if all directories above that have no list either let others pass (x). ADMIN, of these, has nobody but
 * `super`. The root has a list only so that clients can begin, so its x counts too (state version 12).
 *
 * This is for reads and events, not for entries. For a znode without a list, the nearest list above the name must also
 * let the client read, unless that list is the root's.
 *
 * A file's rights are those of all its names together, but the session must reach the given name itself. */
bool access_allows(const struct state *state, const struct node *name, uint64_t session, unsigned perms);
/* Works like access_allows for a ZooKeeper client that has no session in the state. The ids have passed ids_check. */
bool access_allows_guest(const struct state *state, const struct node *name, uint64_t principal, struct bytes ids,
                         unsigned perms);
/* Works like access_allows, as if the znode had one name, which a mount had made in `directory`. */
bool access_allows_in(const struct state *state, const struct node *node, const struct node *directory,
                      uint64_t session, unsigned perms);
/* Returns whether the modes let a session into a directory. They hold back only ZooKeeper's clients. */
bool access_enters(const struct state *state, const struct node *directory, uint64_t session);
/* Works like principal_reaches_below, for the session's principal. */
bool access_reaches_below(const struct state *state, const struct node *node, uint64_t session);
/* The same of the znode that a CHANGE_DELETE took away; the changes were made with `for_clients`. */
bool change_allows(const struct state *state, const struct change *change, uint64_t session, unsigned perms);

#endif
