#include <archive.h>
#include <archive_entry.h>
#include <inttypes.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/tar.h"

#include "proto/text.h"
#include "replica/state/hash.h"

#define UTHASH_FATAL(text)         abort()
#define HASH_FUNCTION(at, len, to) (to) = (unsigned)hash_bytes((at), (len), 0)
#include <uthash.h>

#include "proto/memory.h"

enum { IMPLIED_MODE = 0755, READ_BYTES = 64 * 1024, TOLD_PATH_BYTES = 512 };

struct tar_place {
    const char *path; /* the znode's */
    size_t index;
    UT_hash_handle hh;
};

struct tar_reader {
    struct tar *tar;
    struct archive *archive;
    struct archive_entry *entry;
    uint64_t members, told; /* read so far; how many there are, if the archive says so */
    char *text;
    size_t text_len;
};

static void free_bytes(struct bytes bytes)
{
    free((void *)(uintptr_t)bytes.at);
}

static void free_content(struct tar_znode *znode)
{
    free(znode->link);
    free_bytes(znode->data);
    free_bytes(znode->policy);
    free_bytes(znode->acl);
    for (size_t i = 0; i < znode->xattr_count; i++) {
        free(znode->xattrs[i].name);
        free_bytes(znode->xattrs[i].value);
    }
    free(znode->xattrs);
}

void tar_free(struct tar *tar)
{
    struct tar_place *place = tar->places, *next;
    HASH_CLEAR(hh, tar->places);
    for (; place != NULL; place = next) {
        next = place->hh.next;
        free(place);
    }
    for (size_t i = 0; i < tar->count; i++) {
        free_content(&tar->list[i]);
        free(tar->list[i].path);
        free(tar->list[i].place);
    }
    free(tar->list);
    *tar = (struct tar){0};
}

static bool refuse_member(const struct tar_reader *reader, const char *path, const char *wrong)
{
    const char *more = strlen(path) > TOLD_PATH_BYTES ? "..." : "";
    snprintf(reader->text, reader->text_len, "%.*s%s: %s", TOLD_PATH_BYTES, *path == '\0' ? "./" : path, more, wrong);
    return false;
}

/* --- places --- */

struct tar_znode *tar_find(const struct tar *tar, const char *path, size_t len)
{
    struct tar_place *place;
    HASH_FIND(hh, tar->places, path, len, place);
    return place == NULL ? NULL : &tar->list[place->index];
}

const struct tar_znode *tar_first_name(const struct tar *tar, const struct tar_znode *znode)
{
    while (znode->link != NULL)
        znode = tar_find(tar, znode->link, strlen(znode->link));
    return znode;
}

/* Takes the path. */
static struct tar_znode *add_znode(struct tar *tar, char *path)
{
    struct tar_place *place = mem_new(sizeof *place);
    tar->list = mem_reserve(tar->list, &tar->capacity, tar->count + 1, sizeof *tar->list);
    *place = (struct tar_place){.path = path, .index = tar->count};
    HASH_ADD_KEYPTR(hh, tar->places, place->path, strlen(path), place);
    struct tar_znode *znode = &tar->list[tar->count++];
    *znode = (struct tar_znode){.path = path};
    return znode;
}

/* An archive need not have the directories above a file. */
static bool need_parents(const struct tar_reader *reader, const char *path)
{
    for (const char *end = strchr(path, '/'); end != NULL; end = strchr(end + 1, '/')) {
        const size_t len = (size_t)(end - path);
        struct tar_znode *parent = tar_find(reader->tar, path, len);
        if (parent == NULL) {
            parent = add_znode(reader->tar, mem_copy(path, len));
            parent->is_plain = true;
            parent->stat = (struct node_stat){.kind = KIND_DIRECTORY, .mode = IMPLIED_MODE};
        } else if (parent->stat.kind != KIND_DIRECTORY) {
            return refuse_member(reader, path, "what it is in is no directory");
        }
    }
    return true;
}

