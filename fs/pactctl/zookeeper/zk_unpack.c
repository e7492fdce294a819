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

enum { PIECE_BYTES = 64 * 1024 };

static bool is_padding(const struct zk_file *file, const uint8_t *piece, size_t len)
{
    const bool is_log = file->len >= PIECE_BYTES && memcmp(file->at, "ZKLG", strlen("ZKLG")) == 0;
    return is_log && piece[0] == 0 && memcmp(piece, piece + 1, len - 1) == 0;
}

/* ZooKeeper pads a log with up to 64 MiB of zeros, so zeros are stored only when something follows them. Returns the
 * last result of gzread. */
static int read_pieces(gzFile from, struct zk_file *file)
{
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    size_t capacity = 0, zeros = 0;
    int got;
    while ((got = gzread(from, piece, PIECE_BYTES)) > 0) {
        const size_t len = (size_t)got;
        if (is_padding(file, piece, len)) {
            zeros += len;
            continue;
        }
        file->at = mem_reserve(file->at, &capacity, file->len + zeros + len, 1);
        memset(file->at + file->len, 0, zeros);
        memcpy(file->at + file->len + zeros, piece, len);
        file->len += zeros + len;
        zeros = 0;
    }
    zeros = zeros < PIECE_BYTES ? zeros : PIECE_BYTES; /* The reader must see that there was padding. */
    file->at = mem_grow(file->at, file->len + zeros + 1);
    memset(file->at + file->len, 0, zeros);
    file->len += zeros;
    free(piece);
    return got;
}

/* zlib reads a plain file as it is. */
static const char *read_all(const char *path, struct zk_file *file)
{
    gzFile from = gzopen(path, "rb");
    if (from == NULL)
        return errno == 0 ? "out of memory" : strerror(errno);
    const int got = read_pieces(from, file);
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
