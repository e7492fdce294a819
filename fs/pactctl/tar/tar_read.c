/* Turns the members of an archive into the znodes that they leave when they are unpacked in order. */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/tar/tar_parse.h"
#include "replica/state/base/hash.h"

#define UTHASH_FATAL(text)         abort()
#define HASH_FUNCTION(at, len, to) (to) = (unsigned)hash_bytes((at), (len), 0)
#include <uthash.h>

#include "proto/base/memory.h"

enum { IMPLIED_MODE = 0755, ITEM_PATH_BYTES = 512 };

struct tar_place {
    const char *path; /* The znode owns the string. */
    size_t index;
    UT_hash_handle hh;
};

struct tar_reader {
    struct tar *tar;
    struct tar_member member;
    bool takes_any_top;
    uint64_t members, told; /* How many members were read, and how many the archive declares (0 if it does not). */
    char *text;
    size_t text_len;
};

static void free_bytes(struct bytes bytes)
{
    free((void *)(uintptr_t)bytes.at);
}

void tar_free_xattrs(struct tar_xattr *xattrs, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free(xattrs[i].name);
        free_bytes(xattrs[i].value);
    }
    free(xattrs);
}

static void free_content(struct tar_znode *znode)
{
    free(znode->link);
    free_bytes(znode->data);
    free_bytes(znode->policy);
    free_bytes(znode->acl);
    tar_free_xattrs(znode->xattrs, znode->xattr_count);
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
    const char *more = strlen(path) > ITEM_PATH_BYTES ? "..." : "";
    snprintf(reader->text, reader->text_len, "%.*s%s: %s", ITEM_PATH_BYTES, *path == '\0' ? "./" : path, more, wrong);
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
    return znode->link != NULL ? tar_find(tar, znode->link, strlen(znode->link)) : znode;
}

const struct tar_xattr *tar_xattr_named(const struct tar_znode *znode, struct bytes name)
{
    for (size_t i = 0; i < znode->xattr_count; i++)
        if (bytes_are(name, znode->xattrs[i].name))
            return &znode->xattrs[i];
    return NULL;
}

bool tar_lacks_digests(const struct tar_znode *znode)
{
    struct acl_item item;
    for (struct bytes acl = znode->acl; acl_next(&acl, &item);)
        if (bytes_begin_with(item.id, "digest:") && memcmp((const char *)item.id.at + item.id.len - 2, ":x", 2) == 0)
            return true;
    return false;
}

/* The new znode takes ownership of `path`. */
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

/* An archive need not list the directories above a file. Each implied directory takes memory for its path, so
 * directories are implied only for paths within the limit of a request. */