/* "./a//b/" → "a/b". NULL: it leads elsewhere, and text says so. */
static char *clean_path(const struct tar_reader *reader, const char *name)
{
    const char *wrong = name == NULL                      ? "its name cannot be read"
                        : *name == '/'                    ? "an absolute path"
                        : strlen(name) > LIMIT_PATH_BYTES ? "longer than any path here"
                                                          : NULL;
    if (wrong != NULL) {
        refuse_member(reader, name == NULL ? "a member" : name, wrong);
        return NULL;
    }
    char *path = mem_text(name), *rest = NULL;
    size_t len = 0;
    for (char *word = strtok_r(path, "/", &rest); word != NULL; word = strtok_r(NULL, "/", &rest)) {
        const size_t word_len = strlen(word);
        if (strcmp(word, "..") == 0) {
            refuse_member(reader, name, "it leads out of the archive");
            free(path);
            return NULL;
        }
        if (strcmp(word, ".") == 0)
            continue;
        if (len > 0)
            path[len++] = '/';
        memmove(path + len, word, word_len);
        len += word_len;
    }
    path[len] = '\0';
    return path;
}

/* --- what a member has --- */

static bool find_xattr(const struct tar_reader *reader, const char *name, struct bytes *value)
{
    const char *found;
    archive_entry_xattr_reset(reader->entry);
    while (archive_entry_xattr_next(reader->entry, &found, &value->at, &value->len) == ARCHIVE_OK)
        if (strcmp(found, name) == 0)
            return true;
    return false;
}

/* Of a filesystem, as SELinux's, or computed, as another program has read them on a mount. */
static bool is_passed_over(const struct tar_znode *znode, const char *name)
{
    return strncmp(name, "user.", 5) != 0 || (znode->is_plain && strncmp(name, "user.pact.", 10) == 0);
}

static bool take_stat_text(const struct tar_reader *reader, struct tar_znode *znode, struct bytes value)
{
    char *text = mem_copy(value.at, value.len);
    bool is_read = tar_stat_read(text, &znode->stat);
    free(text);
    return is_read ||
           refuse_member(reader, znode->path, TAR_STAT " is not understood: a newer pactctl may have written it");
}

/* libarchive writes a name's unusual bytes as %XX, and reads them as they are. */
static char *written_name(const char *name)
{
    char *copy = mem_text(name), *to = copy;
    for (const char *from = copy; *from != '\0'; from++) {
        const int high = *from == '%' ? text_hex_digit(from[1]) : -1, low = high < 0 ? -1 : text_hex_digit(from[2]);
        *to = *from;
        if (low >= 0) {
            *to = (char)(high * 16 + low);
            from += 2;
        }
        to++;
    }
    *to = '\0';
    return copy;
}

static void replace_bytes(struct bytes *old, struct bytes copy)
{
    free_bytes(*old);
    *old = copy;
}

static void add_xattr(struct tar_znode *znode, const char *name, struct bytes copy)
{
    znode->xattrs = mem_grow(znode->xattrs, (znode->xattr_count + 1) * sizeof *znode->xattrs);
    znode->xattrs[znode->xattr_count++] =
        (struct tar_xattr){znode->is_plain ? mem_text(name) : written_name(name), copy};
}

static void take_xattr(struct tar_znode *znode, const char *name, struct bytes value)
{
    const struct bytes copy = {mem_copy(value.at, value.len), value.len};
    if (strcmp(name, TAR_POLICY) == 0)
        replace_bytes(&znode->policy, copy);
    else if (strcmp(name, TAR_ACL) == 0)
        replace_bytes(&znode->acl, copy);
    else if (strcmp(name, TAR_DATA) == 0)
        replace_bytes(&znode->data, copy);
    else
        add_xattr(znode, name, copy);
}

static bool take_xattrs(const struct tar_reader *reader, struct tar_znode *znode)
{
    const char *name;
    struct bytes value;
    if (find_xattr(reader, TAR_STAT, &value)) {
        znode->is_plain = false;
        if (!take_stat_text(reader, znode, value))
            return false;
    }
    archive_entry_xattr_reset(reader->entry);
    while (archive_entry_xattr_next(reader->entry, &name, &value.at, &value.len) == ARCHIVE_OK)
        if (strcmp(name, TAR_STAT) != 0 && !is_passed_over(znode, name))
            take_xattr(znode, name, value);
    return znode->data.len == 0 || znode->stat.kind == KIND_DIRECTORY ||
           refuse_member(reader, znode->path, TAR_DATA " is for directories");
}

