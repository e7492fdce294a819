/* zk_writer.h - writes a ZooKeeper's files: a snapshot znode by znode, a log transaction by transaction. */
#ifndef PACT_TESTS_ZK_WRITER_H
#define PACT_TESTS_ZK_WRITER_H

#include "proto/jute/jute.h"

enum { ZK_WRITER_BYTES = 64 * 1024 };

struct zk_writer {
    uint8_t room[ZK_WRITER_BYTES];
    struct jute_writer writer;
    size_t record; /* in a log: where the current record begins */
};

struct jute_bytes zk_text(const char *text); /* NULL: null */

/* Begins a snapshot with two ACLs. Number 1 is world:anyone, and number 2 lets only digest:bob:x read. -1 also admits
 * everybody. */
void snapshot_begin_file(struct zk_writer *file);
struct zk_sample {
    const char *path, *data;
    int64_t acl, owner;
    int32_t version, creations, aversion;
};
/* Its zxids are 1, 2 and 3 (created, data, children), its times 1000 and 2000 ms. */
void snapshot_znode(struct zk_writer *file, const struct zk_sample *sample);
void snapshot_end_file(struct zk_writer *file);

void log_begin_file(struct zk_writer *file);
/* Begins a transaction at 5000 ms. The caller writes its fields to file->writer, and then ends the transaction. */
void log_begin_txn(struct zk_writer *file, int32_t type, int64_t zxid, int64_t session);
void log_end_txn(struct zk_writer *file);
/* Writes the fields of a create. `creations` counts the parent's created children, including this one. */
void log_create(struct zk_writer *file, const char *path, const char *data, bool ephemeral, int32_t creations);

#endif
