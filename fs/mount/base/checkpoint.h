/* checkpoint.h - what a worker writes for its successor at a reload, in addition to the handover.
 *
 * The handover is kept up to date all the time, so it has only what is cheap. The checkpoint has the rest, such as
 * buffers and the content of removed files. It is a series of records in a memory file of the supervisor. Each module
 * reads its records in the order in which it has put them. That order, and each structure named carried_*, is a part
 * of HANDOVER_FORMAT. */
#ifndef PACT_CHECKPOINT_H
#define PACT_CHECKPOINT_H

#include "fs/mount/base/xattrs.h"

struct checkpoint;

/* These two borrow the descriptor, and return NULL with errno if they fail. checkpoint_create empties the file. */
struct checkpoint *checkpoint_create(int fd);
struct checkpoint *checkpoint_open(int fd);
/* Frees the checkpoint, but leaves the file. Returns 0, or the errno of the first put that has failed. That is EFBIG
 * beyond LIMIT_CHECKPOINT_BYTES. */
int checkpoint_close(struct checkpoint *checkpoint);
/* Gives the file's memory back. */
void checkpoint_discard(int fd);

/* A get that does not find what was put aborts the process, so that the previous program takes over again. */
void checkpoint_put(struct checkpoint *checkpoint, const void *at, size_t len);
void checkpoint_get(struct checkpoint *checkpoint, void *to, size_t len);
/* Reads a record of any length. The caller frees the result, which has a NUL behind it. `len` may be NULL. */
void *checkpoint_get_copy(struct checkpoint *checkpoint, size_t *len);

/* Ends a list of records. checkpoint_next works like checkpoint_get, but returns false at that end. */
void checkpoint_end_list(struct checkpoint *checkpoint);
bool checkpoint_next(struct checkpoint *checkpoint, void *to, size_t len);

/* A content is stored once, however often it is put. The result of the get is borrowed until checkpoint_close. */
void checkpoint_put_data(struct checkpoint *checkpoint, struct data *data);
struct data *checkpoint_get_data(struct checkpoint *checkpoint);

void checkpoint_put_xattrs(struct checkpoint *checkpoint, const struct xattrs *xattrs);
struct xattrs checkpoint_get_xattrs(struct checkpoint *checkpoint); /* The caller calls xattrs_free. */

#endif
