/* Each static function that returns a text returns what is wrong, or NULL. */
#include "fs/pactctl/tar/tar_parse.h"

#include "fs/pactctl/tar/tar_pax.h"
#include "proto/base/memory.h"

#define DAMAGED_HEADER "a header is damaged"
#define DAMAGED_MAP    "its map of holes is damaged"
#define TOO_LARGE      "it has more than 16 MiB, which is the limit of a file here"

#define GET_FIELD(field, number) tar_get_number((field), sizeof(field), (number))

/* Bytes from the archive, with a '\0' behind them. */
struct tar_buffer {
    char *at;
    size_t len, capacity;
};

struct tar_parser {
    struct tar_input *input;
    bool has_begun;
    struct tar_block block;
    struct tar_buffer records; /* the records of global headers, followed by the member's own */
    size_t global_len;
    struct tar_buffer path, link, stored;
    int64_t *map; /* the map of a sparse file: pairs of an offset and a length */
    size_t map_count, map_capacity;
    uint8_t *expanded; /* the content of a sparse file */
    struct tar_xattr *xattrs;
    size_t xattr_count;
};

/* --- bytes --- */

static struct bytes buffer_bytes(const struct tar_buffer *buffer)
{
    return (struct bytes){buffer->at, buffer->len};
}

/* Grows the buffer by `len` bytes, and returns a pointer to them. */
static char *extend_buffer(struct tar_buffer *buffer, size_t len)
{
    buffer->at = mem_reserve(buffer->at, &buffer->capacity, buffer->len + len + 1, 1);
    buffer->len += len;
    buffer->at[buffer->len] = '\0';
    return buffer->at + buffer->len - len;
}

static void append_field(struct tar_buffer *buffer, const char *field, size_t most)
{
    const size_t len = strnlen(field, most);
    memcpy(extend_buffer(buffer, len), field, len);
}

static const char *read_exactly(struct tar_parser *parser, void *to, size_t len)
{
    if (tar_input_read(parser->input, to, len) == len)
        return NULL;
    const char *error = tar_input_error(parser->input);
    return error != NULL ? error : "its end is missing";
}

static const char *append_content(struct tar_parser *parser, struct tar_buffer *buffer, size_t len)
{
    char padding[TAR_BLOCK_BYTES];
    const char *wrong = read_exactly(parser, extend_buffer(buffer, len), len);
    return wrong != NULL ? wrong : read_exactly(parser, padding, tar_padding(len));
}

static const char *skip_content(struct tar_parser *parser, int64_t len)
{
    char block[TAR_BLOCK_BYTES];
    const char *wrong = NULL;
    for (; len > 0 && wrong == NULL; len -= TAR_BLOCK_BYTES)
        wrong = read_exactly(parser, block, sizeof block);
    return wrong;
}

/* --- headers --- */

/* Reads to the end of the input, where a compression has its checksum. A header that was overwritten with zeros looks
 * like the end, and so does the seam between two archives. The members after such a place must not be lost silently. */
static const char *read_end(struct tar_parser *parser)
{
    struct tar_block block;
    for (size_t len = 0; tar_input_read(parser->input, &block, sizeof block) == sizeof block; len += sizeof block) {
        if (!tar_is_zeros(&block) && tar_is_header(&block))
            return "further members follow its end";
        if (len >= LIMIT_TAR_PADDING_BYTES)
            return TAR_ENDLESS;
    }
    return tar_input_error(parser->input);
}

static const char *read_long_name(struct tar_parser *parser, struct tar_buffer *name, size_t size)
{
    name->len = 0;
    const char *wrong = append_content(parser, name, size);
    name->len = strlen(name->at);
    return wrong;
}

static const char *read_extension(struct tar_parser *parser, int64_t size)
{
    const bool is_global = parser->block.type == TAR_TYPE_PAX_GLOBAL;
    if (parser->block.type == TAR_TYPE_GNU_LABEL)
        return skip_content(parser, size);
    if ((uint64_t)size + parser->records.len > (is_global ? LIMIT_TAR_GLOBAL_BYTES : LIMIT_TAR_HEADER_BYTES))
        return "an extended header is too long";
    if (parser->block.type == TAR_TYPE_GNU_LONG_PATH)
        return read_long_name(parser, &parser->path, (size_t)size);
    if (parser->block.type == TAR_TYPE_GNU_LONG_LINK)
        return read_long_name(parser, &parser->link, (size_t)size);
    const size_t before = parser->records.len;
    const char *wrong = append_content(parser, &parser->records, (size_t)size);
    if (is_global)
        parser->global_len = parser->records.len;
    if (wrong == NULL && !pax_is_sound((struct bytes){parser->records.at + before, (size_t)size}))
        return "an extended header is damaged";
    return wrong;
}

