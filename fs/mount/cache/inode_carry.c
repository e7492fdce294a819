#include "fs/mount/cache/inode_carry.h"

#include "fs/mount/base/handover.h"
#include "fs/mount/cache/inode_internal.h"

/* With exact counts, a FORGET leaves no doubt, so reloads do not pile up inodes. */
struct carried_lookups {
    uint64_t id, lookups, doubted_ms;
    bool seen, inherited;
};

struct carried_inode {
    uint64_t id;
    struct node_stat stat;
    bool has_data;
};

struct inode_export {
    struct inodes *inodes;
    struct checkpoint *checkpoint;
};

static void export_inode(const struct inode *inode, struct checkpoint *checkpoint)
{
    if (!inode || !inode->seen || !inode->last.stat.id)
        return;
    const struct carried_inode record = {inode->id, inode->last.stat, inode->last.has_data};
    checkpoint_put(checkpoint, &record, sizeof record);
    checkpoint_put_data(checkpoint, inode->last.data);
    checkpoint_put_xattrs(checkpoint, &inode->last.xattrs);
}

static bool export_open_inode(void *arg, const struct handover_handle *handle)
{
    const struct inode_export *job = arg;
    export_inode(inode_find(job->inodes, handle->ino), job->checkpoint);
    return false;
}

static void export_lookups(const struct inodes *inodes, struct checkpoint *checkpoint)
{
    for (const struct inode *inode = inodes->table; inode; inode = inode->hh.next) {
        const struct carried_lookups record = {inode->id, inode->lookups, inode->doubted_ms, inode->seen,
                                               inode->inherited};
        checkpoint_put(checkpoint, &record, sizeof record);
    }
    checkpoint_end_list(checkpoint);
}

void inodes_export(struct mount *mount, struct checkpoint *checkpoint)
{
    const struct state *state = client_lock(mount->client);
    mutex_lock(&mount->inodes->lock);
    export_lookups(mount->inodes, checkpoint);
    for (const struct inode *inode = mount->inodes->table; inode; inode = inode->hh.next)
        if (!state_node(state, inode->id))
            export_inode(inode, checkpoint);
    handover_each_handle(mount->handover, export_open_inode, &(struct inode_export){mount->inodes, checkpoint});
    mutex_unlock(&mount->inodes->lock);
    client_unlock(mount->client);
    checkpoint_end_list(checkpoint);
}

static void import_lookups(struct inodes *inodes, struct checkpoint *checkpoint)
{
    for (struct carried_lookups record; checkpoint_next(checkpoint, &record, sizeof record);) {
        struct inode *inode = inode_find_or_add(inodes, record.id);
        inodes->doubts -= inode->doubted_ms != 0;
        inodes->doubts += record.doubted_ms != 0;
        inode->lookups = record.lookups;
        inode->doubted_ms = record.doubted_ms;
        inode->seen = record.seen;
        inode->inherited = record.inherited;
    }
}

void inodes_import(struct inodes *inodes, struct checkpoint *checkpoint)
{
    mutex_lock(&inodes->lock);
    import_lookups(inodes, checkpoint);
    for (struct carried_inode record; checkpoint_next(checkpoint, &record, sizeof record);) {
        struct inode *inode = inode_find_or_add(inodes, record.id);
        inode_free_last(inodes, inode);
        inode->last.stat = record.stat;
        inode->last.has_data = record.has_data;
        inode->last.data = data_ref(checkpoint_get_data(checkpoint));
        inode->last.xattrs = checkpoint_get_xattrs(checkpoint);
    }
    mutex_unlock(&inodes->lock);
}
