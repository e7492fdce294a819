/* attributes.h - what readers can ask of one znode without its tree: its names, its ACL list and its xattrs. */
#ifndef PACT_NODE_ATTRIBUTES_H
#define PACT_NODE_ATTRIBUTES_H

#include "proto/request.h"

struct blob;
struct node;

/* Returns the next name of the same znode, by age, or NULL after the last. state_node gives the first name. */
const struct node *node_next_name(const struct node *name);

/* Returns the ACL list (acl.h), which is borrowed until the next apply. It is empty if the znode has no list. */
struct bytes node_acl(const struct node *node);

/*
 * A fifo or a socket is a file with this attribute, and the value says which. Its connections are in the kernel of one
 * host. Other hosts see only its name, and a client that does not know the attribute sees an empty file.
 */
#define SPECIAL_XATTR  "user.pactfs.special"
#define SPECIAL_FIFO   "fifo"
#define SPECIAL_SOCKET "socket"
enum node_special { SPECIAL_NONE, SPECIAL_IS_FIFO, SPECIAL_IS_SOCKET };

/* Takes the first xattr off a packed list. Returns false at the end, or if what follows is malformed. */
bool xattr_next(struct bytes *packed, struct bytes *name, struct bytes *value);
bool xattr_find(struct bytes packed, struct bytes name, struct bytes *value);
/*
 * Packs the list anew into *to (blob.h), with `name` set, or without it if `value` is NULL. Returns ERR_OK or
 * ERR_XATTR_SPACE.
 */
int xattr_edit(struct bytes packed, struct bytes name, const struct bytes *value, struct blob **to);

#endif
