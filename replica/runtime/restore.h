/* restore.h - a data directory made of a backup, for an ensemble that begins with it. */
#ifndef PACT_RESTORE_H
#define PACT_RESTORE_H

#include "replica/runtime/runtime.h"

/* Writes the backup into the store, or ignores it if the store is in use. Every member writes the same data, and the
 * new ensemble does not count it as its own history yet: once all members are present, one with the latest backup is
 * elected and sends it to the others. If a start is killed midway, the next one begins again. Returns ERR_OK, or an
 * error with the reason in `text`. */
int restore_backup(struct replica *replica, const char *path, char *text, size_t text_len);

/* Returns the last zxid of a restored history whose ensemble has not begun yet, or 0 for any other history. */
uint64_t restored_zxid(const struct state *state);
/* Returns whether the ensemble's first entry, which names its cluster, has been applied. */
bool cluster_is_named(const struct state *state);

#endif
