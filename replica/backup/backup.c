#include "replica/backup/backup.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/base/hash.h"
#include "replica/state/base/wire.h"
#include "replica/state/load/loader.h"

enum {
    MAGIC_BYTES = 8,
    FILE_HEAD_BYTES = MAGIC_BYTES + sizeof(uint32_t),
    BLOCK_HEAD_BYTES = sizeof(uint32_t) + sizeof(uint64_t),
    INFO_BYTES = 3 * sizeof(uint64_t) + CLUSTER_ID_BYTES
};

/* --- writing --- */

/* Returns false with errno set if writing fails. */
static bool put_block(FILE *to, struct bytes content, uint64_t *chain)
{
    uint8_t head[BLOCK_HEAD_BYTES];
    struct writer out = {head};
    *chain = hash_bytes(content.at, content.len, *chain);
    put_u32(&out, (uint32_t)content.len);
    put_u64(&out, *chain);
    return fwrite(head, 1, sizeof head, to) == sizeof head && fwrite(content.at, 1, content.len, to) == content.len;
}

static bool put_head(FILE *to, const struct state *state, int64_t taken_ns, uint64_t *chain)
{
    uint8_t head[FILE_HEAD_BYTES], info[INFO_BYTES];
    struct writer out = {head}, info_out = {info};
    put_bytes(&out, BACKUP_MAGIC, MAGIC_BYTES);
    put_u32(&out, BACKUP_FORMAT);
    put_u64(&info_out, state_zxid(state));
    put_u64(&info_out, state_nodes(state));
    put_i64(&info_out, taken_ns);
    put_bytes(&info_out, state_cluster(state), CLUSTER_ID_BYTES);
    return fwrite(head, 1, sizeof head, to) == sizeof head && put_block(to, (struct bytes){info, sizeof info}, chain);
}

int backup_write(struct state *state, int64_t taken_ns, FILE *to)
{
    struct snapshot_cursor *cursor = snapshot_begin(state);
    uint8_t *block = malloc(BACKUP_BLOCK_BYTES);
    uint64_t chain = 0;
    assert(cursor != NULL && block != NULL);
    bool written = put_head(to, state, taken_ns, &chain);
    for (size_t len = 1; written && len > 0;) { /* The loop also writes the final empty block. */
        len = snapshot_read(cursor, block, BACKUP_BLOCK_BYTES);
        written = put_block(to, (struct bytes){block, len}, &chain);
    }
    written = written && fflush(to) == 0;
    free(block);
    snapshot_end(cursor);
    return written ? ERR_OK : ERR_IO;
}

/* --- reading --- */

struct backup_reader {
    FILE *from;
    uint64_t chain, offset; /* `offset` is the position in the file, in bytes. */
    uint8_t *block;
    char *text;
    size_t text_len;
};

static int damaged(const struct backup_reader *reader, const char *what)
{
    return error_say(ERR_CORRUPT, reader->text, reader->text_len, "the backup is damaged at offset %" PRIu64 ": %s",
                     reader->offset, what);
}

static int read_exactly(struct backup_reader *reader, void *to, size_t len)
{
    size_t got = fread(to, 1, len, reader->from);
    if (got == len) {
        reader->offset += len;
        return ERR_OK;
    }
    if (!ferror(reader->from))
        return damaged(reader, "the rest is missing");
    return error_say(ERR_IO, reader->text, reader->text_len, "%s", strerror(errno));
}

static int read_block(struct backup_reader *reader, size_t *len)
{
    uint8_t head[BLOCK_HEAD_BYTES];
    int code = read_exactly(reader, head, sizeof head);
    if (code != ERR_OK)
        return code;
    struct reader in = {head, sizeof head, false};
    *len = get_u32(&in);
    if (*len > BACKUP_BLOCK_BYTES)
        return damaged(reader, "a block is too long");
    code = read_exactly(reader, reader->block, *len);
    if (code != ERR_OK)
        return code;
    reader->chain = hash_bytes(reader->block, *len, reader->chain);
    return reader->chain == get_u64(&in) ? ERR_OK
                                         : damaged(reader, "the block before this offset has a wrong checksum");
}

/* Returns the program that has compressed a file with this beginning, or NULL. */
static const char *find_compressor(const uint8_t head[FILE_HEAD_BYTES])
{
    static const struct {
        const char *program, *magic;
    } formats[] = {
        {"gzip", "\037\213"}, {"xz", "\3757zXZ"}, {"zstd", "(\265/\375"}, {"bzip2", "BZh"}, {"lz4", "\004\"M\030"}};
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++)
        if (memcmp(head, formats[i].magic, strlen(formats[i].magic)) == 0)
            return formats[i].program;
    return NULL;
}