/* Reads up to a member's own header, or the block of zeros at the end. */
static const char *read_headers(struct tar_parser *parser, int64_t *size)
{
    static const char extensions[] = {TAR_TYPE_PAX,           TAR_TYPE_PAX_GLOBAL,    TAR_TYPE_PAX_SOLARIS,
                                      TAR_TYPE_GNU_LONG_LINK, TAR_TYPE_GNU_LONG_PATH, TAR_TYPE_GNU_LABEL};
    struct tar_block *block = &parser->block;
    const char *wrong;
    while ((wrong = read_exactly(parser, block, sizeof *block)) == NULL) {
        const bool is_first = !parser->has_begun;
        parser->has_begun = true;
        if (tar_is_zeros(block))
            return parser->records.len > parser->global_len || parser->path.len > 0 ? DAMAGED_HEADER : NULL;
        if (!tar_is_header(block) || !GET_FIELD(block->size, size) || *size < 0)
            return is_first ? "it is not a tar archive" : DAMAGED_HEADER;
        if (memchr(extensions, block->type, sizeof extensions) == NULL)
            return NULL;
        if ((wrong = read_extension(parser, *size)) != NULL)
            break;
    }
    return wrong;
}

/* --- what a member is --- */

/* Replaces *name with the value of a pax record, if there is one. Returns false if the value contains a '\0'. */
static bool override_name(struct tar_parser *parser, const char *key, struct tar_buffer *name)
{
    struct bytes value;
    if (!pax_find(buffer_bytes(&parser->records), key, &value))
        return true;
    name->len = 0;
    append_field(name, value.at, value.len);
    return name->len == value.len;
}

/* libarchive is the only writer of pax headers that ends the mode with a blank. */
static bool is_by_libarchive(const struct tar_parser *parser)
{
    return parser->block.mode[6] == ' ';
}

/* For a sparse file, the header has a dummy path, and a separate record has the real name. libarchive shortens a long
 * name in that record, and puts the real name into the record "path". */
static bool override_path(struct tar_parser *parser)
{
    const bool path_wins = is_by_libarchive(parser);
    return override_name(parser, path_wins ? "GNU.sparse.name" : "path", &parser->path) &&
           override_name(parser, path_wins ? "path" : "GNU.sparse.name", &parser->path);
}

static const char *take_names(struct tar_parser *parser, struct tar_member *member)
{
    const struct tar_block *block = &parser->block;
    if (parser->path.len == 0) {
        if (memcmp(block->magic, TAR_POSIX_MAGIC, sizeof block->magic) == 0 && *block->prefix != '\0') {
            append_field(&parser->path, block->prefix, sizeof block->prefix);
            append_field(&parser->path, "/", 1);
        }
        append_field(&parser->path, block->path, sizeof block->path);
    }
    if (parser->link.len == 0)
        append_field(&parser->link, block->link, sizeof block->link);
    const bool is_sound = override_path(parser) && override_name(parser, "linkpath", &parser->link);
    member->path = parser->path.at;
    member->link = parser->link.at;
    return is_sound ? NULL : "its name has a NUL";
}

/* Replaces *number with the value of a pax record, if there is one. Returns false if the value is not a number. */
static bool override_number(const struct tar_parser *parser, const char *key, int64_t *number)
{
    struct bytes value;
    return !pax_find(buffer_bytes(&parser->records), key, &value) || tar_get_decimal(value, number);
}

static bool override_time(const struct tar_parser *parser, const char *key, int64_t *ns)
{
    struct bytes value;
    return !pax_find(buffer_bytes(&parser->records), key, &value) || pax_time(value, is_by_libarchive(parser), ns);
}

static const char *take_numbers(const struct tar_parser *parser, struct tar_member *member, int64_t *size)
{
    const struct tar_block *block = &parser->block;
    int64_t mode, uid, gid, seconds;
    if (!GET_FIELD(block->mode, &mode) || !GET_FIELD(block->uid, &uid) || !GET_FIELD(block->gid, &gid) ||
        !GET_FIELD(block->mtime, &seconds))
        return DAMAGED_HEADER;
    member->mtime_ns = pax_ns(seconds, 0);
    if (!override_number(parser, "uid", &uid) || !override_number(parser, "gid", &gid) ||
        !override_number(parser, "size", size) || !override_time(parser, "mtime", &member->mtime_ns))
        return DAMAGED_HEADER;
    if (uid < 0 || uid > UINT32_MAX || gid < 0 || gid > UINT32_MAX)
        return "its owner is no user here";
    member->mode = (uint32_t)mode & 07777;
    member->uid = (uint32_t)uid;
    member->gid = (uint32_t)gid;
    member->atime_ns = member->mtime_ns;
    return override_time(parser, "atime", &member->atime_ns) ? NULL : DAMAGED_HEADER;
}

