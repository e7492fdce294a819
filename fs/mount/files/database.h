/* database.h - the names that embedded databases give their files.
 *
 *   SQLite   NAME, NAME-journal, NAME-wal, and the index NAME-shm
 *   LMDB     NAME and the lock table NAME-lock; in a directory of their own, data.mdb and lock.mdb
 *   libmdbx  NAME and NAME-lck; in a directory of their own, mdbx.dat and mdbx.lck
 *
 * An environment of Berkeley DB is a directory with any names. Its first shared region is __db.001. */
#ifndef PACT_DATABASE_H
#define PACT_DATABASE_H

#include <stdint.h>

#include "proto/base/bytes.h"

#define SQLITE_INDEX_SUFFIX "-shm"

/* Returns a hash that is equal for the names of one database's files. Any other file is a database of its own. */
uint64_t database_hash(struct bytes name);
bool database_is_sqlite_index(struct bytes name);
bool database_is_lmdb_lock_table(struct bytes name);
bool database_is_berkeley_region(struct bytes name);

#endif
