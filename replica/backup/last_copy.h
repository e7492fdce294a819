/* last_copy.h - the backup that a replica saves when its leader lacks committed writes.
 *
 * That happens if most members were rolled back. The replica's state may then be the last copy of those writes. The
 * backup is the file contradicted-ZXID in the data directory, and only the operator deletes it. The notice of a status
 * has one line for each member that has such a file. */
#ifndef PACT_LAST_COPY_H
#define PACT_LAST_COPY_H

#include <stdio.h>

#include "replica/state/state.h"

#define LAST_COPY_PREFIX "contradicted-"

/* Returns the path for a state at this zxid. The caller frees the text. */
char *last_copy_path(const char *directory, uint64_t zxid);
/* Returns the path of the last copy with the highest zxid, or NULL. The caller frees the text. */
char *last_copy_find(const char *directory);
/* Creates the file, unless it would be larger than max_bytes. Returns 0, or an errno and leaves no file. */
int last_copy_write(const char *path, struct state *state, int64_t taken_ns, uint64_t max_bytes);

struct last_copy_notice {
    uint32_t id;       /* the member that has the file */
    struct bytes path; /* borrowed */
};

/* Prints one line of a notice, without a line feed. */
void last_copy_print(FILE *to, struct last_copy_notice copy);
/* Finds the next such line, and advances *notice past it. Returns false if there is none. */
bool last_copy_next(struct bytes *notice, struct last_copy_notice *copy);

#endif