/* --- sparse files --- */

static bool add_to_map(struct tar_parser *parser, int64_t number)
{
    parser->map = mem_reserve(parser->map, &parser->map_capacity, parser->map_count + 1, sizeof *parser->map);
    parser->map[parser->map_count++] = number;
    return number >= 0 && parser->map_count <= LIMIT_TAR_MAP_NUMBERS;
}

static bool add_extents(struct tar_parser *parser, const struct tar_extent *extents, size_t count)
{
    int64_t offset, bytes;
    for (size_t i = 0; i < count && *extents[i].bytes != '\0'; i++)
        if (!GET_FIELD(extents[i].offset, &offset) || !GET_FIELD(extents[i].bytes, &bytes) ||
            !add_to_map(parser, offset) || !add_to_map(parser, bytes))
            return false;
    return true;
}

/* In GNU's own format the map begins in the header, and goes on in blocks before the content. */
static const char *read_gnu_map(struct tar_parser *parser, int64_t *real_size)
{
    struct {
        struct tar_extent extents[21];
        char continues, padding[7];
    } more = {.continues = parser->block.gnu.continues};
    const size_t in_header = sizeof parser->block.gnu.extents / sizeof *more.extents;
    if (!GET_FIELD(parser->block.gnu.real_size, real_size) || *real_size < 0 ||
        !add_extents(parser, parser->block.gnu.extents, in_header))
        return DAMAGED_MAP;
    while (more.continues != '\0') {
        const char *wrong = read_exactly(parser, &more, sizeof more);
        if (wrong != NULL)
            return wrong;
        if (!add_extents(parser, more.extents, sizeof more.extents / sizeof *more.extents))
            return DAMAGED_MAP;
    }
    return NULL;
}

/* Takes a number off a list, with the separator behind it. */
static bool cut_number(struct bytes *list, char separator, int64_t *number)
{
    const char *at = list->at, *end = memchr(at, separator, list->len);
    const size_t len = end != NULL ? (size_t)(end - at) : list->len, taken = len + (end != NULL);
    *list = (struct bytes){at + taken, list->len - taken};
    return tar_get_decimal((struct bytes){at, len}, number);
}

/* The pax forms 0.0 and 0.1 have the map in records. */
static bool take_map_of_records(struct tar_parser *parser)
{
    struct bytes records = buffer_bytes(&parser->records), key, value;
    int64_t number;
    while (pax_next(&records, &key, &value)) {
        const bool is_of_map = bytes_are(key, "GNU.sparse.map") || bytes_are(key, "GNU.sparse.offset") ||
                               bytes_are(key, "GNU.sparse.numbytes");
        while (is_of_map && value.len > 0)
            if (!cut_number(&value, ',', &number) || !add_to_map(parser, number))
                return false;
    }
    return true;
}

/* The pax form 1.0 has the map in whole blocks at the beginning of the content, and *stored becomes the rest. */
static bool take_map_of_content(struct tar_parser *parser, struct bytes *stored)
{
    struct bytes rest = *stored;
    int64_t pairs, number;
    if (!cut_number(&rest, '\n', &pairs))
        return false;
    while (parser->map_count / 2 < (uint64_t)pairs)
        if (!cut_number(&rest, '\n', &number) || !add_to_map(parser, number))
            return false;
    const size_t padding = tar_padding(stored->len - rest.len);
    if (padding > rest.len)
        return false;
    *stored = (struct bytes){(const char *)rest.at + padding, rest.len - padding};
    return true;
}

static const char *fill_holes(struct tar_parser *parser, size_t real_size, struct bytes *data)
{
    struct bytes stored = *data;
    int64_t major = 0;
    if (!override_number(parser, "GNU.sparse.major", &major) || major > 1 ||
        !(major == 1 ? take_map_of_content(parser, &stored) : take_map_of_records(parser)) ||
        parser->map_count % 2 != 0)
        return DAMAGED_MAP;
    free(parser->expanded);
    parser->expanded = mem_new(real_size + 1);
    for (size_t i = 0; i < parser->map_count; i += 2) {
        const uint64_t offset = (uint64_t)parser->map[i], len = (uint64_t)parser->map[i + 1];
        if (offset + len > real_size || len > stored.len)
            return DAMAGED_MAP;
        memcpy(parser->expanded + offset, stored.at, (size_t)len);
        stored = (struct bytes){(const char *)stored.at + len, stored.len - (size_t)len};
    }
    *data = (struct bytes){parser->expanded, real_size};
    return stored.len == 0 ? NULL : DAMAGED_MAP;
}

