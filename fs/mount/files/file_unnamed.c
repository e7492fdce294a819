/* Open files without a name: removed, or never named (O_TMPFILE). The tree does not have them, so their state is kept
 * here. */
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "fs/mount/files/file_internal.h"
#include "proto/memory.h"

/* Returns NULL if the file is not open or has a name. The caller holds the lock. */
static struct file *find_unnamed(struct files *files, fuse_ino_t ino)
{
    struct file *file = file_find(files, ino);
    return file && file->removed ? file : NULL;
}

bool files_is_unnamed(struct files *files, fuse_ino_t ino, struct data **last)
{
    pthread_mutex_lock(&files->lock);
    const struct file *file = find_unnamed(files, ino);
    if (file && last)
        *last = data_ref(file->last);
    pthread_mutex_unlock(&files->lock);
    return file;
}

bool files_name(struct files *files, fuse_ino_t ino, uint64_t id, struct data **last)
{
    pthread_mutex_lock(&files->lock);
    struct file *file = find_unnamed(files, ino);
    if (file) {
        *last = data_ref(file->last);
        HASH_DEL(files->table, file);
        file->ino = file->id = id;
        file->removed = false;
        file_free_xattrs(file);
        HASH_ADD(hh, files->table, ino, sizeof file->ino, file);
    }
    pthread_mutex_unlock(&files->lock);
    return file;
}

/* --- extended attributes --- */

static struct xattr *xattr_new(struct bytes name, struct bytes value)
{
    struct xattr *xattr = mem_alloc(sizeof *xattr + name.len + value.len);
    char *at = (char *)(xattr + 1);
    memcpy(at, name.at, name.len);
    if (value.len)
        memcpy(at + name.len, value.at, value.len);
    *xattr = (struct xattr){.name = {at, name.len}, .value = {at + name.len, value.len}};
    return xattr;
}

static void drop_xattr(struct file *file, struct xattr *xattr)
{
    LL_DELETE(file->xattrs, xattr);
    free(xattr);
}

void file_free_xattrs(struct file *file)
{
    while (file->xattrs)
        drop_xattr(file, file->xattrs);
}

static struct xattr *find_xattr(const struct file *file, struct bytes name)
{
    struct xattr *xattr;
    LL_FOREACH(file->xattrs, xattr)
    {
        if (bytes_equal(xattr->name, name))
            break;
    }
    return xattr;
}

static size_t xattr_bytes(const struct file *file)
{
    const struct xattr *xattr;
    size_t sum = 0;
    LL_FOREACH(file->xattrs, xattr)
    {
        sum += xattr->name.len + xattr->value.len;
    }
    return sum;
}

/* Under the lock. */
static int set_xattr(struct file *file, const struct op_xattr *op)
{
    struct xattr *old = find_xattr(file, op->name);
    size_t before = old ? old->name.len + old->value.len : 0;
    if (old && op->flag == XATTR_MUST_CREATE)
        return ERR_EXISTS;
    if (!old && op->flag == XATTR_MUST_REPLACE)
        return ERR_NO_XATTR;
    if (xattr_bytes(file) - before + op->name.len + op->value.len > LIMIT_XATTRS_BYTES)
        return ERR_XATTR_SPACE;
    if (old)
        drop_xattr(file, old);
    struct xattr *xattr = xattr_new(op->name, op->value);
    LL_APPEND(file->xattrs, xattr);
    return ERR_OK;
}

int files_set_xattr(struct files *files, fuse_ino_t ino, const struct op_xattr *op)
{
    pthread_mutex_lock(&files->lock);
    struct file *file = find_unnamed(files, ino);
    int code = file ? set_xattr(file, op) : ERR_NO_NODE;
    pthread_mutex_unlock(&files->lock);
    return code;
}

int files_remove_xattr(struct files *files, fuse_ino_t ino, struct bytes name)
{
    pthread_mutex_lock(&files->lock);
    struct file *file = find_unnamed(files, ino);
    struct xattr *xattr = file ? find_xattr(file, name) : NULL;
    if (xattr)
        drop_xattr(file, xattr);
    pthread_mutex_unlock(&files->lock);
    return !file ? ERR_NO_NODE : xattr ? ERR_OK : ERR_NO_XATTR;
}

struct xattr *files_xattr(struct files *files, fuse_ino_t ino, struct bytes name)
{
    pthread_mutex_lock(&files->lock);
    const struct file *file = find_unnamed(files, ino);
    const struct xattr *found = file ? find_xattr(file, name) : NULL;
    struct xattr *copy = found ? xattr_new(found->name, found->value) : NULL;
    pthread_mutex_unlock(&files->lock);
    return copy;
}

struct xattr *files_xattr_at(struct files *files, fuse_ino_t ino, size_t index)
{
    pthread_mutex_lock(&files->lock);
    const struct file *file = find_unnamed(files, ino);
    const struct xattr *found = file ? file->xattrs : NULL;
    while (found && index--)
        found = found->next;
    struct xattr *copy = found ? xattr_new(found->name, found->value) : NULL;
    pthread_mutex_unlock(&files->lock);
    return copy;
}
