#include "fs/pactctl/zookeeper/zk_unpack.h"

#include <errno.h>
#include <snappy-c.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "proto/jute/jute.h"

static const char damaged[] = "the compressed file is damaged, or its name has the wrong suffix";

void zk_file_free(struct zk_file *file)
{
    free(file->at);
    *file = (struct zk_file){0};
}

/* --- Snappy --- */

const char *snappy_unpack(const uint8_t *from, size_t len, struct zk_file *to)
{
    size_t size;
    *to = (struct zk_file){0};
    /* Snappy needs at least three bytes to encode 64, so a damaged size cannot take much more memory than the file. */
    if (snappy_uncompressed_length((const char *)from, len, &size) != SNAPPY_OK || size / 64 > len)
        return damaged;
    to->at = malloc(size + 1);
    if (to->at == NULL)
        return "out of memory";
    if (snappy_uncompress((const char *)from, len, (char *)to->at, &size) != SNAPPY_OK)
        return damaged;
    to->len = size;
    return NULL;
}

/* Decompresses the stream format of Java's Snappy library: a header of 16 bytes, then blocks with a length prefix. */
static const char *unpack_blocks(const struct zk_file *packed, struct zk_file *file)
{
    static const uint8_t magic[8] = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0};
    if (packed->len < 16 || memcmp(packed->at, magic, sizeof magic) != 0)
        return damaged;
    struct jute_reader reader = {packed->at + 16, packed->len - 16, false};
    size_t capacity = 0;
    while (reader.left > 0) {
        const struct jute_bytes bytes = jute_read_bytes(&reader);
        struct zk_file block;
        const char *wrong = bytes.len < 0 ? damaged : snappy_unpack(bytes.at, (size_t)bytes.len, &block);
        if (bytes.len >= 0 && wrong == NULL) {
            file->at = mem_reserve(file->at, &capacity, file->len + block.len, 1);
            memcpy(file->at + file->len, block.at, block.len);
            file->len += block.len;
        }
        if (bytes.len >= 0)
            zk_file_free(&block);
        if (wrong != NULL)
            return wrong;
    }
    return NULL;
}

/* --- files --- */

/* zlib reads a plain file as it is. */
static const char *read_all(const char *path, struct zk_file *file)
{
    gzFile from = gzopen(path, "rb");
    if (from == NULL)
        return errno == 0 ? "out of memory" : strerror(errno);
    size_t capacity = 0;
    int got;
    do {
        file->at = mem_reserve(file->at, &capacity, file->len + MIB, 1);
        got = gzread(from, file->at + file->len, MIB);
        file->len += got > 0 ? (size_t)got : 0;
    } while (got > 0);
    const int closed = gzclose(from); /* Z_BUF_ERROR means that a compressed file is truncated. */
    if (got < 0 || closed == Z_BUF_ERROR)
        return damaged;
    return closed == Z_OK ? NULL : "the file cannot be read";
}

static bool ends_with(const char *text, const char *end)
{
    const size_t len = strlen(text), end_len = strlen(end);
    return len >= end_len && strcmp(text + len - end_len, end) == 0;
}

const char *zk_file_read(const char *path, struct zk_file *file)
{
    *file = (struct zk_file){0};
    const char *wrong = read_all(path, file);
    if (wrong == NULL && ends_with(path, ".snappy")) {
        struct zk_file packed = *file;
        *file = (struct zk_file){0};
        wrong = unpack_blocks(&packed, file);
        zk_file_free(&packed);
    }
    if (wrong != NULL)
        zk_file_free(file);
    return wrong;
}
