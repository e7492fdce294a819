/* line.h - the order of the numbered entries in a directory, which decides whose turn it is (ops/turn.h).
 *
 * A name is *ahead* of an entry if it was created earlier, has ten consecutive digits that spell a lower number, and
 * does not begin with a dot. The tree does not record where in a name its number stands. So any ten digits of another
 * name count, and the entry's own number is the highest that the directory can have given out. */
#ifndef PACT_LINE_H
#define PACT_LINE_H

#include "fs/mount/base/mount.h"

/* Sets *ahead to the stat of a name that is ahead of the entry, mostly the nearest, or to zeros if there is none.
 * Returns ERR_OK, NO_NODE, ACCESS (the view lacks names of the directory) or NOT_PERMITTED (the entry has no number).
 */
int line_find_ahead(const struct state *state, uint64_t id, struct node_stat *ahead);
/* Logs why a lock on the .pact/turn of a directory is refused. It takes client_lock. */
void line_log_refusal(struct mount *mount, uint64_t id, const char *reason);

#endif
