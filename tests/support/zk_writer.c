#include "tests/support/zk_writer.h"

#include <assert.h>
#include <string.h>
#include <zlib.h>

struct jute_bytes zk_text(const char *text)
{
    return text == NULL ? (struct jute_bytes){NULL, -1} : (struct jute_bytes){text, (int32_t)strlen(text)};
}

static void begin(struct zk_writer *file, const char *magic)
{
    file->writer = (struct jute_writer){file->room, sizeof file->room, 4};
    memcpy(file->room, magic, 4);
    jute_write_int(&file->writer, 2);
    jute_write_long(&file->writer, 0);
}

static void write_acl(struct jute_writer *writer, int64_t number, int32_t perms, const char *scheme, const char *id)
{
    jute_write_long(writer, number);
    jute_write_int(writer, 1); /* the length of the list */
    jute_write_acl(writer, &(struct zk_acl){perms, {zk_text(scheme), zk_text(id)}});
}

void snapshot_begin_file(struct zk_writer *file)
{
    begin(file, "ZKSN");
    jute_write_int(&file->writer, 1); /* a session */
    jute_write_long(&file->writer, 0x77);
    jute_write_int(&file->writer, 30000);
    jute_write_int(&file->writer, 2); /* ACL lists */
    write_acl(&file->writer, 1, ZK_ALL, "world", "anyone");
    write_acl(&file->writer, 2, ZK_READ, "digest", "bob:x");
}

void snapshot_znode(struct zk_writer *file, const struct zk_sample *sample)
{
    struct jute_writer *writer = &file->writer;
    jute_write_bytes(writer, zk_text(sample->path));
    jute_write_bytes(writer, zk_text(sample->data));
    jute_write_long(writer, sample->acl);
    jute_write_long(writer, 1);
    jute_write_long(writer, 2);
    jute_write_long(writer, 1000);
    jute_write_long(writer, 2000);
    jute_write_int(writer, sample->version);
    jute_write_int(writer, sample->creations);
    jute_write_int(writer, sample->aversion);
    jute_write_long(writer, sample->owner);
    jute_write_long(writer, 3);
}

/* Writes the checksum of these bytes. */
static void seal(struct jute_writer *writer, const uint8_t *at, size_t len)
{
    jute_write_long(writer, (int64_t)adler32_z(1, at, len));
}

void snapshot_end_file(struct zk_writer *file)
{
    jute_write_bytes(&file->writer, zk_text("/"));
    seal(&file->writer, file->room, file->writer.len);
    jute_write_bytes(&file->writer, zk_text("/"));
    assert(file->writer.len <= file->writer.size);
}

void log_begin_file(struct zk_writer *file)
{
    begin(file, "ZKLG");
}

void log_begin_txn(struct zk_writer *file, int32_t type, int64_t zxid, int64_t session)
{
    jute_write_long(&file->writer, 0); /* The checksum is filled in later. */
    file->record = jute_begin_frame(&file->writer);
    jute_write_long(&file->writer, session);
    jute_write_int(&file->writer, 1);
    jute_write_long(&file->writer, zxid);
    jute_write_long(&file->writer, 5000);
    jute_write_int(&file->writer, type);
}

void log_end_txn(struct zk_writer *file)
{
    const size_t len = file->writer.len - file->record;
    struct jute_writer sum = {file->room, sizeof file->room, file->record - 12};
    jute_end_frame(&file->writer, file->record);
    seal(&sum, file->room + file->record, len);
    assert(file->writer.len < file->writer.size);
    file->room[file->writer.len++] = 'B';
}

void log_create(struct zk_writer *file, const char *path, const char *data, bool ephemeral, int32_t creations)
{
    jute_write_bytes(&file->writer, zk_text(path));
    jute_write_bytes(&file->writer, zk_text(data));
    jute_write_int(&file->writer, 1); /* the length of the list */
    jute_write_acl(&file->writer, &(struct zk_acl){ZK_ALL, {zk_text("world"), zk_text("anyone")}});
    jute_write_flag(&file->writer, ephemeral);
    jute_write_int(&file->writer, creations);
}
