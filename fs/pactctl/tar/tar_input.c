#include "fs/pactctl/tar/tar_input.h"

#define ZLIB_CONST
#include <archive.h>
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>
#include <zlib.h>

#include "fs/pactctl/tar/tar_block.h"
#include "fs/pactctl/tar/zstd_frames.h"
#include "proto/base/limits.h"
#include "proto/base/little_endian.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"

enum {
    BUFFER_BYTES = 64 * 1024,
    HEAD_BYTES = 64, /* This covers the header of zstd, and that of lzop with the sizes of its first block. */
    LAYERS_MAX = 8,  /* A compressed file can contain itself. */
};
#define GZIP_MAGIC "\x1f\x8b"
#define LZOP_MAGIC "\x89LZO"

/* An input is a stack of layers. The lowest reads the file, and each other decompresses the one below it. */
struct tar_input {
    struct tar_input *below;
    /* Returns 0 at the end, or after an error. */
    size_t (*produce)(struct tar_input *input, uint8_t *to, size_t len);
    bool has_ended;
    char *error;    /* An error of a lower layer is the cause, and takes precedence. */
    size_t at, len; /* the part of the buffer that is not taken yet */
    uint8_t buffer[BUFFER_BYTES];

    int fd;
    uint64_t zeros;          /* how many of the file's last bytes were zeros */
    void (*on_sigpipe)(int); /* the disposition from before the input was opened */

    z_stream gzip;
    bool is_between_members; /* A gzip file can have several members. */

    struct archive *archive;
    bool runs_lzop; /* This layer or a lower one does. */
    struct zstd_frames zstd;
    uint64_t feedable; /* libarchive may get so many bytes before the next header of zstd. */
};

/* Returns the next bytes without taking them. They are at least `min_len`, unless the input ends or fails before. */
static struct bytes peek_bytes(struct tar_input *input, size_t min_len)
{
    assert(min_len <= BUFFER_BYTES / 2);
    if (input->len < min_len) {
        memmove(input->buffer, input->buffer + input->at, input->len);
        input->at = 0;
    }
    while (input->len < min_len && !input->has_ended && tar_input_error(input) == NULL) {
        const size_t got = input->produce(input, input->buffer + input->len, BUFFER_BYTES - input->len);
        input->len += got;
        input->has_ended = got == 0;
    }
    return (struct bytes){input->buffer + input->at, input->len};
}

static void skip_bytes(struct tar_input *input, size_t len)
{
    input->at += len;
    input->len -= len;
}

/* --- the file --- */

static size_t produce_from_file(struct tar_input *input, uint8_t *to, size_t len)
{
    const ssize_t got = TEMP_FAILURE_RETRY(read(input->fd, to, len));
    if (got < 0)
        input->error = mem_text(strerror(errno));
    if (got <= 0)
        return 0;
    /* gzip and xz may be padded with any number of zeros. */
    const bool is_zeros = *to == 0 && memcmp(to, to + 1, (size_t)got - 1) == 0;
    input->zeros = is_zeros ? input->zeros + (size_t)got : 0;
    if (input->zeros > LIMIT_TAR_PADDING_BYTES)
        input->error = mem_text(TAR_ENDLESS);
    return (size_t)got;
}

/* --- gzip ---
 *
 * libarchive 3.6 does not verify gzip's checksum. With `gzip -d` as its filter, it refuses bytes after the last member,
 * and hangs on a large file that is compressed twice. So zlib decompresses this format. */

/* Skips padding. Whatever else follows the last member is ignored, as gzip(1) does. */
static bool has_gzip_member(struct tar_input *from)
{
    struct bytes next;
    while ((next = peek_bytes(from, strlen(GZIP_MAGIC))).len > 0 && *(const uint8_t *)next.at == 0)
        skip_bytes(from, 1);
    return bytes_begin_with(next, GZIP_MAGIC);
}

static size_t produce_by_zlib(struct tar_input *input, uint8_t *to, size_t len)
{
    z_stream *gzip = &input->gzip;
    gzip->next_out = to;
    gzip->avail_out = (uInt)len;
    while (gzip->avail_out == len && input->error == NULL) {
        if (input->is_between_members && !has_gzip_member(input->below))
            break;
        const struct bytes next = peek_bytes(input->below, 1);
        gzip->next_in = next.at;
        gzip->avail_in = (uInt)next.len;
        const int code = inflate(gzip, Z_NO_FLUSH);
        skip_bytes(input->below, next.len - gzip->avail_in);
        input->is_between_members = code == Z_STREAM_END;
        if (input->is_between_members)
            inflateReset(gzip);
        else if (code != Z_OK)
            input->error = mem_text(code == Z_BUF_ERROR ? "its end is missing" : "the compressed data is damaged");
    }
    return len - gzip->avail_out;
}

static void begin_zlib(struct tar_input *input)
{
    enum { GZIP_WINDOW = 16 + MAX_WBITS };
    input->produce = produce_by_zlib;
    if (inflateInit2(&input->gzip, GZIP_WINDOW) != Z_OK)
        abort(); /* There is no memory. */
}

/* --- all other compressions --- */

static la_ssize_t feed_libarchive(struct archive *archive, void *arg, const void **at)
{
    struct tar_input *input = arg;
    const struct bytes next = peek_bytes(input->below, ZSTD_HEADER_BYTES);
    (void)archive;
    if (input->feedable == 0)
        input->feedable = zstd_frames_advance(&input->zstd, next);
    const size_t len = (size_t)number_min(next.len, input->feedable);
    input->feedable -= len;
    skip_bytes(input->below, len);
    *at = next.at;
    return (la_ssize_t)len;
}

