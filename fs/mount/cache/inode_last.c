#include "fs/mount/cache/inode_last.h"

#include <stdlib.h>
#include <utlist.h>

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/buffer/written.h"
#include "fs/mount/cache/inode_internal.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

/* Returns NULL if the inode has no state. The caller holds the lock. */
static struct inode *find_with_state(struct inodes *inodes, uint64_t id)
{
    struct inode *inode = inode_find(inodes, id);
    return inode && inode->last.stat.id ? inode : NULL;
}

/* --- content --- */

static void drop_data(struct inodes *inodes, struct inode *inode)
{
    struct last_state *last = &inode->last;
    if (last->removed) {
        DL_DELETE2(inodes->removed, inode, last.prev, last.next);
        inodes->removed_bytes -= data_size(last->data);
    }
    data_unref(last->data);
    last->data = NULL;
    last->has_data = last->removed = false;
}

static void keep_data(struct inodes *inodes, struct inode *inode, struct data *data)
{
    data_ref(data);
    drop_data(inodes, inode);
    inode->last.data = data;
    inode->last.has_data = true;
}

/* From now on the inode alone keeps the content in memory, so the content counts towards the limit. */
static void count_removed(struct inodes *inodes, struct inode *inode)
{
    if (inode->last.removed || !data_size(inode->last.data))
        return;
    inode->last.removed = true;
    DL_APPEND2(inodes->removed, inode, last.prev, last.next);
    inodes->removed_bytes += data_size(inode->last.data);
    while (inodes->removed && inodes->removed_bytes > LIMIT_REMOVED_BYTES)
        drop_data(inodes, inodes->removed);
}

void inode_free_last(struct inodes *inodes, struct inode *inode)
{
    drop_data(inodes, inode);
    xattrs_free(&inode->last.xattrs);
}

/* --- following the view --- */

/* Only inodes that real processes know keep the content. Ghosts read none, and the view may drop a znode that only
 * ghosts have looked up. */
static void follow_node(struct inodes *inodes, struct inode *inode, const struct node *node)
{
    struct last_state *last = &inode->last;
    if (!node) {
        count_removed(inodes, inode);
        return;
    }
    node_stat(node, &last->stat);
    if (inode->seen && !node_has_names(node))
        keep_data(inodes, inode, node_data(node));
    xattrs_free(&last->xattrs);
    last->xattrs = xattrs_copy(node_xattrs(node), node_acl(node));
}

static void follow_id(struct inodes *inodes, const struct state *state, uint64_t id)
{
    struct inode *inode = id ? inode_find(inodes, id) : NULL;
    if (inode)
        follow_node(inodes, inode, state_node(state, id));
}

static const struct state *lock_both(struct mount *mount)
{
    const struct state *state = client_lock(mount->client);
    mutex_lock(&mount->inodes->lock);
    return state;
}

static void unlock_both(struct mount *mount)
{
    mutex_unlock(&mount->inodes->lock);
    client_unlock(mount->client);
}

void inode_follow(struct mount *mount, uint64_t id)
{
    follow_id(mount->inodes, lock_both(mount), id);
    unlock_both(mount);
}

static void note_vacated(struct inode *inode, const struct state *state)
{
    if (!inode || !inode->found_in)
        return;
    inode->vacated_zxid = state_zxid(state);
    inode->vacated_ms = clock_ms();
    inode->moves++;
}

/* A move into a directory that the view lacks arrives as a removal. */
void inodes_follow_changes(struct mount *mount, const struct changes *changes)
{
    const struct state *state = lock_both(mount);
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        if (change->kind == CHANGE_SESSION_OPEN || change->kind == CHANGE_SESSION_CLOSE)
            continue;
        if (change->kind == CHANGE_RENAME || change->kind == CHANGE_DELETE)
            note_vacated(inode_find(mount->inodes, change->id), state);
        follow_id(mount->inodes, state, change->id);
        follow_id(mount->inodes, state, change->parent);
        follow_id(mount->inodes, state, change->to_parent);
    }
    unlock_both(mount);
}

void inodes_follow_all(struct mount *mount)
{
    const struct state *state = lock_both(mount);
    for (struct inode *inode = mount->inodes->table; inode; inode = inode->hh.next) {
        note_vacated(inode, state);
        follow_node(mount->inodes, inode, state_node(state, inode->id));
    }
    unlock_both(mount);
}

/* --- reading --- */

/* Copies the stat, and the content and the attributes unless their pointers are NULL. */
static int read_last(struct inodes *inodes, uint64_t id, struct node_stat *stat, struct data **data,
                     struct xattrs *xattrs)
{
    mutex_lock(&inodes->lock);
    const struct inode *inode = find_with_state(inodes, id);
    const bool found = inode && (!data || inode->last.has_data);
    if (found) {
        *stat = inode->last.stat;
        stat->names = 0;
    }
    if (found && data)
        *data = data_ref(inode->last.data);
    if (found && xattrs)
        *xattrs = xattrs_copy(inode->last.xattrs.packed, inode->last.xattrs.acl);
    mutex_unlock(&inodes->lock);
    return found ? ERR_OK : ERR_NO_NODE;
}

