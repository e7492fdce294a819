#include "fs/mount/cache/inode_nodeid.h"

#include "fs/mount/base/alias_id.h"
#include "fs/mount/base/handover.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/base/mount.h"
#include "fs/mount/cache/inode_internal.h"
#include "fs/mount/cache/inode_path.h"

/* Returns NULL if all slots are in use. */
static struct handover_named *take_slot(struct inodes *inodes)
{
    struct handover *handover = inodes->handover;
    if (inodes->free_named_count)
        return &handover->named[inodes->free_named[--inodes->free_named_count]];
    if (atomic_load(&handover->named_count) == HANDOVER_NAMED)
        return NULL;
    return &handover->named[atomic_fetch_add(&handover->named_count, 1)];
}

void inodes_set_named(struct inodes *inodes, fuse_ino_t nodeid, uint64_t id)
{
    mutex_lock(&inodes->lock);
    struct inode *unnamed = inode_find_or_add(inodes, nodeid);
    struct inode *znode = inode_count_up(inodes, id, unnamed->lookups);
    unnamed->lookups = 0;
    znode->paged |= unnamed->paged;
    inode_pair(unnamed, znode, take_slot(inodes));
    if (znode->left) {
        znode->left->nodeid = nodeid;
        atomic_store(&znode->left->id, id);
    }
    mutex_unlock(&inodes->lock);
}

uint64_t inodes_named(struct inodes *inodes, fuse_ino_t nodeid)
{
    mutex_lock(&inodes->lock);
    const struct inode *inode = inode_find(inodes, nodeid);
    const uint64_t id = inode ? inode->named_id : 0;
    mutex_unlock(&inodes->lock);
    return id;
}

fuse_ino_t inodes_nodeid(struct inodes *inodes, fuse_ino_t ino)
{
    if (!atomic_load(&inodes->handover->named_count)) /* Most mounts never link such a file, and need no lock. */
        return ino;
    mutex_lock(&inodes->lock);
    const struct inode *inode = ino == FUSE_ROOT_ID ? NULL : inode_find(inodes, ino);
    const fuse_ino_t nodeid = inode && inode->nodeid ? inode->nodeid : ino;
    mutex_unlock(&inodes->lock);
    return nodeid;
}

bool inode_reply(fuse_req_t req, const struct fuse_entry_param *entry, const struct fuse_file_info *created)
{
    struct mount *mount = mount_of(req); /* The reply frees req. */
    struct fuse_entry_param sent = *entry;
    sent.ino = inodes_nodeid(mount->inodes, entry->ino);
    const int error = created ? send_reply_create(req, &sent, created) : send_reply_entry(req, &sent);
    if (error && alias_is(sent.ino))
        inodes_forget_alias(mount->inodes, alias_resolve(sent.ino), 1);
    else if (error)
        inodes_count(mount->inodes, znode_of(mount, entry->ino), -1);
    return !error;
}
