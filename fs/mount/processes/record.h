/* record.h - what outlives a pactfs that is killed: its session and who held something under it.
 *
 * The record is a file in /run/pactfs (without root: $XDG_RUNTIME_DIR/pactfs), mode 0600, one for each mountpoint and
 * servers. The next pactfs there fences the holders, who live on, and then closes the session, at once. A clean unmount
 * removes it if nobody is fenced. It need not survive a reboot, so it is never synced; if it does survive, its holders
 * are not fenced.
 *
 * It is text: a header, rewritten for each session and renamed into place, then appended lines:
 *
 *   pactfs-record 2
 *   boot TEXT                                 the machine's boot: those who held something do not outlive it
 *   servers TEXT
 *   mountpoint TEXT
 *   session NUMBER NONCE SECRET CLUSTER       the three in hexadecimal digits
 *   + KEY PID GROUP NOTED [CLAIM]             it holds something; NOTED: clock ticks since boot, when it was alive
 *   - KEY                                     it holds nothing any more, or was fenced and has died
 *
 * An unterminated last line was still being written and is ignored. Any other malformed line invalidates the whole
 * file. */
#ifndef PACT_MOUNT_RECORD_H
#define PACT_MOUNT_RECORD_H

#include <sys/types.h>

#include "fs/client/client.h"

struct record;

struct record_holder {
    uint64_t key;
    pid_t pid, group; /* Either may be 0. */
    /* A time (process_now) at which it was alive. A process with this pid that started later is another one. */
    uint64_t noted;
    uint64_t claim; /* What it holds (claim.h), or 0. */
};

/* Finds the directory of this user's records, and creates it if necessary. Returns false if there is none that only
 * this user can change. */
bool record_directory(char *path, size_t cap);

/* Reads the record that a killed pactfs left. An unusable one is logged and ignored. It never returns NULL: if there is
 * no directory to write to, it logs that and records nothing. */
struct record *record_open(const char *servers, const char *mountpoint);
/* Does the same for a worker that continues the session with this nonce, which may be NULL. A record of that session is
 * taken even if it is locked: a killed worker keeps its lock for as long as cgroup v1 freezes its container.
 * With a nonce, the file stays unchanged until record_end_restore, because this worker may die before it has noted all
 * holders. */
struct record *record_continue(const char *servers, const char *mountpoint, const uint8_t *nonce);
/* Frees the record. With `clean` it also removes the file, if a session was recorded. */
void record_close(struct record *record, bool clean);

/* These return the previous pactfs's session (0: none) and holders. The results are borrowed until record_close. */
const struct client_identity *record_previous(const struct record *record);
size_t record_previous_holders(const struct record *record, const struct record_holder **list);

/* Rewrites the file with this session and the current holders, unless the session is already recorded. */
void record_begin(struct record *record, const struct client_identity *session);
/* Rewrites the file. Call it when each holder of the previous worker is noted again or fenced. */
void record_end_restore(struct record *record);
/* Files the record under these names from now on. A takeover can change both. */
void record_move(struct record *record, const char *servers, const char *mountpoint);
/* Any thread may call these. */
void record_add(struct record *record, const struct record_holder *holder);
void record_remove(struct record *record, uint64_t key);

#endif