static bool need_parents(const struct tar_reader *reader, const char *path)
{
    const char *last = strrchr(path, '/');
    const struct tar_znode *nearest = last == NULL ? NULL : tar_find(reader->tar, path, (size_t)(last - path));
    if (last == NULL || (nearest != NULL && nearest->stat.kind == KIND_DIRECTORY))
        return true;
    if (strlen(path) > LIMIT_PATH_BYTES)
        return refuse_member(reader, path, "longer than any path here, unless its directory comes before it");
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

/* Normalises a name: "./a//b/" becomes "a/b". Returns NULL with a message if the name is too long or leads out of the
 * archive. */
static char *clean_path(const struct tar_reader *reader, const char *name)
{
    if (*name == '/' || strlen(name) > LIMIT_TAR_PATH_BYTES) {
        refuse_member(reader, name, *name == '/' ? "an absolute path" : "longer than any path here");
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

/* --- attributes and content --- */

static bool find_xattr(const struct tar_reader *reader, const char *name, struct bytes *value)
{
    for (size_t i = 0; i < reader->member.xattr_count; i++)
        if (strcmp(reader->member.xattrs[i].name, name) == 0) {
            *value = reader->member.xattrs[i].value;
            return true;
        }
    return false;
}

/* Ignores attributes outside "user.", such as SELinux's. Also ignores the computed "user.pact." attributes that another
 * program has archived from a mount. */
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

static void replace_bytes(struct bytes *old, struct bytes copy)
{
    free_bytes(*old);
    *old = copy;
}

static void add_xattr(struct tar_znode *znode, const char *name, struct bytes copy)
{
    znode->xattrs[znode->xattr_count++] = (struct tar_xattr){.name = mem_text(name), .value = copy};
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
    const struct tar_member *member = &reader->member;
    struct bytes value;
    if (find_xattr(reader, TAR_STAT, &value)) {
        znode->is_plain = false;
        if (!take_stat_text(reader, znode, value))
            return false;
    }
    if (member->xattr_count > 0)
        znode->xattrs = mem_array(member->xattr_count, sizeof *znode->xattrs);
    for (size_t i = 0; i < member->xattr_count; i++)
        if (strcmp(member->xattrs[i].name, TAR_STAT) != 0 && !is_passed_over(znode, member->xattrs[i].name))
            take_xattr(znode, member->xattrs[i].name, member->xattrs[i].value);
    return znode->data.len == 0 || znode->stat.kind == KIND_DIRECTORY ||
           refuse_member(reader, znode->path, TAR_DATA " is for directories");
}

static bool take_znode(const struct tar_reader *reader, struct tar_znode *znode)
{
    const struct tar_member *member = &reader->member;
    const struct bytes data = member->type == TAR_TYPE_SYMLINK ? bytes_of_text(member->link) : member->data;
    znode->is_plain = true;
    znode->stat = (struct node_stat){.kind = member->type == TAR_TYPE_DIRECTORY ? KIND_DIRECTORY
                                             : member->type == TAR_TYPE_SYMLINK ? KIND_SYMLINK
                                                                                : KIND_FILE,
                                     .mode = member->mode,
                                     .uid = member->uid,
                                     .gid = member->gid,
                                     .mtime_ns = member->mtime_ns,
                                     .atime_ns = member->atime_ns};
    if (!take_xattrs(reader, znode))
        return false;
    if (znode->is_plain)
        znode->stat.btime_ns = znode->stat.data_mtime_ns = member->mtime_ns;
    if (znode->stat.kind != KIND_DIRECTORY)
        replace_bytes(&znode->data, (struct bytes){mem_copy(data.at, data.len), data.len});
    return true;
}

/* --- members --- */

/* Appends the next piece of a directory's data. */
static bool take_more(const struct tar_reader *reader, struct tar_znode *znode, struct bytes more)
{
    const size_t len = znode->data.len + more.len;
    if (znode->stat.kind != KIND_DIRECTORY || len > LIMIT_FILE_BYTES)
        return refuse_member(reader, znode->path, TAR_MORE " does not fit to what is before");
    char *data = mem_grow((void *)(uintptr_t)znode->data.at, len + 1);
    memcpy(data + znode->data.len, more.at, more.len);
    znode->data = (struct bytes){data, len};
    return true;
}

/* A later member replaces only this name of a file. The first of the other names gets the content. */
static void leave_to_links(const struct tar *tar, struct tar_znode *znode)
{
    struct tar_znode *heir = NULL;
    for (size_t i = 0; i < tar->count; i++) {
        struct tar_znode *other = &tar->list[i];
        if (other->link == NULL || strcmp(other->link, znode->path) != 0)
            continue;
        free(other->link);
        if (heir != NULL) {
            other->link = mem_text(heir->path);
            continue;
        }
        char *path = other->path;
        heir = other;
        *heir = *znode;
        heir->path = path;
        *znode = (struct tar_znode){.path = znode->path};
    }
}

/* Returns the empty znode for a member, or NULL if the member is refused. A later member replaces an earlier one of the
 * same name, as in tar. */
static struct tar_znode *make_place(const struct tar_reader *reader, const char *path)
{
    const bool is_directory = reader->member.type == TAR_TYPE_DIRECTORY;
    struct tar_znode *znode = tar_find(reader->tar, path, strlen(path));
    if (znode == NULL && need_parents(reader, path) &&
        (*path != '\0' || is_directory || reader->takes_any_top ||
         refuse_member(reader, path, "the top of an archive is a directory")))
        return add_znode(reader->tar, mem_text(path));
    if (znode == NULL)
        return NULL;
    if ((znode->stat.kind == KIND_DIRECTORY) != is_directory) {
        refuse_member(reader, znode->path, "it is in the archive twice, as a directory and as none");
        return NULL;
    }
    if (znode->has_links)
        leave_to_links(reader->tar, znode);
    free_content(znode);
    *znode = (struct tar_znode){.path = znode->path};
    return znode;
}

/* GNU tar writes a file that it is given twice as a link to itself, which changes nothing. */
static bool take_link(const struct tar_reader *reader, const char *path)
{
    struct tar *tar = reader->tar;
    char *to = clean_path(reader, reader->member.link);
    if (to == NULL)
        return false;
    const struct tar_znode *target = tar_find(tar, to, strlen(to));
    free(to);
    if (target == NULL || target->stat.kind == KIND_DIRECTORY)
        return refuse_member(reader, path, "a hard link to a file that is not in the archive before it");
    assert(tar->list != NULL);
    const size_t first = (size_t)(tar_first_name(tar, target) - tar->list); /* The list moves when it grows. */
    if (strcmp(tar->list[first].path, path) == 0)
        return true;
    struct tar_znode *znode = make_place(reader, path);
    if (znode == NULL)
        return false;
    tar->list[first].has_links = true;
    znode->link = mem_text(tar->list[first].path);
    znode->stat.kind = tar->list[first].stat.kind;
    return true;
}

static bool take_member_at(struct tar_reader *reader, const char *path)
{
    struct bytes more;
    struct tar_znode *znode = tar_find(reader->tar, path, strlen(path));
    if (znode != NULL && find_xattr(reader, TAR_MORE, &more))
        return take_more(reader, znode, more);
    reader->members++;
    if (reader->member.type == TAR_TYPE_HARD_LINK)
        return take_link(reader, path);
    znode = make_place(reader, path);
    if (znode == NULL || !take_znode(reader, znode))
        return false;
    if (znode->stat.subtree_nodes > 0)
        reader->told = znode->stat.subtree_nodes;
    return true;
}

static bool take_member(struct tar_reader *reader)
{
    char *path = clean_path(reader, reader->member.path);
    const bool taken = path != NULL && take_member_at(reader, path);
    free(path);
    return taken;
}

/* Counts the names that will increase their directory's cversion during the import. Each hard link counts. A restored
 * znode counts only if it has any_kind and its directory does not. If the archive has no cversion, all names of a file
 * with hard links count, because a later export may choose a different name as the first. */
static void count_names(const struct tar *tar)
{
    for (size_t i = 0; i < tar->count; i++) {
        const struct tar_znode *znode = &tar->list[i];
        const char *last = strrchr(znode->path, '/');
        struct tar_znode *parent = tar_find(tar, znode->path, last == NULL ? 0 : (size_t)(last - znode->path));
        if (parent == NULL || parent == znode)
            continue;
        parent->counted += znode->link != NULL || (znode->stat.any_kind && !parent->stat.any_kind);
        parent->stat.cversion += parent->is_plain && (znode->link != NULL || znode->has_links);
    }
}

/* On a mount the control directory has this name, so nobody could see the znode there. */
static bool has_reserved_name(const struct tar_znode *znode)
{
    const char *last = strrchr(znode->path, '/');
    return znode->is_plain && strcmp(last == NULL ? znode->path : last + 1, ".pact") == 0;
}

static bool check_znodes(const struct tar_reader *reader)
{
    if (reader->members < reader->told) {
        snprintf(reader->text, reader->text_len, "its end is missing: it has %" PRIu64 " of %" PRIu64 " members",
                 reader->members, reader->told);
        return false;
    }
    for (size_t i = 0; i < reader->tar->count; i++) {
        const struct tar_znode *znode = &reader->tar->list[i];
        if (has_reserved_name(znode))
            return refuse_member(reader, znode->path, "the name .pact is reserved");
        if (znode->stat.size > 0 && znode->stat.size != znode->data.len)
            return refuse_member(reader, znode->path, "the data of this directory is not all there");
    }
    return true;
}

static bool read_members(struct tar_reader *reader, struct tar_parser *parser)
{
    const char *wrong;
    while (tar_parse_next(parser, &reader->member, &wrong))
        if (!take_member(reader))
            return false;
    if (wrong == NULL)
        return check_znodes(reader);
    if (reader->member.path != NULL)
        return refuse_member(reader, reader->member.path, wrong);
    if (reader->members == 0)
        snprintf(reader->text, reader->text_len, "%s", wrong);
    else
        snprintf(reader->text, reader->text_len, "after %" PRIu64 " members: %s", reader->members, wrong);
    return false;
}

bool tar_add(struct tar *tar, const struct tar_member *member, char *text, size_t text_len)
{
    struct tar_reader reader = {
        .tar = tar, .member = *member, .takes_any_top = true, .text = text, .text_len = text_len};
    if (!take_member(&reader))
        return false;
    assert(tar->list != NULL);
    return !has_reserved_name(&tar->list[tar->count - 1]) ||
           refuse_member(&reader, member->path, "the name .pact is reserved");
}

bool tar_read(struct tar_input *input, struct tar *tar, char *text, size_t text_len)
{
    struct tar_reader reader = {.tar = tar, .text = text, .text_len = text_len};
    struct tar_parser *parser = tar_parse_open(input);
    const bool is_read = read_members(&reader, parser);
    tar_parse_close(parser);
    if (is_read)
        count_names(tar);
    return is_read;
}
