/*
 * principal.h - principals, and their access to parts of the tree.
 *
 * A principal is identified by its keys. Each of its grants gives read or read-write access to a directory and
 * everything below it. A grant refers to the directory's id, so the directory can be renamed. A znode that is moved
 * into or out of the directory becomes accessible or inaccessible at once.
 *
 * If a principal acts as a fixed user, the replicas also check the modes. For other principals, the kernel of the
 * mount's host checks the modes. access/access.h has the functions that decide.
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

/* The attributes of a directory that decide who can reach and list it. */
struct directory_place {
    uint64_t id, parent; /* the root's parent is 0 */
    uint32_t mode, uid, gid;
};
void directory_place_of(const struct node *directory, struct directory_place *place);

#endif
