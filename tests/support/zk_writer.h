/* zk_writer.h - writes a ZooKeeper's files: a snapshot znode by znode, a log transaction by transaction. */
#ifndef PACT_TESTS_ZK_WRITER_H
#define PACT_TESTS_ZK_WRITER_H

#include "proto/jute/jute.h"

enum { ZK_WRITER_BYTES = 64 * 1024 };

struct zk_writer {
    uint8_t room[ZK_WRITER_BYTES];
    struct jute_writer writer;
    size_t record; /* of a log: where the record begins that is being written */
};

struct jute_bytes zk_text(const char *text); /* NULL: null */

/* A snapshot with two ACL lists: 1 is world:anyone, 2 lets digest:bob:x read alone; -1 is everybody's, too. */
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
/* The head of a transaction at 5000 ms; the caller writes its fields to file->writer; then the end. */
void log_begin_txn(struct zk_writer *file, int32_t type, int64_t zxid, int64_t session);
void log_end_txn(struct zk_writer *file);
/* The fields of a create. creations: of the parent, with it. */
void log_create(struct zk_writer *file, const char *path, const char *data, bool ephemeral, int32_t creations);

#endif
