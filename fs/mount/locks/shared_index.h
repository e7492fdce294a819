/* shared_index.h - notices when two hosts use a database whose index is a shared mapping. Hosts share no memory.
 *
 * The index of SQLite's write-ahead log is the file NAME-shm. Each user of the index holds a shared lock on byte 128 of
 * that file. A new user first tests that byte with F_GETLK. If the byte is free, the user rebuilds the index from the
 * log. If it is locked exclusively, the user tries again later.
 *
 * So another session's shared lock is reported as exclusive. That is not enough, because another host can get in
 * between the test and the lock. A shared lock that is granted beside another session's is therefore given back.
 *
 * Each user of LMDB holds a shared lock on byte 0 of the lock table. Readers do so too, and readers work on several
 * hosts. So the mount refuses nothing there, and only warns.
 *
 * Both functions take client_lock, and log one line for each database. */
#ifndef PACT_SHARED_INDEX_H
#define PACT_SHARED_INDEX_H

#include "fs/mount/base/mount.h"

/* Returns whether `op` is about SQLite's byte alone, and the view shows that another session uses the index. It then
 * sets *user to that session's lock. */
bool sqlite_wal_is_used_elsewhere(struct mount *mount, const struct op_lock *op, struct lock_info *user);
/* Warns if the granted lock `op` is that of a user of LMDB, and another session uses the database too. */
void lmdb_warn_if_used_elsewhere(struct mount *mount, const struct op_lock *op);

#endif
