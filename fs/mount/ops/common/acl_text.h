/* acl_text.h - formats the ACL that a ZooKeeper client gave a znode, in the syntax of ZooKeeper's shell. */
#ifndef PACT_ACL_TEXT_H
#define PACT_ACL_TEXT_H

#include <stdbool.h>

#include "proto/request.h"

/* Returns a string such as "world:anyone:r,digest:bob:x:cdrwa", which the caller frees. With `is_masked`, an x replaces
 * a digest's hash, which would allow guessing passwords. ZooKeeper does the same for clients that may not change the
 * list. */
char *acl_text(struct bytes acl, bool is_masked);

#endif
