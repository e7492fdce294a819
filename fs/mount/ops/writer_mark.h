/* writer_mark.h - takes the mark that a write to a database needs first (locks/shared_index.h). */
#ifndef PACT_WRITER_MARK_H
#define PACT_WRITER_MARK_H

#include "fs/mount/ops/common/call.h"

/* Takes over the call of the write, and copies the mark. If the mark is refused or in doubt, this gives the mark back,
 * and replies with the error. Otherwise the call's `finish` gets the result. */
void writer_mark_take(struct call *call, const struct op_lock *mark);

#endif
