/*
 * restore.h - fills a data directory from a backup to found a new ensemble, and chooses the epochs of an ensemble that
 * replaces another.
 */
#ifndef PACT_RESTORE_H
#define PACT_RESTORE_H

#include "replica/runtime/loop/runtime.h"

/*
 * A restore waits this long for a member that has data. The wait also puts its epoch above that of a restore that ran
 * just before.
 */
enum { RESTORE_WAIT_MS = 1000 };

/* A backup that stays in memory until it is certain that a new ensemble is founded. All zeros mean no backup. */
struct restore {
    char *path;          /* owned */
    struct state *state; /* owned; NULL if the file cannot be used */
    int code;            /* the error in that case */
    char text[512];      /* the message for that error */
};

/* Reads the backup, or ignores it if the store is in use. */
void restore_read(const struct replica *replica, const char *path, struct restore *restore);
/* Returns ERR_OK, or the error of a backup that cannot be used, with the reason in `text`. */
int restore_check(const struct restore *restore, char *text, size_t text_len);
/* Writes the backup into the store, if there is one, and frees it. The new ensemble does not count it as its own
 * history yet: a member with the latest backup is elected and sends it to the others. If the process ends midway, the
 * next start begins again. Returns ERR_OK, or an error with the reason in `text`. */
int restore_write(struct replica *replica, struct restore *restore, char *text, size_t text_len);
/* Frees the backup, and reports that it is not needed, since the replica has joined an ensemble. */
void restore_drop(struct restore *restore);
/* Deletes a staged backup in the background, because freeing a large file is slow. Takes over `path`. */
void restore_delete_file(struct replica *replica, char *path);
void restore_free(struct restore *restore);

/* Returns an epoch above any that the ensemble can have reached by now_ns, and above those of its earlier restores. The
 * ensemble was in `epoch` at stamp_ns. Times are in ns since 1970. */
uint32_t restore_epoch(uint32_t epoch, int64_t stamp_ns, int64_t now_ns);
/* Makes the next leader use an epoch above restore_epoch for this state. Returns ERR_OK or the store's error. */
int restore_skip_epochs(struct store *store, const struct state *state);
/* Sleeps, for ten seconds at most, while an epoch that was read from the clock is ahead of the clock. Otherwise quick
 * restarts would use the epochs of the next restore. */
void restore_keep_pace(const struct store *store);
/* Makes a state that is ahead of the log the store's newest snapshot. Returns ERR_OK or the store's error. */
int restore_write_state(struct store *store, struct state *state);

/* Returns the last zxid of a restored history whose ensemble has not begun yet, or 0 for any other history. */
uint64_t restored_zxid(const struct state *state);
/* Returns whether the ensemble's first entry, which names its cluster, has been applied. */
bool cluster_is_named(const struct state *state);

#endif
