/* backup_series.h - a directory with the newest backups, for `backup --retain` and `--latest`. The functions that
 * return an exit code print a message first, unless the code is EXIT_DONE. */
#ifndef PACT_BACKUP_SERIES_H
#define PACT_BACKUP_SERIES_H

#include <stdbool.h>
#include <stdint.h>

/* Returns the path for a backup that is taken now. The caller frees it. */
char *series_next_path(const char *directory);
/* Creates the directory, waits for any other run there, and deletes the partial files of killed runs. Returns the
 * descriptor that holds the lock, or -1 after a message. */
int series_lock(const char *directory);
/* Deletes the backups of one cluster that are older than its last `count` intact ones. `newest` is the path of a
 * verified backup, which names the cluster, and stays in any case. All other files stay too. Returns an exit code. */
int series_trim(const char *directory, const char *newest, int64_t count);
/* Finds and verifies the backup with the latest time, of any name and cluster. Fails if that file is damaged, and does
 * not take an older one. Returns an exit code. After a success, the caller frees *path. */
int series_find_latest(const char *directory, char **path);
/* Writes this outcome and the time of the last success for Prometheus. Returns an exit code. */
int series_write_metrics(const char *path, bool has_succeeded);

#endif
