/* xattrs.h - a copy of a znode's extended attributes and ACL, which can be used after the tree is unlocked. */
#ifndef PACT_XATTRS_H
#define PACT_XATTRS_H

#include "replica/state/state.h"

/* All zeros stands for a znode without any. */
struct xattrs {
    struct bytes packed; /* in the format of node_xattrs */
    struct bytes acl;
    void *memory; /* The structure owns this memory, which holds both. */
};

/* The caller releases the result with xattrs_free. */
struct xattrs xattrs_copy(struct bytes packed, struct bytes acl);
void xattrs_free(struct xattrs *xattrs);
/* Sets or removes an attribute in the copy. Returns ERR_OK, ERR_EXISTS, ERR_NO_XATTR or ERR_XATTR_SPACE. */
int xattrs_change(struct xattrs *xattrs, const struct op_xattr *op, bool removes);

#endif
