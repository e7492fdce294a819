/* outage.h - notices that a mount has no leader, and waits for the end of such an outage. */
#ifndef PACT_RECIPES_OUTAGE_H
#define PACT_RECIPES_OUTAGE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

/* Returns whether a call that has given this errno should be repeated, and pauses if so. After a timeout, the pause
 * lasts until the directory's mount has a leader again. The mount then shows whether the change was made. A mount
 * that the replicas reject is in no outage. Only the main thread may call it. */
bool outage_wait(const char *directory, int error);
/* Removes the file or directory that `status` describes, and waits through outages. Returns 0 or an errno. It is no
 * error if the path names nothing or something else by now. */
int outage_remove(const char *path, const struct stat *status);

#define SILENCE_UNKNOWN UINT32_MAX /* The session is lost or in doubt, or this process is fenced. */
/* Returns for how long no leader has confirmed the session of the directory's mount. Returns 0 without a mount. */
uint32_t outage_silence_ms(const char *directory);

/* Starts a thread that notes each outage, also while the recipe runs a command. Only a process's first call has an
 * effect. The path must stay valid. On failure, a warning names `file`, which is made from the directory. */
void outage_monitor_start(const char *directory, const char *file);
/* Returns the last moment of the latest outage on clock_boot_ms, or 0 if the thread has seen none. */
uint64_t outage_last_ms(void);
/* Returns until when an entry from before that moment is awaited, if the entry is missing since `missing_ms`. */
uint64_t outage_return_deadline(uint64_t outage_ms, uint64_t missing_ms);

#endif
