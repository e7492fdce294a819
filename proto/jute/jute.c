#include "proto/jute/jute.h"

#include <string.h>

const char *zk_error_name(int32_t error)
{
    switch (error) {
#define X(name, number)                                                                                                \
    case number:                                                                                                       \
        return #name;
        ZK_ERROR_TABLE(X)
#undef X
    default:
        return "UNKNOWN";
    }
}

/* --- reading --- */

/* Consumes the next `len` bytes. Returns NULL and marks the reader as bad if fewer are left. */
static const uint8_t *reader_take(struct jute_reader *reader, size_t len)
{
    if (reader->left < len) {
        reader->bad = true;
        reader->left = 0;
        return NULL;
    }
    const uint8_t *at = reader->at;
    reader->at += len;
    reader->left -= len;
    return at;
}

static uint64_t reader_number(struct jute_reader *reader, size_t len)
{
    const uint8_t *at = reader_take(reader, len);
    uint64_t number = 0;
    for (size_t i = 0; at != NULL && i < len; i++)
        number = number << 8 | at[i];
    return number;
}

int32_t jute_read_int(struct jute_reader *reader)
{
    return (int32_t)(uint32_t)reader_number(reader, 4);
}

int64_t jute_read_long(struct jute_reader *reader)
{
    return (int64_t)reader_number(reader, 8);
}

bool jute_read_flag(struct jute_reader *reader)
{
    return reader_number(reader, 1) != 0;
}

int32_t jute_frame_length(const void *at)
{
    struct jute_reader reader = {at, 4, false};
    return jute_read_int(&reader);
}

/* Reads a length or a count. -1 means null, and any lower value marks the reader as bad. */
static int32_t reader_length(struct jute_reader *reader)
{
    const int32_t len = jute_read_int(reader);
    if (len < -1)
        reader_take(reader, SIZE_MAX);
    return reader->bad ? -1 : len;
}

struct jute_bytes jute_read_bytes(struct jute_reader *reader)
{
    const int32_t len = reader_length(reader);
    const void *at = len < 0 ? NULL : reader_take(reader, (size_t)len);
    return at == NULL ? (struct jute_bytes){NULL, -1} : (struct jute_bytes){at, len};
}

static struct zk_id read_id(struct jute_reader *reader)
{
    const struct jute_bytes scheme = jute_read_bytes(reader);
    return (struct zk_id){scheme, jute_read_bytes(reader)};
}

static struct zk_acl read_acl(struct jute_reader *reader)
{
    const int32_t perms = jute_read_int(reader);
    return (struct zk_acl){perms, read_id(reader)};
}

static void skip_text(struct jute_reader *reader)
{
    jute_read_bytes(reader);
}

static void skip_acl(struct jute_reader *reader)
{
    read_acl(reader);
}

static void skip_id(struct jute_reader *reader)
{
    read_id(reader);
}

/*
 * Skips over the items to check that all of them are present. Each item has at least four bytes, so a false count
 * cannot cost more steps than the input has bytes.
 */
static struct jute_list read_list(struct jute_reader *reader, void (*skip_item)(struct jute_reader *reader))
{
    const int32_t count = reader_length(reader);
    const uint8_t *at = reader->at;
    for (int32_t i = 0; i < count && !reader->bad; i++)
        skip_item(reader);
    if (reader->bad || count < 0)
        return (struct jute_list){.count = -1};
    return (struct jute_list){count, at, (size_t)(reader->at - at)};
}

struct jute_list jute_read_texts(struct jute_reader *reader)
{
    return read_list(reader, skip_text);
}

struct jute_list jute_read_acls(struct jute_reader *reader)
{
    return read_list(reader, skip_acl);
}

struct jute_list jute_read_ids(struct jute_reader *reader)
{
    return read_list(reader, skip_id);
}

/* Begins to read the next item of a list, which list_end takes off it. */
static bool list_begin(const struct jute_list *list, struct jute_reader *reader)
{
    *reader = (struct jute_reader){list->at, list->len, false};
    return list->count > 0;
}

static bool list_end(struct jute_list *list, const struct jute_reader *reader)
{
    *list = (struct jute_list){list->count - 1, reader->at, reader->left};
    return !reader->bad;
}

bool jute_next_text(struct jute_list *list, struct jute_bytes *text)
{
    struct jute_reader reader;
    if (!list_begin(list, &reader))
        return false;
    *text = jute_read_bytes(&reader);
    return list_end(list, &reader);
}

bool jute_next_acl(struct jute_list *list, struct zk_acl *acl)
{
    struct jute_reader reader;
    if (!list_begin(list, &reader))
        return false;
    *acl = read_acl(&reader);
    return list_end(list, &reader);
}

/* --- writing --- */

static void writer_put(struct jute_writer *writer, const void *at, size_t len)
{
    if (len > 0 && writer->len <= writer->size && len <= writer->size - writer->len)
        memcpy(writer->at + writer->len, at, len);
    writer->len += len;
}

static void write_number(struct jute_writer *writer, uint64_t number, size_t len)
{
    uint8_t bytes[8];
    for (size_t i = len; i-- > 0; number >>= 8)
        bytes[i] = (uint8_t)number;
    writer_put(writer, bytes, len);
}

void jute_write_int(struct jute_writer *writer, int32_t number)
{
    write_number(writer, (uint32_t)number, 4);
}

void jute_write_long(struct jute_writer *writer, int64_t number)
{
    write_number(writer, (uint64_t)number, 8);
}

void jute_write_flag(struct jute_writer *writer, bool flag)
{
    write_number(writer, flag, 1);
}

void jute_write_encoded(struct jute_writer *writer, struct jute_bytes bytes)
{
    if (bytes.len > 0)
        writer_put(writer, bytes.at, (size_t)bytes.len);
}

void jute_write_bytes(struct jute_writer *writer, struct jute_bytes bytes)
{
    jute_write_int(writer, bytes.len);
    jute_write_encoded(writer, bytes);
}

void jute_write_id(struct jute_writer *writer, const struct zk_id *id)
{
    jute_write_bytes(writer, id->scheme);
    jute_write_bytes(writer, id->id);
}

void jute_write_acl(struct jute_writer *writer, const struct zk_acl *acl)
{
    jute_write_int(writer, acl->perms);
    jute_write_id(writer, &acl->who);
}

void jute_write_list(struct jute_writer *writer, const struct jute_list *list)
{
    jute_write_int(writer, list->count);
    writer_put(writer, list->at, list->len);
}

size_t jute_begin_frame(struct jute_writer *writer)
{
    jute_write_int(writer, 0); /* jute_end_frame puts the length here. */
    return writer->len;
}

void jute_end_frame(struct jute_writer *writer, size_t begun)
{
    struct jute_writer length = {writer->at, writer->size, begun - 4};
    jute_write_int(&length, (int32_t)(writer->len - begun));
}
