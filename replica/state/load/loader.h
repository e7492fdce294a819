/* loader.h - builds a state from the bytes of snapshot_read, in pieces of any size. All input is checked. */
#ifndef PACT_LOAD_LOADER_H
#define PACT_LOAD_LOADER_H

#include "replica/state/state.h"

struct snapshot_loader;
struct snapshot_loader *loader_new(void);
/* Such a loader checks each record and the digest, but keeps no znode. So it needs little memory, and cannot check how
 * the znodes fit together. It ends with loader_check_end. */
struct snapshot_loader *loader_new_checking(void);
/* ERR_OK, ERR_CORRUPT or ERR_BAD_FORMAT (a state version this code cannot apply). After an error only loader_free. */
int loader_feed(struct snapshot_loader *loader, const void *at, size_t len);
uint64_t loader_nodes(const struct snapshot_loader *loader); /* read so far */
/* The finished state (the caller's) once the end record has come and the digest agrees; else the error. Frees the
 * loader if it succeeds. */
int loader_finish(struct snapshot_loader *loader, struct state **state);
/* Returns what loader_finish would. Only loader_refused_id and loader_free may follow. */
int loader_check_end(struct snapshot_loader *loader);
/* Returns the id of the znode whose record was refused, or 0 if the error has another cause. */
uint64_t loader_refused_id(const struct snapshot_loader *loader);
void loader_free(struct snapshot_loader *loader);

#endif
