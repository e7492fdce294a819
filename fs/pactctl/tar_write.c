#include <archive.h>
#include <archive_entry.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/tar.h"

#define UTHASH_FATAL(text) abort()
#include <uthash.h>

#include "proto/memory.h"

enum { NS_PER_SECOND = 1000000000 };

/* Where a file with several names was written: the others lead there. */
struct first_name {
    uint64_t id;
    char *path;
    UT_hash_handle hh;
};

struct tar_writer {
    struct archive *archive;
    struct archive_entry *entry;
    struct first_name *first_names;
    struct tar_written *written;
    uint64_t members; /* counted before */
    uint8_t *data;    /* LIMIT_DATA_BYTES */
};

/* --- one member --- */

static void set_time(struct archive_entry *entry, int64_t ns, void (*set)(struct archive_entry *, time_t, long))
{
    const int64_t rest = (ns % NS_PER_SECOND + NS_PER_SECOND) % NS_PER_SECOND; /* also before 1970 */
    set(entry, (time_t)((ns - rest) / NS_PER_SECOND), (long)rest);
}

static void add_attribute(struct archive_entry *entry, const char *name, struct bytes value)
{
    if (value.len > 0)
        archive_entry_xattr_add_entry(entry, name, value.at, value.len);
}

static void describe(const struct tar_writer *writer, const struct node *node, const struct node_stat *stat,
                     bool is_top)
{
    static const mode_t types[] = {[KIND_DIRECTORY] = AE_IFDIR, [KIND_FILE] = AE_IFREG, [KIND_SYMLINK] = AE_IFLNK};
    struct archive_entry *entry = writer->entry;
    struct node_stat told = *stat;
    struct bytes name, value;
    char text[TAR_STAT_BYTES];
    told.subtree_nodes = is_top ? writer->members : 0;
    tar_stat_write(&told, text);
    archive_entry_set_mode(entry, types[stat->kind] | stat->mode);
    archive_entry_set_uid(entry, stat->uid);
    archive_entry_set_gid(entry, stat->gid);
    set_time(entry, stat->mtime_ns, archive_entry_set_mtime);
    if (stat->atime_ns != stat->mtime_ns)
        set_time(entry, stat->atime_ns, archive_entry_set_atime);
    add_attribute(entry, TAR_STAT, (struct bytes){text, strlen(text)});
    add_attribute(entry, TAR_POLICY, node_policy(node));
    add_attribute(entry, TAR_ACL, node_acl(node));
    for (size_t i = 0; node_xattr_at(node, i, &name, &value); i++) {
        char *copy = mem_check(strndup(name.at, name.len));
        archive_entry_xattr_add_entry(entry, copy, value.at, value.len);
        free(copy);
    }
}

/* True: the file is in the archive, and this is a link to it. */
static bool is_further_name(struct tar_writer *writer, const struct node_stat *stat, const char *path)
{
    struct first_name *first;
    if (stat->names == 1)
        return false;
    HASH_FIND(hh, writer->first_names, &stat->id, sizeof stat->id, first);
    if (first != NULL) {
        archive_entry_copy_hardlink(writer->entry, first->path);
        return true;
    }
    first = mem_new(sizeof *first);
    first->path = mem_text(path);
    first->id = stat->id;
    HASH_ADD(hh, writer->first_names, id, sizeof first->id, first);
    return false;
}

/* It warns of names that are no UTF-8, and writes them as bytes. */
static bool put_header(const struct tar_writer *writer)
{
    return archive_write_header(writer->archive, writer->entry) >= ARCHIVE_WARN;
}

/* A header has at most 1 MiB, if libarchive is to read it again. */
static bool put_directory_data(const struct tar_writer *writer, const char *path, size_t len)
{
    add_attribute(writer->entry, TAR_DATA, (struct bytes){writer->data, len < TAR_PIECE_BYTES ? len : TAR_PIECE_BYTES});
    bool put = put_header(writer);
    for (size_t done = TAR_PIECE_BYTES; put && done < len; done += TAR_PIECE_BYTES) {
        const size_t piece = len - done < TAR_PIECE_BYTES ? len - done : TAR_PIECE_BYTES;
        archive_entry_xattr_clear(writer->entry);
        archive_entry_copy_pathname(writer->entry, path);
        add_attribute(writer->entry, TAR_MORE, (struct bytes){writer->data + done, piece});
        put = put_header(writer);
    }
    return put;
}

static bool put_content(struct tar_writer *writer, const struct node *node, const struct node_stat *stat,
                        const char *path)
{
    const size_t len = data_read(node_data(node), 0, writer->data, LIMIT_DATA_BYTES);
    if (stat->kind == KIND_DIRECTORY)
        return put_directory_data(writer, path, len);
    if (stat->kind == KIND_SYMLINK) {
        char target[LIMIT_PATH_BYTES + 1] = "";
        memcpy(target, writer->data, len);
        archive_entry_copy_symlink(writer->entry, target);
        return put_header(writer);
    }
    archive_entry_set_size(writer->entry, (int64_t)len);
    return put_header(writer) && archive_write_data(writer->archive, writer->data, len) == (la_ssize_t)len;
}

