/* Writes members in a form that GNU tar, bsdtar and Python's tarfile unpack alike, in any locale. */
#include <inttypes.h>
#include <sodium.h>
#include <string.h>

#include "fs/pactctl/tar/tar_block.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"

#define MOST_SECONDS INT64_C(077777777777) /* These are the largest values that fit into a header's fields. */
#define MOST_ID      07777777u

/* The content of a pax header. */
struct records {
    char *at;
    size_t len, capacity;
};

/* --- records --- */

static size_t count_digits(size_t number)
{
    return (size_t)snprintf(NULL, 0, "%zu", number);
}

/* Appends "LENGTH PREFIXKEY=VALUE\n". The length counts its own digits. */
static void append_record(struct records *records, const char *prefix, const char *key, struct bytes value)
{
    const size_t rest = strlen(prefix) + strlen(key) + value.len + strlen(" =\n");
    const size_t len = rest + count_digits(rest + count_digits(rest));
    records->at = mem_check(mem_reserve(records->at, &records->capacity, records->len + len, 1));
    char *to = records->at + records->len;
    to += snprintf(to, len, "%zu %s%s=", len, prefix, key);
    if (value.len > 0)
        memcpy(to, value.at, value.len);
    to[value.len] = '\n';
    records->len += len;
}

static void append_id(struct records *records, const char *key, uint32_t id)
{
    char text[16];
    snprintf(text, sizeof text, "%" PRIu32, id);
    if (id > MOST_ID)
        append_record(records, "", key, bytes_of_text(text));
}

static void append_time(struct records *records, const char *key, int64_t ns)
{
    char text[32];
    const uint64_t amount = ns < 0 ? -(uint64_t)ns : (uint64_t)ns;
    snprintf(text, sizeof text, "%s%" PRIu64 ".%09" PRIu64, ns < 0 ? "-" : "", amount / TAR_NS_PER_SECOND,
             amount % TAR_NS_PER_SECOND);
    append_record(records, "", key, bytes_of_text(text));
}

/* A key ends at its first '=', so that is written as %3D. A '%' that looks like such an escape is written as %25. */
static char *escape_key(const char *name)
{
    char *key = mem_alloc(3 * strlen(name) + 1), *to = key;
    for (; *name != '\0'; name++)
        if (*name == '=' || (*name == '%' && text_hex_digit(name[1]) >= 0 && text_hex_digit(name[2]) >= 0))
            to = stpcpy(to, *name == '=' ? "%3D" : "%25");
        else
            *to++ = *name;
    *to = '\0';
    return key;
}

/* bsdtar decodes escapes only in its own record. There it takes the digits in either case, so every '%' is escaped. */
static void append_bsdtar_xattr(struct records *records, const struct tar_xattr *xattr)
{
    const int variant = sodium_base64_VARIANT_ORIGINAL_NO_PADDING;
    const size_t room = sodium_base64_encoded_len(xattr->value.len, variant);
    char *text = mem_alloc(room), *key = mem_alloc(3 * strlen(xattr->name) + 1), *to = key;
    for (const uint8_t *at = (const uint8_t *)xattr->name; *at != '\0'; at++)
        to += snprintf(to, sizeof "%00", *at <= ' ' || *at > '~' || *at == '%' || *at == '=' ? "%%%02X" : "%c", *at);
    sodium_bin2base64(text, room, xattr->value.len > 0 ? xattr->value.at : "", xattr->value.len, variant);
    append_record(records, TAR_BSDTAR_XATTR_KEY, key, bytes_of_text(text));
    free(key);
    free(text);
}

static void append_xattr(struct records *records, const struct tar_xattr *xattr)
{
    char *key = escape_key(xattr->name);
    append_record(records, xattr->is_comment ? "comment=" : TAR_XATTR_KEY, key, xattr->value);
    if (!xattr->is_comment && strcmp(key, xattr->name) != 0)
        append_bsdtar_xattr(records, xattr);
    free(key);
}

/* --- blocks --- */

