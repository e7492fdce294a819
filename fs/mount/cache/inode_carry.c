#include "fs/mount/cache/inode_carry.h"

#include "fs/mount/base/handover.h"
#include "fs/mount/cache/inode_internal.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"

/* With exact counts, a FORGET leaves no doubt, so reloads do not pile up inodes. The other fields serve the calls
 * that are between two requests (inode_path.h). The name follows if `found_in` is set, and then the finders. */
struct carried_lookups {
    uint64_t id, lookups, doubted_ms;
    uint64_t found_in, moved_zxid, vacated_zxid, vacated_ms, locked_zxid, alias_lookups;
    pid_t aliased_by;
    uint8_t moves;
    bool is_aliased, seen, inherited;
};

struct carried_finder {
    pid_t tid;
    uint64_t remaining_ms;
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

static void export_inode(const struct inode *inode, bool with_data, struct checkpoint *checkpoint)
{
    if (!inode || !inode->seen || !inode->last.stat.id)
        return;
    const struct carried_inode record = {inode->id, inode->last.stat, with_data && inode->last.has_data};
    checkpoint_put(checkpoint, &record, sizeof record);
    checkpoint_put_data(checkpoint, with_data ? inode->last.data : NULL);
    checkpoint_put_xattrs(checkpoint, &inode->last.xattrs);
}

static bool export_open_inode(void *arg, const struct handover_handle *handle)
{
    const struct inode_export *job = arg;
    export_inode(inode_find(job->inodes, handle->ino), true, job->checkpoint);
    return false;
}

static void export_finders(const struct inode *inode, struct checkpoint *checkpoint)
{
    for (const struct finder *finder = inode->finders; finder; finder = finder->next) {
        const uint64_t now_ms = clock_ms();
        const struct carried_finder record = {finder->tid, finder->until_ms - now_ms};
        if (finder->until_ms > now_ms)
            checkpoint_put(checkpoint, &record, sizeof record);
    }
    checkpoint_end_list(checkpoint);
}

static void export_lookups(const struct inodes *inodes, struct checkpoint *checkpoint)
{
    for (const struct inode *inode = inodes->table; inode; inode = inode->hh.next) {
        const struct carried_lookups record = {.id = inode->id,
                                               .lookups = inode->lookups,
                                               .doubted_ms = inode->doubted_ms,
                                               .found_in = inode->found_in,
                                               .moved_zxid = inode->moved_zxid,
                                               .vacated_zxid = inode->vacated_zxid,
                                               .locked_zxid = inode->locked_zxid,
                                               .vacated_ms = inode->vacated_ms,
                                               .alias_lookups = inode->alias_lookups,
                                               .moves = inode->moves,
                                               .is_aliased = inode->is_aliased,
                                               .aliased_by = inode->aliased_by,
                                               .seen = inode->seen,
                                               .inherited = inode->inherited};
        checkpoint_put(checkpoint, &record, sizeof record);
        if (inode->found_in)
            checkpoint_put(checkpoint, inode->found_as, strlen(inode->found_as));
        export_finders(inode, checkpoint);
    }
    checkpoint_end_list(checkpoint);
}

/* An open that finds no content gets ESTALE, and the kernel repeats the open once. The call of a finder is such a
 * repetition already. A symlink must leave the repetition to the file at the end of the path. */
static bool needs_content(const struct inode *inode, const struct state *state)
{
    for (const struct finder *finder = inode->finders; finder; finder = finder->next)
        if (finder->until_ms > clock_ms())
            return true;
    return inode->last.stat.kind == KIND_SYMLINK || !state_node(state, inode->id);
}

void inodes_export(struct mount *mount, struct checkpoint *checkpoint)
{
    const struct state *state = client_lock(mount->client);
    mutex_lock(&mount->inodes->lock);
    export_lookups(mount->inodes, checkpoint);
    for (const struct inode *inode = mount->inodes->table; inode; inode = inode->hh.next)
        export_inode(inode, needs_content(inode, state), checkpoint);
    handover_each_handle(mount->handover, export_open_inode, &(struct inode_export){mount->inodes, checkpoint});
    mutex_unlock(&mount->inodes->lock);
    client_unlock(mount->client);
    checkpoint_end_list(checkpoint);
}

static void import_finders(struct inode *inode, struct checkpoint *checkpoint)
{
    for (struct carried_finder record; checkpoint_next(checkpoint, &record, sizeof record);) {
        const struct finder finder = {record.tid, clock_ms() + record.remaining_ms, inode->finders};
        inode->finders = mem_copy(&finder, sizeof finder);
    }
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
        inode->found_in = record.found_in;
        inode->moved_zxid = record.moved_zxid;
        inode->vacated_zxid = record.vacated_zxid;
        inode->locked_zxid = record.locked_zxid;
        inode->vacated_ms = record.vacated_ms;
        inode->alias_lookups = record.alias_lookups;
        inode->moves = record.moves;
        inode->is_aliased = record.is_aliased;
        inode->aliased_by = record.aliased_by;
        if (record.found_in)
            inode->found_as = checkpoint_get_copy(checkpoint, NULL);
        import_finders(inode, checkpoint);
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

static void skip_lookups(struct checkpoint *checkpoint)
{
    for (struct carried_lookups record; checkpoint_next(checkpoint, &record, sizeof record);) {
        if (record.found_in)
            free(checkpoint_get_copy(checkpoint, NULL));
        for (struct carried_finder finder; checkpoint_next(checkpoint, &finder, sizeof finder);)
            continue;
    }
}

void inodes_read_directories(struct checkpoint *checkpoint, const uint64_t *ids, size_t count, uint64_t *directories)
{
    skip_lookups(checkpoint);
    for (struct carried_inode record; checkpoint_next(checkpoint, &record, sizeof record);) {
        const uint64_t *found = bsearch(&record.id, ids, count, sizeof *ids, number_compare);
        const struct node_stat *stat = &record.stat;
        if (found && stat->kind != KIND_DIRECTORY && stat->parent && stat->parent != VIEW_SHELF_ID)
            directories[found - ids] = stat->parent;
        checkpoint_get_data(checkpoint);
        struct xattrs xattrs = checkpoint_get_xattrs(checkpoint);
        xattrs_free(&xattrs);
    }
}
