/*
 * long_name.h - stores the full name of a znode whose name is too long for a mount.
 *
 * The tree knows such a znode by a shortened name, and the full name is an extended attribute. The state machine does
 * not compare the two. Readers use the attribute only while it shortens to the znode's name
 * (replica/zk/convert/short_name.h).
 */
#ifndef PACT_STATE_LONG_NAME_H
#define PACT_STATE_LONG_NAME_H

#include "replica/state/state.h"

#define LONG_NAME_XATTR "user.pactfs.name"

/* Returns the attribute, which is borrowed until the next apply, or empty bytes if the znode has none. */
struct bytes node_long_name(const struct node *node);
/*
 * Sets the attribute to `name` followed by `number`. The znode must be new or in the journal. Nothing happens if `name`
 * is empty, or if the znode's other attributes leave no room.
 */
void long_name_store(struct node *node, struct bytes name, struct bytes number);

#endif
