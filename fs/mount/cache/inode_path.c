#include "fs/mount/cache/inode_path.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "fs/mount/base/alias_id.h"
#include "fs/mount/cache/inode_internal.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"

/* Removes the thread's record and all that have ended. Returns whether the thread had one that was still valid. */
static bool take_finder(struct inode *inode, pid_t tid)
{
    const uint64_t now_ms = inode->finders ? clock_ms() : 0;
    bool found = false;
    for (struct finder **at = &inode->finders; *at;) {
        struct finder *finder = *at;
        const bool valid = now_ms < finder->until_ms;
        if (valid && finder->tid != tid) {
            at = &finder->next;
            continue;
        }
        found |= valid;
        *at = finder->next;
        free(finder);
    }
    return found;
}

void inode_free_path(struct inode *inode)
{
    for (struct finder *finder = inode->finders, *next; finder; finder = next) {
        next = finder->next;
        free(finder);
    }
    free(inode->found_as);
}

static void note_found(struct inode *inode, pid_t tid, uint64_t parent, const char *name)
{
    take_finder(inode, tid);
    inode->found_in = parent;
    if (!inode->found_as || strcmp(inode->found_as, name) != 0) {
        free(inode->found_as);
        inode->found_as = mem_text(name);
    }
}

void inodes_found(struct inodes *inodes, uint64_t id, pid_t tid, uint64_t parent, const char *name)
{
    mutex_lock(&inodes->lock);
    struct inode *inode = inode_find(inodes, id);
    if (inode) {
        note_found(inode, tid, parent, name);
        inode_free_dentry(inode);
        inode->is_aliased &= inode->aliased_by != tid;
    }
    mutex_unlock(&inodes->lock);
}

uint64_t inodes_found_as(struct inodes *inodes, uint64_t id, char name[LIMIT_NAME_BYTES + 1])
{
    mutex_lock(&inodes->lock);
    const struct inode *inode = inode_find(inodes, id);
    const uint64_t parent = inode ? inode->found_in : 0;
    if (parent)
        snprintf(name, LIMIT_NAME_BYTES + 1, "%s", inode->found_as);
    mutex_unlock(&inodes->lock);
    return parent;
}

uint64_t inodes_found_moved(struct inodes *inodes, uint64_t id, uint64_t zxid)
{
    mutex_lock(&inodes->lock);
    struct inode *inode = inode_find(inodes, id);
    if (inode && zxid)
        inode->moved_zxid = zxid;
    zxid = inode ? inode->moved_zxid : 0;
    mutex_unlock(&inodes->lock);
    return zxid;
}

fuse_ino_t inodes_found_alias(struct inodes *inodes, uint64_t id, pid_t tid, uint64_t parent, const char *name)
{
    mutex_lock(&inodes->lock);
    struct inode *inode = inode_find_or_add(inodes, id);
    note_found(inode, tid, parent, name);
    inode->alias_lookups++;
    inode->is_aliased = true;
    inode->aliased_by = tid;
    const fuse_ino_t alias = alias_of(id, inode->moves);
    mutex_unlock(&inodes->lock);
    return alias;
}

/* A worker that has taken over from a killed one has not counted all aliases. */
void inodes_forget_alias(struct inodes *inodes, uint64_t id, uint64_t count)
{
    mutex_lock(&inodes->lock);
    struct inode *inode = inode_find(inodes, id);
    const uint64_t counted = inode ? number_min(count, inode->alias_lookups) : 0;
    if (inode)
        inode->alias_lookups -= counted;
    mutex_unlock(&inodes->lock);
    if (counted)
        inodes_count(inodes, id, -(int64_t)counted);
}

bool inodes_has_alias(struct inodes *inodes, uint64_t id)
{
    mutex_lock(&inodes->lock);
    const struct inode *inode = inode_find(inodes, id);
    const bool has_alias = inode && inode->alias_lookups;
    mutex_unlock(&inodes->lock);
    return has_alias;
}

bool inodes_is_aliased(struct inodes *inodes, uint64_t id, pid_t tid)
{
    mutex_lock(&inodes->lock);
    const struct inode *inode = inode_find(inodes, id);
    const bool is_aliased = inode && inode->alias_lookups && inode->is_aliased && inode->aliased_by == tid;
    mutex_unlock(&inodes->lock);
    return is_aliased;
}

struct vacated_name inodes_vacated(struct inodes *inodes, uint64_t id, uint64_t parent)
{
    struct vacated_name vacated = {0};
    mutex_lock(&inodes->lock);
    const struct inode *inode = inode_find(inodes, id), *directory = inode_find(inodes, parent);
    if (inode && (!directory || directory->locked_zxid < inode->vacated_zxid))
        vacated = (struct vacated_name){inode->vacated_zxid, inode->vacated_ms};
    mutex_unlock(&inodes->lock);
    return vacated;
}

void inodes_set_locked(struct inodes *inodes, uint64_t directory, uint64_t zxid)
{
    mutex_lock(&inodes->lock);
    struct inode *inode = inode_find(inodes, directory);
    if (inode)
        inode->locked_zxid = zxid;
    mutex_unlock(&inodes->lock);
}

void inodes_set_current(struct inodes *inodes, uint64_t id, pid_t tid, uint64_t until_ms)
{
    inodes_bar(inodes, id, BAR_NAME, until_ms);
    mutex_lock(&inodes->lock);
    struct inode *inode = inode_find(inodes, id);
    if (inode) {
        struct finder *finder = mem_alloc(sizeof *finder);
        *finder = (struct finder){.tid = tid, .until_ms = until_ms};
        take_finder(inode, tid);
        LL_PREPEND(inode->finders, finder);
    }
    mutex_unlock(&inodes->lock);
}

bool inodes_take_current(struct inodes *inodes, uint64_t id, pid_t tid)
{
    mutex_lock(&inodes->lock);
    struct inode *inode = inode_find(inodes, id);
    const bool current = inode && take_finder(inode, tid);
    mutex_unlock(&inodes->lock);
    return current;
}