static int64_t tar_ns(time_t seconds, long ns)
{
    const int64_t most = INT64_MAX / 1000000000 - 1;
    return (seconds > most ? most : seconds < -most ? -most : seconds) * 1000000000 + ns;
}

static bool take_kind(const struct tar_reader *reader, struct tar_znode *znode)
{
    switch (archive_entry_filetype(reader->entry)) {
    case AE_IFDIR:
        znode->stat.kind = KIND_DIRECTORY;
        return true;
    case AE_IFREG:
        znode->stat.kind = KIND_FILE;
        return true;
    case AE_IFLNK:
        znode->stat.kind = KIND_SYMLINK;
        return true;
    default:
        return refuse_member(reader, znode->path,
                             "a device, fifo or socket: znodes are files, directories and symlinks");
    }
}

static bool take_stat(const struct tar_reader *reader, struct tar_znode *znode)
{
    struct archive_entry *entry = reader->entry;
    znode->is_plain = true;
    znode->stat.mode = archive_entry_perm(entry);
    znode->stat.mtime_ns = tar_ns(archive_entry_mtime(entry), archive_entry_mtime_nsec(entry));
    znode->stat.btime_ns = znode->stat.data_mtime_ns = znode->stat.atime_ns = znode->stat.mtime_ns;
    if (archive_entry_atime_is_set(entry))
        znode->stat.atime_ns = tar_ns(archive_entry_atime(entry), archive_entry_atime_nsec(entry));
    const int64_t uid = archive_entry_uid(entry), gid = archive_entry_gid(entry);
    if (uid < 0 || uid > UINT32_MAX || gid < 0 || gid > UINT32_MAX)
        return refuse_member(reader, znode->path, "its owner is no user here");
    znode->stat.uid = (uint32_t)uid;
    znode->stat.gid = (uint32_t)gid;
    return take_kind(reader, znode) && take_xattrs(reader, znode);
}

/* One byte more than there may be shows that there is too much. */
static bool take_data(const struct tar_reader *reader, struct tar_znode *znode)
{
    size_t len = 0;
    la_ssize_t got;
    if (znode->stat.kind == KIND_SYMLINK) {
        const char *target = archive_entry_symlink(reader->entry);
        if (target == NULL)
            return refuse_member(reader, znode->path, "where it leads cannot be read");
        znode->data = (struct bytes){mem_text(target), strlen(target)};
        return true;
    }
    if (znode->stat.kind != KIND_FILE)
        return true;
    if (archive_entry_size(reader->entry) > LIMIT_DATA_BYTES)
        return refuse_member(reader, znode->path, "it has more than 1 MiB, which is the limit of a file here");
    char *data = mem_alloc((size_t)archive_entry_size(reader->entry) + 1);
    const size_t room = (size_t)archive_entry_size(reader->entry) + 1;
    znode->data.at = data;
    while (len < room && (got = archive_read_data(reader->archive, data + len, room - len)) != 0) {
        if (got < 0)
            return refuse_member(reader, znode->path, archive_error_string(reader->archive));
        len += (size_t)got;
    }
    znode->data.len = len;
    return true;
}

static bool take_link(const struct tar_reader *reader, struct tar_znode *znode, const char *to)
{
    char *path = clean_path(reader, to);
    if (path == NULL)
        return false;
    const struct tar_znode *target = tar_find(reader->tar, path, strlen(path));
    free(path);
    if (target != NULL)
        target = tar_first_name(reader->tar, target);
    if (target == NULL || target == znode || target->stat.kind == KIND_DIRECTORY)
        return refuse_member(reader, znode->path, "a hard link to a file that is not in the archive before it");
    znode->link = mem_text(target->path);
    znode->stat = (struct node_stat){.kind = target->stat.kind};
    return true;
}

/* --- members --- */

/* The rest of a directory's data. */
static bool take_more(const struct tar_reader *reader, struct tar_znode *znode, struct bytes more)
{
    const size_t len = znode->data.len + more.len;
    if (znode->stat.kind != KIND_DIRECTORY || len > LIMIT_DATA_BYTES)
        return refuse_member(reader, znode->path, TAR_MORE " does not fit to what is before");
    char *data = mem_grow((void *)(uintptr_t)znode->data.at, len + 1);
    memcpy(data + znode->data.len, more.at, more.len);
    znode->data = (struct bytes){data, len};
    return true;
}

