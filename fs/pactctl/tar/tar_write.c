/* Turns a tree into the members of an archive. */
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/tar/tar_block.h"

#define UTHASH_FATAL(text) abort()
#include <uthash.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"

/* ext4 has 4 KiB for all attributes of a file, and bsdtar fails if it cannot set one. */
enum { DATA_XATTR_BYTES = 2048 };

/* The path at which a file with several names was written. Its other names become hard links to that path. */
struct first_name {
    uint64_t id;
    char *path;
    UT_hash_handle hh;
};

/* A name that is still to be visited. */
struct waiting_name {
    const struct node *node;
    size_t directory_len; /* The length of its directory's path. */
};

struct tar_writer {
    FILE *to;
    struct tar *into; /* If this is not NULL, it gets the members in place of the file. */
    struct first_name *first_names;
    struct tar_written counted;
    uint8_t *data; /* The data of the current znode, and one more byte. */
    size_t data_capacity;
    char *path; /* The path of the current name. A directory's path ends in '/'. */
    size_t path_capacity;
    struct tar_xattr *xattrs; /* The attributes of the current member. The writer owns their names. */
    size_t xattr_count, xattr_capacity;
    char *text;
    size_t text_len;
};

/* --- one member --- */

static void note_xattr(struct tar_writer *writer, struct bytes name, struct bytes value, bool is_comment)
{
    writer->xattrs =
        mem_reserve(writer->xattrs, &writer->xattr_capacity, writer->xattr_count + 1, sizeof *writer->xattrs);
    writer->xattrs[writer->xattr_count++] = (struct tar_xattr){mem_copy(name.at, name.len), value, is_comment};
}

static void note_own(struct tar_writer *writer, const char *name, struct bytes value, bool is_comment)
{
    if (value.len > 0)
        note_xattr(writer, bytes_of_text(name), value, is_comment);
}

/* Writes the member with the attributes that were noted for it. */
static bool put_noted(struct tar_writer *writer, struct tar_member member)
{
    member.xattrs = writer->xattrs;
    member.xattr_count = writer->xattr_count;
    const bool put = writer->into != NULL ? tar_add(writer->into, &member, writer->text, writer->text_len)
                                          : tar_pack_member(writer->to, &member);
    if (!put && writer->into == NULL)
        snprintf(writer->text, writer->text_len, "the archive cannot be written: %s", strerror(errno));
    while (writer->xattr_count > 0)
        free(writer->xattrs[--writer->xattr_count].name);
    return put;
}

/* Returns the path at which the file is in the archive already, or NULL if this is its first name. */
static const char *find_first_name(struct tar_writer *writer, const struct node_stat *stat)
{
    struct first_name *first;
    if (stat->names == 1)
        return NULL;
    HASH_FIND(hh, writer->first_names, &stat->id, sizeof stat->id, first);
    if (first != NULL)
        return first->path;
    first = mem_new(sizeof *first);
    first->path = mem_text(writer->path);
    first->id = stat->id;
    HASH_ADD(hh, writer->first_names, id, sizeof first->id, first);
    return NULL;
}

/* bsdtar reads a header of at most 1 MiB, so the data goes in pieces. */
static bool put_directory(struct tar_writer *writer, struct tar_member member, size_t len)
{
    size_t done = 0;
    bool put;
    member.type = TAR_TYPE_DIRECTORY;
    do {
        const struct bytes piece = {writer->data + done, (size_t)number_min(len - done, TAR_PIECE_BYTES)};
        note_own(writer, done == 0 ? TAR_DATA : TAR_MORE, piece, len > DATA_XATTR_BYTES);
        put = put_noted(writer, member);
        done += piece.len;
    } while (put && done < len);
    return put;
}

static bool put_znode(struct tar_writer *writer, const struct node *node, struct node_stat stat,
                      struct tar_member member, bool is_top)
{
    const bool is_symlink = stat.kind == KIND_SYMLINK; /* Linux has no user attributes on a symlink. */
    writer->data = mem_reserve(writer->data, &writer->data_capacity, (size_t)stat.size + 1, 1);
    const size_t len = data_read(node_data(node), 0, writer->data, (size_t)stat.size);
    struct bytes name, value;
    char text[TAR_STAT_BYTES];
    stat.subtree_nodes = is_top ? writer->counted.members : 0;
    stat.size = stat.kind == KIND_DIRECTORY && len > DATA_XATTR_BYTES ? len : 0;
    tar_stat_write(&stat, text);
    note_own(writer, TAR_STAT, bytes_of_text(text), is_symlink);
    note_own(writer, TAR_POLICY, node_policy(node), is_symlink);
    note_own(writer, TAR_ACL, node_acl(node), is_symlink);
    for (struct bytes packed = node_xattrs(node); xattr_next(&packed, &name, &value);)
        note_xattr(writer, name, value, false);
    if (stat.kind == KIND_DIRECTORY)
        return put_directory(writer, member, len);
    writer->data[len] = '\0';
    member.type = is_symlink ? TAR_TYPE_SYMLINK : TAR_TYPE_FILE;
    if (is_symlink)
        member.link = (const char *)writer->data;
    else
        member.data = (struct bytes){writer->data, len};
    return put_noted(writer, member);
}

