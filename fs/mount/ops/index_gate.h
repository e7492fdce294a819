/* index_gate.h - takes the marks of locks/shared_index.h, before a write to a database or the open of its index. */
#ifndef PACT_INDEX_GATE_H
#define PACT_INDEX_GATE_H

#include "fs/mount/ops/common/call.h"

/* Takes over the call of a write, and copies the mark. If the mark is refused or in doubt, this gives the mark back,
 * and replies with the error. Otherwise the call's `finish` gets the result. */
void index_gate_write(struct call *call, const struct op_lock *mark);

/* Returns whether the new handle needs a mark before its open returns. */
bool index_gate_is_due(struct mount *mount, const struct fuse_file_info *fi);
/* Works like commit_through (commit/commit.h), but first takes that mark if it is due. After an error, the call's
 * `finish` closes the handle. */
void index_gate_open(struct call *call, const struct fuse_file_info *fi);

#endif
