/* sqlite_wal.h - keeps the write-ahead log of an SQLite database on one host at a time.
 *
 * The log's index is a shared mapping of the file NAME-shm, and hosts share no memory. Each user of the index holds a
 * shared lock on byte 128 of that file. A new user first tests that byte with F_GETLK. If the byte is free, the user
 * rebuilds the index from the log. If it is locked exclusively, the user tries again later.
 *
 * So another session's shared lock is reported as exclusive. That is not enough, because another host can get in
 * between the test and the lock. A shared lock that is granted beside another session's is therefore given back. */
#ifndef PACT_SQLITE_WAL_H
#define PACT_SQLITE_WAL_H

#include "fs/mount/base/mount.h"

/* Returns whether `op` is about that byte alone, and the view shows that another session uses the index. It then sets
 * *user to that session's lock, and logs the reason once for each database. It takes client_lock. */
bool sqlite_wal_is_used_elsewhere(struct mount *mount, const struct op_lock *op, struct lock_info *user);

#endif