/* Where a member belongs; takes the path. A later one of the same name counts, as tar has it. NULL: it is refused. */
static struct tar_znode *make_place(const struct tar_reader *reader, char *path)
{
    const bool is_directory = archive_entry_filetype(reader->entry) == AE_IFDIR;
    struct tar_znode *znode = tar_find(reader->tar, path, strlen(path));
    if (znode == NULL && need_parents(reader, path) &&
        (*path != '\0' || is_directory || refuse_member(reader, path, "the top of an archive is a directory")))
        return add_znode(reader->tar, path);
    free(path);
    if (znode == NULL)
        return NULL;
    if ((znode->stat.kind == KIND_DIRECTORY) != is_directory) {
        refuse_member(reader, znode->path, "it is in the archive twice, as a directory and as none");
        return NULL;
    }
    free_content(znode);
    *znode = (struct tar_znode){.path = znode->path};
    return znode;
}

static bool take_member(struct tar_reader *reader)
{
    struct bytes more;
    char *path = clean_path(reader, archive_entry_pathname(reader->entry));
    if (path == NULL)
        return false;
    struct tar_znode *znode = tar_find(reader->tar, path, strlen(path));
    if (znode != NULL && find_xattr(reader, TAR_MORE, &more)) {
        free(path);
        return take_more(reader, znode, more);
    }
    znode = make_place(reader, path);
    if (znode == NULL)
        return false;
    reader->members++;
    const char *link = archive_entry_hardlink(reader->entry);
    if (link != NULL)
        return take_link(reader, znode, link);
    bool taken = take_stat(reader, znode) && take_data(reader, znode);
    if (znode->stat.subtree_nodes > 0)
        reader->told = znode->stat.subtree_nodes;
    return taken;
}

/* A znode that was restored counts in no cversion, but one of any kind in a directory that is not; links always do. */
static void count_names(const struct tar *tar)
{
    for (size_t i = 0; i < tar->count; i++) {
        const struct tar_znode *znode = &tar->list[i];
        const char *last = strrchr(znode->path, '/');
        struct tar_znode *parent = tar_find(tar, znode->path, last == NULL ? 0 : (size_t)(last - znode->path));
        if (parent != NULL && parent != znode)
            parent->counted += znode->link != NULL || (znode->stat.any_kind && !parent->stat.any_kind);
    }
}

static bool read_members(struct tar_reader *reader)
{
    int code;
    while ((code = archive_read_next_header(reader->archive, &reader->entry)) == ARCHIVE_OK)
        if (!take_member(reader))
            return false;
    if (code != ARCHIVE_EOF) {
        const char *wrong = archive_error_string(reader->archive); /* NULL of one that ends within a header */
        snprintf(reader->text, reader->text_len, "after %" PRIu64 " members: %s", reader->members,
                 wrong == NULL ? "its end is missing" : wrong);
        return false;
    }
    if (reader->members >= reader->told) {
        count_names(reader->tar);
        return true;
    }
    snprintf(reader->text, reader->text_len, "its end is missing: it has %" PRIu64 " of %" PRIu64 " members",
             reader->members, reader->told);
    return false;
}

bool tar_read(const char *path, struct tar *tar, char *text, size_t text_len)
{
    struct tar_reader reader = {
        .tar = tar, .archive = mem_check(archive_read_new()), .text = text, .text_len = text_len};
    struct archive *archive = reader.archive;
    setlocale(LC_CTYPE, "C.UTF-8"); /* names are any bytes, and mostly UTF-8 */
    archive_read_support_filter_gzip(archive);
    archive_read_support_filter_bzip2(archive);
    archive_read_support_filter_xz(archive);
    archive_read_support_filter_zstd(archive);
    archive_read_support_format_tar(archive);
    bool is_read = archive_read_open_filename(archive, strcmp(path, "-") == 0 ? NULL : path, READ_BYTES) == ARCHIVE_OK;
    if (!is_read)
        snprintf(text, text_len, "%s", archive_error_string(archive));
    is_read = is_read && read_members(&reader);
    archive_read_free(archive);
    return is_read;
}