static bool write_padded(FILE *to, struct bytes content)
{
    static const char zeros[TAR_BLOCK_BYTES];
    const size_t padding = tar_padding(content.len);
    return content.len == 0 ||
           (fwrite(content.at, 1, content.len, to) == content.len && fwrite(zeros, 1, padding, to) == padding);
}

static void set_octal(char *field, size_t len, uint64_t number)
{
    field[--len] = '\0';
    for (; len > 0; number /= 8)
        field[--len] = (char)('0' + number % 8);
}

/* Writes the header and the data. What does not fit into the header has been written before it. */
static bool write_entry(FILE *to, const struct tar_member *member)
{
    struct tar_block block = {.type = (char)member->type, .magic = TAR_POSIX_MAGIC, .version = {'0', '0'}};
    const int64_t seconds = member->mtime_ns / TAR_NS_PER_SECOND;
    memcpy(block.path, member->path, strnlen(member->path, sizeof block.path));
    memcpy(block.link, member->link, strnlen(member->link, sizeof block.link));
    set_octal(block.mode, sizeof block.mode, member->mode);
    set_octal(block.uid, sizeof block.uid, member->uid > MOST_ID ? MOST_ID : member->uid);
    set_octal(block.gid, sizeof block.gid, member->gid > MOST_ID ? MOST_ID : member->gid);
    set_octal(block.size, sizeof block.size, member->data.len);
    set_octal(block.mtime, sizeof block.mtime, (uint64_t)(seconds < 0 || seconds > MOST_SECONDS ? 0 : seconds));
    tar_set_checksum(&block);
    return write_padded(to, (struct bytes){&block, sizeof block}) && write_padded(to, member->data);
}

static bool write_extension(FILE *to, enum tar_type type, struct bytes content)
{
    const char *path = type == TAR_TYPE_PAX ? "././@PaxHeader" : "././@LongLink";
    return write_entry(to, &(struct tar_member){.type = type, .path = path, .link = "", .mode = 0644, .data = content});
}

/* --- names --- */

static bool is_too_long(const char *name)
{
    return strlen(name) > sizeof((struct tar_block *)NULL)->path;
}

static bool is_ascii(const char *name)
{
    for (; *name != '\0'; name++)
        if ((uint8_t)*name > INT8_MAX)
            return false;
    return true;
}

static void append_name(struct records *records, const char *key, const char *name)
{
    if (is_too_long(name) && is_ascii(name))
        append_record(records, "", key, bytes_of_text(name));
}

/* A reader converts a pax record to its locale, and bsdtar composes accents on the way. All three programs take the
 * header's own field and GNU's long name as bytes. */
static bool write_long_name(FILE *to, enum tar_type type, const char *name)
{
    return !is_too_long(name) || is_ascii(name) || write_extension(to, type, (struct bytes){name, strlen(name) + 1});
}

bool tar_pack_member(FILE *to, const struct tar_member *member)
{
    struct records records = {0};
    const int64_t mtime_ns = member->mtime_ns;
    append_name(&records, "path", member->path);
    append_name(&records, "linkpath", member->link);
    append_id(&records, "uid", member->uid);
    append_id(&records, "gid", member->gid);
    if (mtime_ns < 0 || mtime_ns % TAR_NS_PER_SECOND != 0 || mtime_ns / TAR_NS_PER_SECOND > MOST_SECONDS)
        append_time(&records, "mtime", mtime_ns);
    if (member->atime_ns != mtime_ns)
        append_time(&records, "atime", member->atime_ns);
    for (size_t i = 0; i < member->xattr_count; i++)
        append_xattr(&records, &member->xattrs[i]);
    const bool is_written =
        (records.len == 0 || write_extension(to, TAR_TYPE_PAX, (struct bytes){records.at, records.len})) &&
        write_long_name(to, TAR_TYPE_GNU_LONG_LINK, member->link) &&
        write_long_name(to, TAR_TYPE_GNU_LONG_PATH, member->path) && write_entry(to, member);
    free(records.at);
    return is_written;
}

bool tar_pack_end(FILE *to)
{
    static const char zeros[2 * TAR_BLOCK_BYTES];
    return write_padded(to, (struct bytes){zeros, sizeof zeros});
}
