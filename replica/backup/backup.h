/*
 * backup.h - a backup file has the state of an ensemble at one zxid. A new ensemble can be founded from it.
 *
 * All numbers are little-endian.
 *
 *     magic   "pactback", u32 format
 *     block   u32 length, u64 checksum, then `length` bytes
 *
 * The checksum is hash_bytes of the block's bytes. Its seed is the checksum of the previous block, or 0 for the first,
 * so that a missing block or a block of another file is detected.
 *
 * The first block describes the backup: u64 zxid, u64 znodes, i64 when it was taken (ns since 1970), and the cluster's
 * id. The next blocks contain a snapshot (replica/state/snapshot.h). A block of length 0 ends the file.
 */
#ifndef PACT_BACKUP_H
#define PACT_BACKUP_H

#include <stdio.h>

#include "replica/state/state.h"

enum { BACKUP_FORMAT = 1, BACKUP_BLOCK_BYTES = 256 * 1024 };
#define BACKUP_MAGIC "pactback"

struct backup_info {
    uint64_t zxid, nodes; /* nodes: as state_nodes */
    int64_t taken_ns;
    uint8_t cluster[CLUSTER_ID_BYTES];
};

/*
 * Writes a whole state and flushes the file. The state must not change meanwhile. Returns ERR_OK, or ERR_IO with errno
 * set.
 */
int backup_write(struct state *state, int64_t taken_ns, FILE *to);

/*
 * Reads and verifies a whole backup, after which the file must end. On success, it fills *info and returns ERR_OK, and
 * the caller owns *state. Otherwise it returns ERR_IO, ERR_CORRUPT or ERR_BAD_FORMAT with a message in `text`.
 */
int backup_read(FILE *from, struct backup_info *info, struct state **state, char *text, size_t text_len);
/* Reads only the description at the start of a backup. Returns false if the file does not begin with one. */
bool backup_read_info(FILE *from, struct backup_info *info);

#endif
