/* zk_unpack.h - reads a whole ZooKeeper file into memory. A snapshot may be plain, or compressed with gzip or
 * Snappy. */
#ifndef PACT_ZK_UNPACK_H
#define PACT_ZK_UNPACK_H

#include <stddef.h>
#include <stdint.h>

struct zk_file {
    uint8_t *at; /* zk_file_free frees it. */
    size_t len;
};

/* Reads the file, and decompresses it if its name ends in ".gz" or ".snappy". Most of the zeros at the end of a log are
 * left out. Returns NULL or an error message. */
const char *zk_file_read(const char *path, struct zk_file *file);
void zk_file_free(struct zk_file *file);

/* Decompresses one Snappy block. Returns NULL or an error message. The caller frees `to` in either case. */
const char *snappy_unpack(const uint8_t *from, size_t len, struct zk_file *to);

#endif
