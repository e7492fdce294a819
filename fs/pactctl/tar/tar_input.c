#include "fs/pactctl/tar/tar_input.h"

#include <archive.h>
#include <fcntl.h>
#include <unistd.h>
#include <zlib.h>

#include "fs/pactctl/tar/tar_block.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"

enum { READ_BYTES = 64 * 1024, ERROR_BYTES = 256, GZIP_WINDOW = 16 + MAX_WBITS };
static const uint8_t gzip_magic[] = {0x1f, 0x8b}, zstd_magic[] = {0x28, 0xb5, 0x2f, 0xfd};

/* The position of the input within zstd's frames. */
struct zstd_place {
    bool is_followed; /* The input is zstd, and all its frames so far were ordinary ones. */
    bool is_in_frame, has_checksum;
    size_t left; /* bytes up to the next header of a frame or a block */
};

struct tar_input {
    int fd;
    bool owns_fd;
    size_t (*decode)(struct tar_input *input, uint8_t *to, size_t len); /* returns 0 at the end or on an error */
    z_stream gzip;
    bool is_between_streams; /* A gzip file can have several streams. */
    struct archive *archive; /* the reader for any other compression */
    struct zstd_place zstd;
    char error[ERROR_BYTES];
    size_t at, len; /* the part of the buffer that is not used yet */
    uint8_t buffer[READ_BYTES];
};

static size_t note_error(struct tar_input *input, const char *error)
{
    if (*input->error == '\0')
        snprintf(input->error, sizeof input->error, "%s", error != NULL ? error : "the compressed data is damaged");
    return 0;
}

/* Reads until the buffer has `least` bytes or the file ends. Returns whether it has any. */
static bool fill_buffer(struct tar_input *input, size_t least)
{
    if (input->len < least) {
        memmove(input->buffer, input->buffer + input->at, input->len);
        input->at = 0;
    }
    while (input->len < least) {
        const ssize_t got = read(input->fd, input->buffer + input->len, sizeof input->buffer - input->len);
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0)
            note_error(input, strerror(errno));
        if (got <= 0)
            break;
        input->len += (size_t)got;
    }
    return input->len > 0;
}

static const uint8_t *use_buffer(struct tar_input *input, size_t len)
{
    input->at += len;
    input->len -= len;
    return input->buffer + input->at - len;
}

static size_t decode_plain(struct tar_input *input, uint8_t *to, size_t len)
{
    if (!fill_buffer(input, 1))
        return 0;
    len = (size_t)number_min(len, input->len);
    memcpy(to, use_buffer(input, len), len);
    return len;
}

/* libarchive does not verify gzip's checksum, and would give damaged content. What follows the last stream is padding.
 */
static size_t decode_gzip(struct tar_input *input, uint8_t *to, size_t len)
{
    z_stream *gzip = &input->gzip;
    const uInt room = (uInt)number_min(len, READ_BYTES);
    gzip->next_out = to;
    for (gzip->avail_out = room; gzip->avail_out == room;) {
        const bool has_more = fill_buffer(input, 1);
        if (input->is_between_streams && (!has_more || input->buffer[input->at] != *gzip_magic))
            return 0;
        if (input->is_between_streams)
            inflateReset(gzip);
        gzip->next_in = input->buffer + input->at;
        gzip->avail_in = (uInt)input->len;
        const int code = inflate(gzip, Z_NO_FLUSH);
        use_buffer(input, input->len - gzip->avail_in);
        if (code != Z_OK && code != Z_STREAM_END)
            return note_error(input, code == Z_BUF_ERROR ? "its end is missing" : NULL);
        input->is_between_streams = code == Z_STREAM_END;
    }
    return room - gzip->avail_out;
}

/* Notes the length of the frame header or the block that begins at `at`. RFC 8878 has the layout. */
static void measure_zstd_part(struct zstd_place *zstd, const uint8_t *at)
{
    enum { BLOCK_HEADER_BYTES = 3, CHECKSUM_BYTES = 4, REPEATED_BYTE = 1 };
    static const uint8_t dictionary_bytes[] = {0, 1, 2, 4}, size_bytes[] = {0, 2, 4, 8};
    if (zstd->is_in_frame) {
        const uint64_t header = le_get(at, BLOCK_HEADER_BYTES);
        zstd->is_in_frame = (header & 1) == 0;
        zstd->left = BLOCK_HEADER_BYTES + ((header >> 1 & 3) == REPEATED_BYTE ? 1 : (size_t)(header >> 3));
        zstd->left += !zstd->is_in_frame && zstd->has_checksum ? CHECKSUM_BYTES : 0;
        return;
    }
    const uint8_t flags = at[sizeof zstd_magic];
    const bool is_one_segment = (flags & 0x20) != 0, has_one_more_byte = !is_one_segment || flags >> 6 == 0;
    zstd->is_followed = memcmp(at, zstd_magic, sizeof zstd_magic) == 0;
    zstd->is_in_frame = true;
    zstd->has_checksum = (flags & 4) != 0;
    zstd->left = sizeof zstd_magic + 1 + has_one_more_byte + dictionary_bytes[flags & 3] + size_bytes[flags >> 6];
}

