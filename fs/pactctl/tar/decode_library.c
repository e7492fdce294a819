/* decode_library.c - the compressions that a library decodes. A library that cannot begin has no memory. */
#include "fs/pactctl/tar/decoders.h"

#define ZLIB_CONST
#include <bzlib.h>
#include <lz4.h>
#include <lz4frame.h>
#include <lzma.h>
#include <zlib.h>
#include <zstd.h>

#include "proto/base/limits.h"
#include "proto/base/little_endian.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"

enum { MAGIC_BYTES = 4 };

static enum decoded judge(bool is_ended, bool is_well)
{
    return is_ended ? DECODED_END : is_well ? DECODED_MORE : DECODED_DAMAGED;
}

/* --- gzip --- */

static bool is_gzip(struct layer *from)
{
    return layer_begins_with(from, "\x1f\x8b", 2);
}

static void *open_gzip(void)
{
    enum { GZIP_WINDOW = 16 + MAX_WBITS };
    z_stream *stream = mem_new(sizeof *stream);
    if (inflateInit2(stream, GZIP_WINDOW) != Z_OK)
        abort();
    return stream;
}

static enum decoded decode_gzip(void *state, struct layer *from, uint8_t *to, size_t *len)
{
    z_stream *stream = state;
    const struct bytes in = layer_peek(from, 1);
    stream->next_in = in.at;
    stream->avail_in = (uInt)in.len;
    stream->next_out = to;
    stream->avail_out = (uInt)*len;
    const int code = inflate(stream, Z_NO_FLUSH);
    layer_skip(from, in.len - stream->avail_in);
    *len -= stream->avail_out;
    return judge(code == Z_STREAM_END, code == Z_OK || code == Z_BUF_ERROR);
}

static void close_gzip(void *state)
{
    inflateEnd(state);
    free(state);
}

const struct decoder gzip_decoder = {is_gzip, open_gzip, decode_gzip, close_gzip};

/* --- bzip2 --- */

static bool is_bzip2(struct layer *from)
{
    return layer_begins_with(from, "BZh", 3);
}

static void *open_bzip2(void)
{
    bz_stream *stream = mem_new(sizeof *stream);
    if (BZ2_bzDecompressInit(stream, 0, 0) != BZ_OK)
        abort();
    return stream;
}

static enum decoded decode_bzip2(void *state, struct layer *from, uint8_t *to, size_t *len)
{
    bz_stream *stream = state;
    const struct bytes in = layer_peek(from, 1);
    stream->next_in = (char *)in.at;
    stream->avail_in = (unsigned)in.len;
    stream->next_out = (char *)to;
    stream->avail_out = (unsigned)*len;
    const int code = BZ2_bzDecompress(stream);
    layer_skip(from, in.len - stream->avail_in);
    *len -= stream->avail_out;
    return judge(code == BZ_STREAM_END, code == BZ_OK);
}

static void close_bzip2(void *state)
{
    BZ2_bzDecompressEnd(state);
    free(state);
}

const struct decoder bzip2_decoder = {is_bzip2, open_bzip2, decode_bzip2, close_bzip2};

/* --- xz, lzip and lzma --- */

static bool is_xz(struct layer *from)
{
    return layer_begins_with(from,
                             "\xfd"
                             "7zXZ",
                             6);
}

static bool is_lzip(struct layer *from)
{
    return layer_begins_with(from, "LZIP", MAGIC_BYTES);
}

/* The format has no magic number. Its header has a byte of parameters, the dictionary's size, and the data's size if
 * that is known. The programs write only round sizes of dictionaries. */
static bool is_lzma(struct layer *from)
{
    enum { HEADER_BYTES = 13, PARAMETERS = 9 * 5 * 5, DICTIONARY_UNIT_BYTES = 2048, SIZE_BITS = 48 };
    const struct bytes head = layer_peek(from, HEADER_BYTES);
    const uint8_t *at = head.at;
    if (head.len < HEADER_BYTES)
        return false;
    const uint64_t dictionary = le_get(at + 1, 4), size = le_get(at + 5, 8);
    return *at < PARAMETERS && dictionary > 0 && dictionary % DICTIONARY_UNIT_BYTES == 0 &&
           (size == UINT64_MAX || size >> SIZE_BITS == 0);
}

static void *open_liblzma(lzma_ret (*begin)(lzma_stream *stream, uint64_t memory_bytes, uint32_t flags))
{
    lzma_stream *stream = mem_new(sizeof *stream);
    if (begin(stream, (uint64_t)LIMIT_TAR_LZMA_BYTES, 0) != LZMA_OK)
        abort();
    return stream;
}

static lzma_ret begin_lzma(lzma_stream *stream, uint64_t memory_bytes, uint32_t flags)
{
    (void)flags;
    return lzma_alone_decoder(stream, memory_bytes);
}

static void *open_xz(void)
{
    return open_liblzma(lzma_stream_decoder);
}

static void *open_lzip(void)
{
    return open_liblzma(lzma_lzip_decoder);
}

static void *open_lzma(void)
{
    return open_liblzma(begin_lzma);
}

static enum decoded decode_liblzma(void *state, struct layer *from, uint8_t *to, size_t *len)
{
    lzma_stream *stream = state;
    const struct bytes in = layer_peek(from, 1);
    stream->next_in = in.at;
    stream->avail_in = in.len;
    stream->next_out = to;
    stream->avail_out = *len;
    const lzma_ret code = lzma_code(stream, LZMA_RUN);
    layer_skip(from, in.len - stream->avail_in);
    *len -= stream->avail_out;
    if (code == LZMA_MEM_ERROR)
        layer_fail(from, "there is not enough memory to decompress it");
    if (code == LZMA_MEMLIMIT_ERROR)
        layer_fail(from, "its compression has a dictionary of more than 1.5 GiB");
    return judge(code == LZMA_STREAM_END, code == LZMA_OK || code == LZMA_BUF_ERROR);
}

