#include "fs/mount/cache/inode_dentry.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/mount/cache/inode_internal.h"
#include "proto/base/memory.h"

struct dentry {
    uint64_t parent;
    char name[];
};

void inode_free_dentry(struct inode *inode)
{
    free(inode->dentry);
    inode->dentry = NULL;
}

static void record_dentry(struct inodes *inodes, uint64_t id, uint64_t parent, const char *name, bool replaces)
{
    const size_t size = strlen(name) + 1;
    mutex_lock(&inodes->lock);
    struct inode *inode = inode_find(inodes, id);
    if (inode && (replaces || !inode->dentry)) {
        inode->dentry = mem_grow(inode->dentry, sizeof *inode->dentry + size);
        inode->dentry->parent = parent;
        memcpy(inode->dentry->name, name, size);
    }
    mutex_unlock(&inodes->lock);
}

void inodes_set_dentry(struct inodes *inodes, uint64_t id, uint64_t parent, const char *name)
{
    record_dentry(inodes, id, parent, name, true);
}

void inodes_begin_dentry(struct inodes *inodes, uint64_t id, uint64_t parent, const char *name)
{
    record_dentry(inodes, id, parent, name, false);
}

void inodes_drop_dentry(struct inodes *inodes, uint64_t id)
{
    mutex_lock(&inodes->lock);
    struct inode *inode = inode_find(inodes, id);
    if (inode)
        inode_free_dentry(inode);
    mutex_unlock(&inodes->lock);
}

/* A name with tokens can be longer than any name in the tree. Such a record is not used. */
uint64_t inodes_dentry(struct inodes *inodes, uint64_t id, char name[LIMIT_NAME_BYTES + 1])
{
    mutex_lock(&inodes->lock);
    const struct inode *inode = inode_find(inodes, id);
    const struct dentry *dentry = inode ? inode->dentry : NULL;
    const uint64_t parent = dentry && strlen(dentry->name) <= LIMIT_NAME_BYTES ? dentry->parent : 0;
    if (parent)
        snprintf(name, LIMIT_NAME_BYTES + 1, "%s", dentry->name);
    mutex_unlock(&inodes->lock);
    return parent;
}