static size_t note_archive_error(struct tar_input *input)
{
    const char *cause = archive_error_string(input->archive);
    input->error = mem_format("it cannot be decompressed: %s", cause != NULL ? cause : "the data is damaged");
    return 0;
}

static size_t produce_by_libarchive(struct tar_input *input, uint8_t *to, size_t len)
{
    const la_ssize_t got = archive_read_data(input->archive, to, len);
    return got >= 0 ? (size_t)got : note_archive_error(input);
}

/* libarchive recognises lzma only with a common size of the dictionary. xz(1) writes others too, of up to 1.5 GiB. */
static bool is_lzma(struct bytes head)
{
    enum { DEFAULT_PARAMETERS = 0x5d, DICTIONARY_MAX_BYTES = 3 << 29 };
    const uint8_t *at = head.at;
    return head.len > 4 && at[0] == DEFAULT_PARAMETERS && at[1] == 0 && le_get(at + 1, 4) <= DICTIONARY_MAX_BYTES;
}

/* Returns whether a filter has recognised the bytes. If none has, they pass through. */
static bool begin_libarchive(struct tar_input *input, struct bytes head)
{
    static int (*const supports[])(struct archive *) = {
        archive_read_support_filter_bzip2, archive_read_support_filter_compress, archive_read_support_filter_lz4,
        archive_read_support_filter_lzip,  archive_read_support_filter_lzma,     archive_read_support_filter_uu,
        archive_read_support_filter_xz,    archive_read_support_filter_zstd,     archive_read_support_format_empty,
        archive_read_support_format_raw};
    struct archive_entry *entry;
    input->produce = produce_by_libarchive;
    input->archive = mem_check(archive_read_new());
    input->feedable = zstd_frames_advance(&(struct zstd_frames){0}, head) > 0 ? 0 : UINT64_MAX;
    for (size_t i = 0; i < sizeof supports / sizeof *supports; i++)
        supports[i](input->archive);
    if (is_lzma(head))
        archive_read_append_filter(input->archive, ARCHIVE_FILTER_LZMA);
    if (bytes_begin_with(head, LZOP_MAGIC)) { /* With so long a signature, the filter does not match its own output. */
        input->runs_lzop = true;
        archive_read_support_filter_program_signature(input->archive, "lzop -d", head.at, head.len);
    }
    int code = archive_read_open(input->archive, input, NULL, feed_libarchive, NULL);
    if (code == ARCHIVE_OK)
        code = archive_read_next_header(input->archive, &entry);
    input->has_ended = code != ARCHIVE_OK;
    if (code < ARCHIVE_OK)
        note_archive_error(input);
    return archive_filter_count(input->archive) > 1;
}

/* --- the input --- */

/* The test for a tar header comes first, because the first name in an archive can begin like a compressed file. */
static struct tar_input *add_layers(struct tar_input *input)
{
    for (unsigned count = 0; count < LAYERS_MAX && !tar_input_is_archive(input); count++) {
        struct bytes head = peek_bytes(input, HEAD_BYTES);
        head.len = (size_t)number_min(head.len, HEAD_BYTES);
        struct tar_input *below = input;
        input = mem_new(sizeof *input);
        input->below = below;
        input->runs_lzop = below->runs_lzop;
        if (input->runs_lzop && bytes_begin_with(head, LZOP_MAGIC)) { /* libarchive would hang. */
            input->error = mem_text("it is compressed twice with lzop");
            break;
        }
        if (bytes_begin_with(head, GZIP_MAGIC))
            begin_zlib(input);
        else if (!begin_libarchive(input, head))
            break;
    }
    return input;
}

/* Unlike SIG_IGN, a handler is not inherited by the program that libarchive starts. */
static void survive_sigpipe(int number)
{
    (void)number;
}

struct tar_input *tar_input_open(const char *path)
{
    struct tar_input *input = mem_new(sizeof *input);
    /* libarchive writes to lzop(1) through a pipe, and needs its exit status. */
    input->on_sigpipe = signal(SIGPIPE, survive_sigpipe);
    signal(SIGCHLD, SIG_DFL);
    input->produce = produce_from_file;
    input->fd = strcmp(path, "-") == 0 ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0) : open(path, O_RDONLY | O_CLOEXEC);
    if (input->fd < 0)
        input->error = mem_text(strerror(errno));
    return add_layers(input);
}

size_t tar_input_peek(struct tar_input *input, void *to, size_t len)
{
    const struct bytes next = peek_bytes(input, len);
    len = (size_t)number_min(len, next.len);
    memcpy(to, next.at, len);
    return len;
}

size_t tar_input_read(struct tar_input *input, void *to, size_t len)
{
    size_t done = 0;
    for (size_t got = 1; done < len && got > 0 && tar_input_error(input) == NULL; done += got) {
        got = tar_input_peek(input, (uint8_t *)to + done, (size_t)number_min(len - done, BUFFER_BYTES / 2));
        skip_bytes(input, got);
    }
    return done;
}

bool tar_input_is_archive(struct tar_input *input)
{
    struct tar_block first;
    return tar_input_peek(input, &first, sizeof first) == sizeof first &&
           (tar_is_header(&first) || tar_is_zeros(&first));
}

const char *tar_input_error(const struct tar_input *input)
{
    const char *cause = input->below != NULL ? tar_input_error(input->below) : NULL;
    return cause != NULL ? cause : input->error;
}

void tar_input_close(struct tar_input *input)
{
    archive_read_free(input->archive);
    inflateEnd(&input->gzip);
    if (input->below != NULL) {
        tar_input_close(input->below);
    } else {
        signal(SIGPIPE, input->on_sigpipe);
        if (input->fd >= 0)
            close(input->fd);
    }
    free(input->error);
    free(input);
}
