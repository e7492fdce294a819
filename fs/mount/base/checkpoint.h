/* checkpoint.h - what a worker writes for its successor at a reload, in addition to the handover.
 *
 * The handover is kept up to date all the time, so it has only what is cheap. The checkpoint has the rest, such as
 * buffers and the content of removed files. It is a series of records in a memory file of the supervisor. Each module
 * reads its records in the order in which it has put them. That order, and each structure named carried_*, is a part
 * of HANDOVER_FORMAT.
 *
 * That main series is frozen. New state goes into a *section*, which is a further series with a number. A program
 * ignores the sections that it does not know, and reads a missing section as empty lists. So a new section needs no new
 * format, and a reload works in both directions. */
#ifndef PACT_CHECKPOINT_H
#define PACT_CHECKPOINT_H

#include "fs/mount/base/xattrs.h"

struct checkpoint;

/* A new section gets the next number. The records of a released section never change. */
enum checkpoint_section {
    SECTION_VIEW = 1,
    SECTION_CLAIMS = 2,
    SECTION_SHOWN = 3,
    SECTION_FSTAT = 4,
    SECTION_CONFLICTS = 5,
    SECTION_INTERRUPTED = 6,
    SECTION_TWINS = 7,
    SECTION_END,
};

/* These two borrow the descriptor until the close. checkpoint_create empties the file, or returns NULL with errno. */
struct checkpoint *checkpoint_create(int fd);
struct checkpoint *checkpoint_open(int fd);
/* Returns a section for the puts or gets below. It belongs to the checkpoint, and has its own position, so its records
 * can be put between those of other series. A section must begin with a list. */
struct checkpoint *checkpoint_section(struct checkpoint *checkpoint, enum checkpoint_section section);
/* Writes what was put. Returns 0, or the errno of a put that has failed, also in a section. That is EFBIG if a series
 * exceeds LIMIT_CHECKPOINT_BYTES. */
int checkpoint_flush(struct checkpoint *checkpoint);
/* Works like checkpoint_flush, and frees the checkpoint. The file stays. */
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

/* Stores the bytes of a content that is not absent. The caller owns a reference to the result of the get. */
void checkpoint_put_content(struct checkpoint *checkpoint, const struct data *data);
struct data *checkpoint_get_content(struct checkpoint *checkpoint);
/* A content is stored once, however often it is put. The result of the get is borrowed until checkpoint_close. */
void checkpoint_put_data(struct checkpoint *checkpoint, struct data *data);
struct data *checkpoint_get_data(struct checkpoint *checkpoint);

void checkpoint_put_xattrs(struct checkpoint *checkpoint, const struct xattrs *xattrs);
struct xattrs checkpoint_get_xattrs(struct checkpoint *checkpoint); /* The caller calls xattrs_free. */

#endif