/* A hard link has the file's owner, mode and times as well, because Python sets them again from it. */
static bool put_name(struct tar_writer *writer, const struct node *node, const struct node_stat *stat, bool is_top)
{
    const char *first = find_first_name(writer, stat);
    const struct tar_member member = {.type = TAR_TYPE_HARD_LINK,
                                      .path = writer->path,
                                      .link = first != NULL ? first : "",
                                      .mode = stat->mode,
                                      .uid = stat->uid,
                                      .gid = stat->gid,
                                      .mtime_ns = stat->mtime_ns,
                                      .atime_ns = stat->atime_ns};
    return first != NULL ? put_noted(writer, member) : put_znode(writer, node, *stat, member, is_top);
}

/* Returns whether this is a directory that the key may not read. A view has only the name of such a directory. */
static bool is_closed(const struct node_stat *stat)
{
    return stat->kind == KIND_DIRECTORY && stat->czxid == 0 && stat->id != ROOT_ID;
}

static bool count_name(struct tar_writer *writer, const struct node *node, const struct node_stat *stat, bool is_top)
{
    (void)node;
    (void)is_top;
    writer->counted.members++;
    if (is_closed(stat))
        snprintf(writer->text, writer->text_len, "%s: %s", writer->path, error_text(ERR_ACCESS));
    return !is_closed(stat);
}

/* --- the tree --- */

struct name_stack {
    struct waiting_name *list;
    size_t count, capacity;
    uint64_t ephemerals; /* They are left out, because their sessions are not in the archive. */
};

static void push_name(struct name_stack *stack, const struct node *node, size_t directory_len)
{
    stack->list = mem_reserve(stack->list, &stack->capacity, stack->count + 1, sizeof *stack->list);
    stack->list[stack->count++] = (struct waiting_name){node, directory_len};
}

static int by_name_descending(const void *a, const void *b)
{
    const struct waiting_name *x = a, *y = b;
    return strcmp(node_name(y->node).at, node_name(x->node).at);
}

/* The children come off the stack in order of name. */
static void push_children(struct name_stack *stack, const struct node *directory, size_t directory_len)
{
    const size_t first = stack->count;
    struct node_stat stat;
    for (const struct node *child = node_first_child(directory); child != NULL; child = node_next_sibling(child)) {
        node_stat(child, &stat);
        stack->ephemerals += stat.unborn_of == 0 && stat.ephemeral_owner != 0;
        if (stat.unborn_of == 0 && stat.ephemeral_owner == 0)
            push_name(stack, child, directory_len);
    }
    qsort(stack->list + first, stack->count - first, sizeof *stack->list, by_name_descending);
}

/* Returns the new length. */
static size_t set_path_end(struct tar_writer *writer, size_t len, const char *end)
{
    writer->path = mem_reserve(writer->path, &writer->path_capacity, len + strlen(end) + 1, 1);
    return (size_t)(stpcpy(writer->path + len, end) - writer->path);
}

typedef bool name_visitor(struct tar_writer *writer, const struct node *node, const struct node_stat *stat,
                          bool is_top);

/* Visits each directory before its content, until a visit returns false. A tree can be LIMIT_DEPTH deep, so the walk
 * keeps its stack on the heap. */
static bool visit_tree(struct tar_writer *writer, const struct node *top, name_visitor *visit)
{
    struct name_stack stack = {0};
    bool goes_on = true;
    push_name(&stack, top, set_path_end(writer, 0, "./"));
    while (goes_on && stack.count > 0) {
        const struct waiting_name next = stack.list[--stack.count];
        struct node_stat stat;
        node_stat(next.node, &stat);
        const bool is_top = next.node == top, is_directory = stat.kind == KIND_DIRECTORY;
        size_t len = next.directory_len;
        if (!is_top || (!is_directory && writer->into == NULL))
            len = set_path_end(writer, set_path_end(writer, len, node_name(next.node).at), is_directory ? "/" : "");
        goes_on = visit(writer, next.node, &stat, is_top);
        if (is_directory)
            push_children(&stack, next.node, len);
    }
    writer->counted.left_out = stack.ephemerals;
    free(stack.list);
    return goes_on;
}

static bool put_tree(struct tar_writer writer, const struct node *top, struct tar_written *written)
{
    struct first_name *first, *next;
    const bool put = visit_tree(&writer, top, count_name) && visit_tree(&writer, top, put_name);
    *written = writer.counted;
    free(writer.data);
    free(writer.path);
    free(writer.xattrs);
    first = writer.first_names;
    HASH_CLEAR(hh, writer.first_names);
    for (; first != NULL; first = next) {
        next = first->hh.next;
        free(first->path);
        free(first);
    }
    return put;
}

bool tar_write(const struct node *top, FILE *to, struct tar_written *written, char *text, size_t text_len)
{
    if (!put_tree((struct tar_writer){.to = to, .text = text, .text_len = text_len}, top, written))
        return false;
    const bool has_end = tar_pack_end(to);
    if (!has_end)
        snprintf(text, text_len, "the archive cannot be written: %s", strerror(errno));
    return has_end;
}

bool tar_of_tree(const struct node *top, struct tar *tar, char *text, size_t text_len)
{
    return put_tree((struct tar_writer){.into = tar, .text = text, .text_len = text_len}, top,
                    &(struct tar_written){0});
}