static void close_liblzma(void *state)
{
    lzma_end(state);
    free(state);
}

const struct decoder xz_decoder = {is_xz, open_xz, decode_liblzma, close_liblzma};
const struct decoder lzip_decoder = {is_lzip, open_lzip, decode_liblzma, close_liblzma};
const struct decoder lzma_decoder = {is_lzma, open_lzma, decode_liblzma, close_liblzma};

/* --- zstd --- */

/* zstd and lz4 both have frames that a decoder skips, with the same magic numbers. */
static bool is_skippable_frame(struct layer *from)
{
    const struct bytes head = layer_peek(from, MAGIC_BYTES);
    return head.len >= MAGIC_BYTES &&
           (le_get(head.at, MAGIC_BYTES) & ZSTD_MAGIC_SKIPPABLE_MASK) == ZSTD_MAGIC_SKIPPABLE_START;
}

static bool is_zstd(struct layer *from)
{
    return layer_begins_with(from, "\x28\xb5\x2f\xfd", MAGIC_BYTES) || is_skippable_frame(from);
}

static void *open_zstd(void)
{
    return mem_check(ZSTD_createDStream());
}

static enum decoded decode_zstd(void *state, struct layer *from, uint8_t *to, size_t *len)
{
    const struct bytes next = layer_peek(from, 1);
    ZSTD_inBuffer in = {next.at, next.len, 0};
    ZSTD_outBuffer out = {.size = *len};
    out.dst = to;
    const size_t code = ZSTD_decompressStream(state, &out, &in);
    layer_skip(from, in.pos);
    *len = out.pos;
    if (ZSTD_isError(code))
        layer_fail(from, ZSTD_getErrorName(code)); /* The cause can also be a window that is too large. */
    return judge(code == 0, !ZSTD_isError(code));
}

static void close_zstd(void *state)
{
    ZSTD_freeDStream(state);
}

const struct decoder zstd_decoder = {is_zstd, open_zstd, decode_zstd, close_zstd};

/* --- lz4 --- */

static bool is_lz4(struct layer *from)
{
    return layer_begins_with(from, "\x04\x22\x4d\x18", MAGIC_BYTES) || is_skippable_frame(from);
}

static void *open_lz4(void)
{
    LZ4F_dctx *context = NULL;
    LZ4F_createDecompressionContext(&context, LZ4F_VERSION);
    return mem_check(context);
}

static enum decoded decode_lz4(void *state, struct layer *from, uint8_t *to, size_t *len)
{
    struct bytes in = layer_peek(from, 1);
    const size_t code = LZ4F_decompress(state, to, len, in.at, &in.len, NULL);
    layer_skip(from, in.len);
    return judge(code == 0, !LZ4F_isError(code));
}

static void close_lz4(void *state)
{
    LZ4F_freeDecompressionContext(state);
}

const struct decoder lz4_decoder = {is_lz4, open_lz4, decode_lz4, close_lz4};

/* --- the format of `lz4 -l`: a magic number, and blocks that each follow their size --- */

enum { LEGACY_BLOCK_BYTES = 8 * 1024 * 1024 };

struct legacy_lz4 {
    size_t at, len; /* the part of `block` that is not given out yet */
    char packed[LZ4_COMPRESSBOUND(LEGACY_BLOCK_BYTES)], block[LEGACY_BLOCK_BYTES];
};

static bool is_legacy_lz4(struct layer *from)
{
    return layer_begins_with(from, "\x02\x21\x4c\x18", MAGIC_BYTES);
}

static void *open_legacy_lz4(void)
{
    return mem_new(sizeof(struct legacy_lz4));
}

/* The format has no end marker. It ends before anything that is not the size of a block. */
static enum decoded read_legacy_block(struct legacy_lz4 *lz4, struct layer *from)
{
    while (is_legacy_lz4(from))
        layer_skip(from, MAGIC_BYTES);
    const struct bytes head = layer_peek(from, sizeof(uint32_t));
    const size_t size = head.len < sizeof(uint32_t) ? 0 : (size_t)le_get(head.at, sizeof(uint32_t));
    if (size == 0 || size > sizeof lz4->packed)
        return DECODED_END;
    layer_skip(from, sizeof(uint32_t));
    if (layer_read(from, lz4->packed, size) < size)
        return DECODED_DAMAGED;
    const int len = LZ4_decompress_safe(lz4->packed, lz4->block, (int)size, LEGACY_BLOCK_BYTES);
    lz4->at = 0;
    lz4->len = len > 0 ? (size_t)len : 0;
    return judge(false, len >= 0);
}

static enum decoded decode_legacy_lz4(void *state, struct layer *from, uint8_t *to, size_t *len)
{
    struct legacy_lz4 *lz4 = state;
    const enum decoded decoded = lz4->len > 0 ? DECODED_MORE : read_legacy_block(lz4, from);
    *len = (size_t)number_min(*len, lz4->len);
    memcpy(to, lz4->block + lz4->at, *len);
    lz4->at += *len;
    lz4->len -= *len;
    return decoded;
}

const struct decoder legacy_lz4_decoder = {is_legacy_lz4, open_legacy_lz4, decode_legacy_lz4, free};