/* --- content --- */

static const char *read_file_content(struct tar_parser *parser, int64_t size, struct bytes *data)
{
    int64_t real_size = -1; /* It stays so unless the file is sparse. */
    const char *wrong = parser->block.type == TAR_TYPE_GNU_SPARSE ? read_gnu_map(parser, &real_size) : NULL;
    if (wrong != NULL)
        return wrong;
    if (!override_number(parser, "GNU.sparse.size", &real_size) ||
        !override_number(parser, "GNU.sparse.realsize", &real_size))
        return DAMAGED_MAP;
    /* A sparse file may store its map in front of its content. */
    if (real_size > LIMIT_FILE_BYTES || size > LIMIT_FILE_BYTES + (real_size < 0 ? 0 : LIMIT_TAR_HEADER_BYTES))
        return TOO_LARGE;
    wrong = append_content(parser, &parser->stored, (size_t)size);
    *data = buffer_bytes(&parser->stored);
    return wrong != NULL || real_size < 0 ? wrong : fill_holes(parser, (size_t)real_size, data);
}

static const char *take_content(struct tar_parser *parser, int64_t size, struct tar_member *member)
{
    const bool ends_with_slash = parser->path.len > 0 && parser->path.at[parser->path.len - 1] == '/';
    switch (parser->block.type) {
    case TAR_TYPE_HARD_LINK:
    case TAR_TYPE_SYMLINK:
    case TAR_TYPE_DIRECTORY: /* These have no content, whatever their size says. */
        member->type = (enum tar_type)parser->block.type;
        return NULL;
    case TAR_TYPE_GNU_LISTED_DIRECTORY:
        member->type = TAR_TYPE_DIRECTORY;
        return skip_content(parser, size);
    case TAR_TYPE_OLD_FILE:
    case TAR_TYPE_FILE:
    case TAR_TYPE_CONTIGUOUS:
    case TAR_TYPE_GNU_SPARSE: /* The format v7 marks a directory only by its slash. */
        member->type = ends_with_slash && size == 0 ? TAR_TYPE_DIRECTORY : TAR_TYPE_FILE;
        return member->type == TAR_TYPE_FILE ? read_file_content(parser, size, &member->data) : NULL;
    case TAR_TYPE_CHARACTER_DEVICE:
    case TAR_TYPE_BLOCK_DEVICE:
    case TAR_TYPE_FIFO:
        return "a device, fifo or socket: znodes are files, directories and symlinks";
    default:
        return "its type is unknown, or it continues a file of another volume";
    }
}

static const char *take_parsed(struct tar_parser *parser, int64_t size, struct tar_member *member)
{
    const char *wrong = take_names(parser, member);
    if (wrong == NULL)
        wrong = take_numbers(parser, member, &size);
    if (wrong == NULL && !pax_xattrs(buffer_bytes(&parser->records), &parser->xattrs, &parser->xattr_count))
        wrong = "an extended attribute is damaged";
    member->xattrs = parser->xattrs;
    member->xattr_count = parser->xattr_count;
    return wrong != NULL ? wrong : take_content(parser, size, member);
}

/* --- the parser --- */

struct tar_parser *tar_parse_open(struct tar_input *input)
{
    struct tar_parser *parser = mem_new(sizeof *parser);
    parser->input = input;
    return parser;
}

bool tar_parse_next(struct tar_parser *parser, struct tar_member *member, const char **wrong)
{
    int64_t size = 0;
    *member = (struct tar_member){0};
    tar_free_xattrs(parser->xattrs, parser->xattr_count);
    parser->xattrs = NULL;
    parser->xattr_count = parser->map_count = parser->path.len = parser->link.len = parser->stored.len = 0;
    parser->records.len = parser->global_len;
    *wrong = read_headers(parser, &size);
    if (*wrong != NULL)
        return false;
    const bool is_end = tar_is_zeros(&parser->block);
    *wrong = is_end ? read_end(parser) : take_parsed(parser, size, member);
    return !is_end && *wrong == NULL;
}

void tar_parse_close(struct tar_parser *parser)
{
    tar_free_xattrs(parser->xattrs, parser->xattr_count);
    free(parser->records.at);
    free(parser->path.at);
    free(parser->link.at);
    free(parser->stored.at);
    free(parser->map);
    free(parser->expanded);
    free(parser);
}
