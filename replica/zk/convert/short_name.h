/*
 * short_name.h - the names under which the tree keeps znodes with long names. The functions are pure.
 *
 * A name of more than LIMIT_NAME_BYTES is shortened to its beginning, a '~' and a hash. If the name ends in ten digits,
 * they are left out of the hash and follow it. The state machine can therefore number a sequential znode as usual. The
 * rule is part of the stored data and must never change. replica/state/apply/long_name.h keeps the full name.
 *
 * With `sequential`, the name is the one that a request gives, to which ten digits will be appended.
 */
#ifndef PACT_ZK_SHORT_NAME_H
#define PACT_ZK_SHORT_NAME_H

#include "proto/request.h"

/*
 * Returns the tree's name for a name, which borrows from `room`. Returns `name` itself if it needs no shortening, or if
 * it exceeds LIMIT_LONG_NAME_BYTES.
 */
struct bytes short_name(struct bytes name, bool sequential, char room[LIMIT_NAME_BYTES]);
/* Does the same for each name of a path. `sequential` applies to the last name. `room` has path.len bytes. */
struct bytes short_path(struct bytes path, bool sequential, char *room);
/* Shortens the path of a create into `room`, which has as many bytes as that path, and sets its long name. */
void short_name_create(struct op_create *create, char *room);

/* Returns whether a name has the form that short_name gives. */
bool short_name_has_form(struct bytes name);
/* Returns `long_name` if it shortens to `name`, and otherwise `name`. */
struct bytes short_name_expand(struct bytes name, struct bytes long_name);
/* Returns the digits that were appended to the requested name `asked` to give the tree's name `made`, or no bytes. */
struct bytes short_name_number(struct bytes asked, struct bytes made);

#endif
