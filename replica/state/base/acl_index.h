/*
 * acl_index.h - decides whether an ACL list admits a client, in a time that does not grow with the list.
 *
 * A multi can check thousands of lists with a thousand items each. The state therefore stores each ACL list, and the
 * ids of each session, in a blob that carries an index. The index follows from the bytes, so it is in no snapshot and
 * no digest.
 */
#ifndef PACT_ACL_INDEX_H
#define PACT_ACL_INDEX_H

#include "replica/state/base/blob.h"

/* These two work like blob_new. The list must have passed acl_check or ids_check. */
struct blob *acl_blob_new(struct bytes acl);
struct blob *ids_blob_new(struct bytes ids);

/* The blobs for these two come from the functions above, and are not NULL. */
bool acl_allows(const struct blob *acl, const struct blob *ids, unsigned perms); /* any of `perms`, to any of the ids */
bool ids_are_super(const struct blob *ids);

#endif