/* bsdtar pads what it writes to a pipe with zeros, and the decoder of zstd refuses those. Returns how many bytes of the
 * buffer certainly come before the padding. */
static size_t limit_to_zstd_frames(struct tar_input *input)
{
    struct zstd_place *zstd = &input->zstd;
    if (zstd->left == 0) {
        if (!fill_buffer(input, sizeof zstd_magic + 1) || (!zstd->is_in_frame && input->buffer[input->at] == 0))
            return 0;
        measure_zstd_part(zstd, input->buffer + input->at);
    }
    const size_t len = (size_t)number_min(zstd->left, input->len);
    zstd->left -= len;
    return len;
}

static la_ssize_t feed_libarchive(struct archive *archive, void *arg, const void **at)
{
    struct tar_input *input = arg;
    (void)archive;
    fill_buffer(input, 1);
    const size_t len = input->zstd.is_followed ? limit_to_zstd_frames(input) : input->len;
    *at = use_buffer(input, len);
    return (la_ssize_t)len;
}

static size_t decode_other(struct tar_input *input, uint8_t *to, size_t len)
{
    const la_ssize_t got = archive_read_data(input->archive, to, len);
    return got >= 0 ? (size_t)got : note_error(input, archive_error_string(input->archive));
}

/* Bytes that no filter knows pass through, and the parser refuses them. */
static void begin_other(struct tar_input *input)
{
    static int (*const supports[])(struct archive *) = {
        archive_read_support_filter_bzip2, archive_read_support_filter_compress, archive_read_support_filter_lz4,
        archive_read_support_filter_lzip,  archive_read_support_filter_lzma,     archive_read_support_filter_lzop,
        archive_read_support_filter_uu,    archive_read_support_filter_xz,       archive_read_support_filter_zstd,
        archive_read_support_filter_gzip,  archive_read_support_format_raw};
    struct archive_entry *entry;
    input->archive = mem_check(archive_read_new());
    input->decode = decode_other;
    input->zstd.is_followed = memcmp(input->buffer, zstd_magic, sizeof zstd_magic) == 0;
    for (size_t i = 0; i < sizeof supports / sizeof *supports; i++)
        supports[i](input->archive);
    if (archive_read_open(input->archive, input, NULL, feed_libarchive, NULL) != ARCHIVE_OK ||
        archive_read_next_header(input->archive, &entry) != ARCHIVE_OK)
        note_error(input, archive_error_string(input->archive));
}

/* The test for a tar header comes first, because the first name in an archive can begin like a compressed file. */
static void choose_decoder(struct tar_input *input)
{
    struct tar_block first;
    if (!fill_buffer(input, sizeof first))
        return;
    memcpy(&first, input->buffer, sizeof first);
    if (tar_is_header(&first) || tar_is_zeros(&first))
        return;
    if (memcmp(input->buffer, gzip_magic, sizeof gzip_magic) != 0) {
        begin_other(input);
        return;
    }
    if (inflateInit2(&input->gzip, GZIP_WINDOW) != Z_OK)
        abort(); /* There is no memory. */
    input->decode = decode_gzip;
}

struct tar_input *tar_input_open(const char *path)
{
    struct tar_input *input = mem_new(sizeof *input);
    input->decode = decode_plain;
    input->owns_fd = strcmp(path, "-") != 0;
    input->fd = input->owns_fd ? open(path, O_RDONLY | O_CLOEXEC) : STDIN_FILENO;
    if (input->fd < 0)
        note_error(input, strerror(errno));
    else
        choose_decoder(input);
    return input;
}

size_t tar_input_read(struct tar_input *input, void *to, size_t len)
{
    size_t done = 0;
    for (size_t got = 1; done < len && got > 0 && *input->error == '\0'; done += got)
        got = input->decode(input, (uint8_t *)to + done, len - done);
    return done;
}

const char *tar_input_error(const struct tar_input *input)
{
    return *input->error != '\0' ? input->error : NULL;
}

void tar_input_close(struct tar_input *input)
{
    if (input->decode == decode_gzip)
        inflateEnd(&input->gzip);
    if (input->archive != NULL)
        archive_read_free(input->archive);
    if (input->owns_fd && input->fd >= 0)
        close(input->fd);
    free(input);
}

bool tar_is_archive(const char *path)
{
    struct tar_block first;
    struct tar_input *input = tar_input_open(path);
    const bool has_block = tar_input_read(input, &first, sizeof first) == sizeof first;
    tar_input_close(input);
    return has_block && (tar_is_header(&first) || tar_is_zeros(&first));
}