static bool put_member(struct tar_writer *writer, const struct node *node, const struct node_stat *stat,
                       const char *path, bool is_top)
{
    archive_entry_clear(writer->entry);
    archive_entry_copy_pathname(writer->entry, path);
    if (is_further_name(writer, stat, path)) {
        archive_entry_set_mode(writer->entry, AE_IFREG | stat->mode);
        return put_header(writer);
    }
    describe(writer, node, stat, is_top);
    return put_content(writer, node, stat, path);
}

/* --- the tree --- */

static int compare_names(const void *a, const void *b)
{
    struct bytes x = node_name(*(const struct node *const *)a), y = node_name(*(const struct node *const *)b);
    return strcmp(x.at, y.at);
}

/* The visible children in order of name; the caller frees. NULL: none, or no memory. */
static const struct node **sorted_children(const struct node *node, size_t *count)
{
    struct node_stat stat;
    node_stat(node, &stat);
    const struct node **list = calloc(stat.children + 1u, sizeof(const struct node *));
    *count = 0;
    if (list == NULL || stat.kind != KIND_DIRECTORY) {
        free(list);
        return NULL;
    }
    for (const struct node *child = node_first_child(node); child != NULL; child = node_next_sibling(child)) {
        node_stat(child, &stat);
        if (stat.unborn_of == 0)
            list[(*count)++] = child;
    }
    qsort(list, *count, sizeof *list, compare_names);
    return list;
}

/* Its session is not in the archive. */
static bool goes_with_a_session(const struct node *node)
{
    struct node_stat stat;
    node_stat(node, &stat);
    return stat.ephemeral_owner != 0;
}

static uint64_t count_members(const struct node *top)
{
    size_t count;
    uint64_t members = 1;
    const struct node **children = sorted_children(top, &count);
    for (size_t i = 0; i < count; i++)
        members += goes_with_a_session(children[i]) ? 0 : count_members(children[i]);
    free(children);
    return members;
}

/* Of a directory that the key does not open a view has the name alone. */
static bool is_closed(const struct node_stat *stat)
{
    return stat->kind == KIND_DIRECTORY && stat->czxid == 0 && stat->id != ROOT_ID;
}

/* Of a directory `path` ends in a '/'. At most LIMIT_DEPTH deep. */
static bool put_tree(struct tar_writer *writer, const struct node *node, const char *path, bool is_top)
{
    size_t count;
    struct node_stat stat;
    node_stat(node, &stat);
    if (is_closed(&stat)) {
        archive_set_error(writer->archive, EACCES, "%s: %s", path, error_text(ERR_ACCESS));
        return false;
    }
    bool put = put_member(writer, node, &stat, path, is_top);
    writer->written->members += put;
    const struct node **children = sorted_children(node, &count);
    for (size_t i = 0; put && i < count; i++) {
        struct node_stat child;
        char *below;
        node_stat(children[i], &child);
        if (child.ephemeral_owner != 0) {
            writer->written->left_out++;
            continue;
        }
        const char *end = child.kind == KIND_DIRECTORY ? "/" : "";
        below = mem_format("%s%s%s", path, (const char *)node_name(children[i]).at, end);
        put = put_tree(writer, children[i], below, false);
        free(below);
    }
    free(children);
    return put;
}

static bool put_archive(struct tar_writer *writer, const struct node *top, FILE *to)
{
    struct node_stat stat;
    node_stat(top, &stat);
    char *path = NULL;
    if (stat.kind != KIND_DIRECTORY)
        path = mem_format("./%s", (const char *)node_name(top).at);
    bool put = archive_write_set_format_pax(writer->archive) == ARCHIVE_OK &&
               archive_write_set_options(writer->archive, "xattrheader=SCHILY") == ARCHIVE_OK &&
               archive_write_open_FILE(writer->archive, to) == ARCHIVE_OK &&
               put_tree(writer, top, path == NULL ? "./" : path, true) &&
               archive_write_close(writer->archive) == ARCHIVE_OK;
    free(path);
    return put;
}

bool tar_write(const struct node *top, FILE *to, struct tar_written *written, char *text, size_t text_len)
{
    struct tar_writer writer = {.archive = mem_check(archive_write_new()),
                                .entry = mem_check(archive_entry_new()),
                                .written = written,
                                .members = count_members(top),
                                .data = mem_alloc(LIMIT_DATA_BYTES)};
    struct first_name *first, *next;
    setlocale(LC_CTYPE, "C.UTF-8"); /* names that are UTF-8 are told as such, others as bytes */
    *written = (struct tar_written){0};
    bool put = put_archive(&writer, top, to);
    if (!put)
        snprintf(text, text_len, "%s", archive_error_string(writer.archive));
    archive_write_free(writer.archive);
    archive_entry_free(writer.entry);
    free(writer.data);
    first = writer.first_names;
    HASH_CLEAR(hh, writer.first_names);
    for (; first != NULL; first = next) {
        next = first->hh.next;
        free(first->path);
        free(first);
    }
    return put;
}
