/* saver.h - keeps the file of cache=FILE up to date, in a thread of its own, so that nothing waits for the disk.
 *
 * The file is written at most once a second, and only after a change of what it holds. Each function that takes a saver
 * does nothing for NULL. */
#ifndef PACT_SAVER_H
#define PACT_SAVER_H

#include "fs/mount/base/mount.h"
#include "fs/mount/worker/saved_file.h"
#include "fs/mount/worker/start.h"

struct saver;

/* Call it before the client is opened. All arguments must outlive the saver. */
struct saver *saver_new(struct mount *mount, const struct mount_options *options, const struct saved_file *file);
/* Call it once the mount has its root. Returns false if no thread can be started. */
bool saver_start(struct saver *saver);
/* Saves the last changes and ends the thread. Call it before the client is closed. */
void saver_stop(struct saver *saver);
void saver_free(struct saver *saver); /* Call it after the client is closed. */

/* --- called in the client thread, for the client_events of the same names --- */

void saver_changes(struct saver *saver, const struct changes *changes);
void saver_replaced(struct saver *saver);
void saver_state(struct saver *saver, enum client_state state);
void saver_listed(struct saver *saver, const char *members);
/* Removes the file, because its key is revoked or its cluster is replaced. */
void saver_rejected(struct saver *saver);

#endif