int inode_stat(struct mount *mount, uint64_t id, struct node_stat *stat)
{
    return mount_stat(mount, id, stat) == ERR_OK ? ERR_OK : read_last(mount->inodes, id, stat, NULL, NULL);
}

int inode_data(struct mount *mount, uint64_t id, struct node_stat *stat, struct data **data, bool *removed)
{
    const struct node *node = state_node(client_lock(mount->client), id);
    *data = NULL;
    *removed = !node;
    if (node) {
        node_stat(node, stat);
        *data = data_ref(node_data(node));
    }
    client_unlock(mount->client);
    return *removed ? read_last(mount->inodes, id, stat, data, NULL) : ERR_OK;
}

int inode_xattrs(struct mount *mount, uint64_t id, struct node_stat *stat, struct xattrs *xattrs)
{
    const struct node *node = state_node(client_lock(mount->client), id);
    *xattrs = (struct xattrs){0};
    if (node) {
        node_stat(node, stat);
        *xattrs = xattrs_copy(node_xattrs(node), node_acl(node));
    }
    client_unlock(mount->client);
    return node ? ERR_OK : read_last(mount->inodes, id, stat, NULL, xattrs);
}

/* --- files without a name --- */

bool inode_remains(struct mount *mount, uint64_t id, struct stat *attr)
{
    struct node_stat stat;
    if (read_last(mount->inodes, id, &stat, NULL, NULL) != ERR_OK)
        return false;
    stat.children = 0;
    inode_attr(mount, &stat, attr);
    attr->st_nlink = 0;
    return true;
}

void inodes_begin_state(struct inodes *inodes, const struct node_stat *stat)
{
    mutex_lock(&inodes->lock);
    struct inode *inode = inode_find(inodes, stat->id);
    if (inode && !inode->last.stat.id)
        inode->last.stat = *stat;
    mutex_unlock(&inodes->lock);
}

void inodes_set_attr(struct inodes *inodes, uint64_t id, const struct op_set_attr *op)
{
    mutex_lock(&inodes->lock);
    struct inode *inode = find_with_state(inodes, id);
    if (inode)
        inode_set_attr(&inode->last.stat, op, clock_wall_ns());
    mutex_unlock(&inodes->lock);
}

void inodes_set_data(struct inodes *inodes, uint64_t id, struct data *data)
{
    mutex_lock(&inodes->lock);
    struct inode *inode = find_with_state(inodes, id);
    if (inode) {
        inode->last.stat.size = data_size(data);
        keep_data(inodes, inode, data);
        count_removed(inodes, inode);
    }
    mutex_unlock(&inodes->lock);
}

int inodes_change_xattr(struct inodes *inodes, uint64_t id, const struct op_xattr *op, bool removes)
{
    mutex_lock(&inodes->lock);
    struct inode *inode = find_with_state(inodes, id);
    const int code = inode ? xattrs_change(&inode->last.xattrs, op, removes) : ERR_NO_NODE;
    if (code == ERR_OK)
        inode->last.stat.ctime_ns = clock_wall_ns();
    mutex_unlock(&inodes->lock);
    return code;
}

void inodes_written(struct inodes *inodes, uint64_t id, bool by_user, const int64_t *mtime_ns)
{
    const int64_t now_ns = clock_wall_ns();
    mutex_lock(&inodes->lock);
    struct inode *inode = find_with_state(inodes, id);
    if (inode) {
        struct node_stat *stat = &inode->last.stat;
        stat->mtime_ns = mtime_ns ? *mtime_ns : now_ns;
        stat->ctime_ns = now_ns;
        stat->mode = by_user ? written_without_set_id(stat->mode) : stat->mode;
    }
    mutex_unlock(&inodes->lock);
}

void inodes_keep_loss(struct inodes *inodes, uint64_t id, int code)
{
    if (code == ERR_OK)
        return;
    mutex_lock(&inodes->lock);
    struct inode *inode = find_with_state(inodes, id);
    if (inode)
        inode->last.untold_loss = code;
    mutex_unlock(&inodes->lock);
}

int inodes_take_loss(struct inodes *inodes, uint64_t id)
{
    int code = ERR_OK;
    mutex_lock(&inodes->lock);
    struct inode *inode = find_with_state(inodes, id);
    if (inode) {
        code = inode->last.untold_loss;
        inode->last.untold_loss = ERR_OK;
    }
    mutex_unlock(&inodes->lock);
    return code;
}
