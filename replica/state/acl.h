/* acl.h - ZooKeeper's ids and ACL lists, packed as requests and the state hold them.
 *
 * An id is a scheme, a ':' and what the scheme knows somebody by: "ip:10.0.0.7", "digest:bob:hash", "world:anyone".
 * The first ':' ends the scheme. A list of ids is each id with a NUL behind it; an ACL list has a byte of permissions
 * before each id. Pure functions; what is read is borrowed. */
#ifndef PACT_ACL_H
#define PACT_ACL_H

#include "proto/limits.h"
#include "proto/request.h"

/* ZooKeeper's numbers. */
enum acl_perm { ACL_READ = 1, ACL_WRITE = 2, ACL_CREATE = 4, ACL_DELETE = 8, ACL_ADMIN = 16, ACL_ALL = 31 };

struct acl_item {
    unsigned perms; /* enum acl_perm */
    struct bytes id;
};

/* Takes the first item off. False at the end, or if what follows is malformed. */
bool acl_next(struct bytes *acl, struct acl_item *item);
bool ids_next(struct bytes *ids, struct bytes *id);
/* Returns whether the list has exactly this id. */
bool ids_have(struct bytes ids, struct bytes id);

/* Appends to a list that is *len bytes long. False, and nothing added: it would exceed its limit, the scheme is empty
 * or has a ':', there is a NUL in either, or a permission that is none. */
bool acl_add(uint8_t acl[LIMIT_ACL_BYTES], size_t *len, unsigned perms, struct bytes scheme, struct bytes id);
bool ids_add(uint8_t ids[LIMIT_IDS_BYTES], size_t *len, struct bytes scheme, struct bytes id);

/* ERR_OK if a list is well formed and within its limit, or empty; ERR_INVALID, ERR_TOO_BIG. */
int acl_check(struct bytes acl);
int ids_check(struct bytes ids);

/* Who has the id `id` also has what a list grants to `granted`: the same text, everybody for "world:anyone", and for
 * the scheme "ip" an address within the given network ("ip:10.0.0.0/8", "ip:fd00::/16"). */
bool id_matches(struct bytes id, struct bytes granted);

/* The last verdicts on long lists. The operations of a multi, and the watchers of a znode, mostly ask the same. It
 * begins zeroed. */
struct acl_verdicts {
    struct acl_verdict {
        struct blob *acl, *ids; /* copies; acl NULL: the slot is free */
        unsigned perms;
        bool allowed;
    } slots[4];
    unsigned next;
};
void acl_verdicts_free(struct acl_verdicts *verdicts);
/* Returns whether the list gives any of `perms` to any of the ids. Both are well formed. The time is linear in both. */
bool acl_allows(struct acl_verdicts *verdicts, struct bytes acl, struct bytes ids, unsigned perms);
/* The permissions that the list gives to "world:anyone". */
unsigned acl_of_everybody(struct bytes acl);

#endif