/* Reports that the file is not a backup. Files of a data directory get their own message, as they are a likely mix-up.
 */
static int no_backup(const struct backup_reader *reader, const uint8_t *head)
{
    const char *compressor = find_compressor(head);
    if (compressor != NULL)
        return error_say(ERR_BAD_FORMAT, reader->text, reader->text_len,
                         "this file is compressed: unpack it first with `%s -d`", compressor);
    /* The store's magic follows a checksum (replica/store/format.h). */
    bool of_store = memcmp(head + MAGIC_BYTES, "PACT", 4) == 0;
    return error_say(ERR_BAD_FORMAT, reader->text, reader->text_len,
                     "no backup was found in this file%s: create one with `pactctl backup FILE`",
                     of_store ? ", which is part of a data directory" : "");
}

static int read_file_head(struct backup_reader *reader, struct backup_info *info)
{
    uint8_t head[FILE_HEAD_BYTES];
    size_t len;
    int code = read_exactly(reader, head, sizeof head);
    if (code != ERR_OK)
        return code;
    if (memcmp(head, BACKUP_MAGIC, MAGIC_BYTES) != 0)
        return no_backup(reader, head);
    struct reader in = {head + MAGIC_BYTES, sizeof head - MAGIC_BYTES, false};
    uint32_t format = get_u32(&in);
    if (format != BACKUP_FORMAT)
        return error_say(ERR_BAD_FORMAT, reader->text, reader->text_len,
                         "the backup has format %" PRIu32 ", but this program reads only format %d", format,
                         BACKUP_FORMAT);
    code = read_block(reader, &len);
    if (code != ERR_OK)
        return code;
    in = (struct reader){reader->block, len, false};
    info->zxid = get_u64(&in);
    info->nodes = get_u64(&in);
    info->taken_ns = get_i64(&in);
    get_copy(&in, info->cluster, sizeof info->cluster);
    return in.bad || in.left > 0 ? damaged(reader, "its description has the wrong length") : ERR_OK;
}

static int read_snapshot(struct backup_reader *reader, struct snapshot_loader *loader)
{
    for (;;) {
        size_t len;
        int code = read_block(reader, &len);
        if (code != ERR_OK || len == 0)
            return code;
        code = loader_feed(loader, reader->block, len);
        if (code == ERR_BAD_FORMAT)
            snprintf(reader->text, reader->text_len,
                     "the backup has a newer state version than this program supports (%d)", STATE_VERSION);
        else if (code != ERR_OK)
            return damaged(reader, "it contains an invalid record");
        if (code != ERR_OK)
            return code;
    }
}

static int read_state(struct backup_reader *reader, const struct backup_info *info, struct state **state)
{
    struct snapshot_loader *loader = loader_new();
    int code = read_snapshot(reader, loader);
    if (code == ERR_OK && getc(reader->from) != EOF)
        code = damaged(reader, "there is data after its end");
    if (code == ERR_OK && loader_finish(loader, state) != ERR_OK)
        code = damaged(reader, "its znodes do not form a valid tree");
    if (code != ERR_OK) {
        loader_free(loader);
        return code;
    }
    if (state_zxid(*state) == info->zxid && state_nodes(*state) == info->nodes)
        return ERR_OK;
    state_free(*state);
    *state = NULL;
    return damaged(reader, "its description does not match its tree");
}

int backup_read(FILE *from, struct backup_info *info, struct state **state, char *text, size_t text_len)
{
    struct backup_reader reader = {
        .from = from, .block = malloc(BACKUP_BLOCK_BYTES), .text = text, .text_len = text_len};
    assert(reader.block != NULL);
    *state = NULL;
    int code = read_file_head(&reader, info);
    if (code == ERR_OK)
        code = read_state(&reader, info, state);
    free(reader.block);
    return code;
}

bool backup_read_info(FILE *from, struct backup_info *info)
{
    char text[256];
    struct backup_reader reader = {
        .from = from, .block = mem_alloc(BACKUP_BLOCK_BYTES), .text = text, .text_len = sizeof text};
    const int code = read_file_head(&reader, info);
    free(reader.block);
    return code == ERR_OK;
}
