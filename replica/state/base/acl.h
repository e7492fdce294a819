/*
 * acl.h - ZooKeeper's ids and ACL lists, in the packed form that requests and the state use.
 *
 * An id consists of a scheme, a ':' and an identity within that scheme: "ip:10.0.0.7", "digest:bob:hash",
 * "world:anyone". The first ':' ends the scheme. In a list of ids, each id is followed by a NUL. An ACL list also has a
 * byte of permissions before each id. The functions are pure, and the ids that they return point into the list.
 */
#ifndef PACT_ACL_H
#define PACT_ACL_H

#include "proto/base/limits.h"
#include "proto/request.h"

/* The permission bits have the same values as in ZooKeeper. */
enum acl_perm { ACL_READ = 1, ACL_WRITE = 2, ACL_CREATE = 4, ACL_DELETE = 8, ACL_ADMIN = 16, ACL_ALL = 31 };

struct acl_item {
    unsigned perms; /* enum acl_perm */
    struct bytes id;
};

/* These two remove the first item from a list and return it. They return false at the end or at a malformed item. */
bool acl_next(struct bytes *acl, struct acl_item *item);
bool ids_next(struct bytes *ids, struct bytes *id);
/* Returns whether the list has exactly this id. */
bool ids_have(struct bytes ids, struct bytes id);

/*
 * These two append an item to a list that is *len bytes long. They return false and add nothing if the list would
 * exceed its limit, the scheme is empty or contains a ':', the scheme or id contains a NUL, or `perms` has an unknown
 * bit.
 */
bool acl_add(uint8_t acl[LIMIT_ACL_BYTES], size_t *len, unsigned perms, struct bytes scheme, struct bytes id);
bool ids_add(uint8_t ids[LIMIT_IDS_BYTES], size_t *len, struct bytes scheme, struct bytes id);

/* These two return ERR_OK for an empty or well-formed list, ERR_TOO_BIG above the size limit, or else ERR_INVALID. */
int acl_check(struct bytes acl);
int ids_check(struct bytes ids);

/*
 * Returns whether an ACL item for `granted` applies to a client with `id`. It applies if the two texts are equal, if
 * `granted` is "world:anyone", or if `id` is an address in the network of `granted` ("ip:10.0.0.0/8", "ip:fd00::/16").
 */
bool id_matches(struct bytes id, struct bytes granted);

/* The permissions that the list gives to "world:anyone". */
unsigned acl_of_everybody(struct bytes acl);

/* Returns how many bytes of an id come before its digest; all of them if it has none. */
size_t id_public_len(struct bytes id);
/* Returns a copy of a list with "x" for each digest. The copy is in `room`, and is not longer than the list. */
struct bytes acl_mask(struct bytes acl, uint8_t room[LIMIT_ACL_BYTES]);

#endif
