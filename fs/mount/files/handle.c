#include "fs/mount/files/handle.h"

#include <stdlib.h>
#include <uthash.h>

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/base/request_id.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/files/listing.h"
#include "fs/mount/files/origin.h"
#include "fs/mount/files/writeback.h"
#include "proto/base/memory.h"

struct slot {
    uint64_t fh;
    struct handle *handle;
    UT_hash_handle hh;
};

/* A slot of `grants` holds a process ID in its upper half and the count of that process's lock grants in its lower
 * half. If another process takes the slot over, the first keeps reading its version as if it had locked nothing. */
enum { GRANTS = 4096 };

struct handles {
    pthread_mutex_t lock;
    _Atomic uint64_t grants[GRANTS];
    struct handover *handover;
    struct slot *table;
    size_t free_count;
    uint32_t free[LIMIT_HANDLES]; /* The unused slots of handover->handles. */
};

struct handles *handles_new(struct handover *handover)
{
    struct handles *handles = mem_new(sizeof *handles);
    pthread_mutex_init(&handles->lock, NULL);
    handles->handover = handover;
    /* Without a predecessor all slots are free, and reading them would only take memory. */
    bool left = handover_left(handover);
    for (uint32_t i = LIMIT_HANDLES; i-- > 0;)
        if (!left || !atomic_load(&handover->handles[i].fh))
            handles->free[handles->free_count++] = i;
    return handles;
}

static void give_back(struct handles *handles, struct handover_handle *left)
{
    pthread_mutex_lock(&handles->lock);
    atomic_store(&left->fh, 0);
    handles->free[handles->free_count++] = (uint32_t)(left - handles->handover->handles);
    pthread_mutex_unlock(&handles->lock);
}

static void destroy(struct handle *handle)
{
    struct mount *mount = handle->mount;
    atomic_fetch_sub(&mount->staged_bytes, handle->stage.bytes + handle->sent_bytes);
    stage_clear(&handle->stage);
    stage_clear(&handle->sent);
    writeback_remove(mount->writeback, handle);
    if (handle->file) {
        files_stage(mount->files, handle);
        files_close(mount->files, handle);
        writeback_wake(mount->writeback, handle->ino);
    }
    if (handle->opened)
        inodes_count(mount->inodes, handle->id, -1);
    origin_free(mount, handle->origin);
    data_unref(handle->version);
    listing_free(handle->listing);
    pthread_mutex_destroy(&handle->lock);
    give_back(mount->handles, handle->left);
    free(handle);
}

void handles_free(struct handles *handles)
{
    struct slot *slot = handles->table, *next;
    HASH_CLEAR(hh, handles->table); /* This frees only the table. The items stay linked. */
    for (; slot; slot = next) {
        next = slot->hh.next;
        destroy(slot->handle);
        free(slot);
    }
    pthread_mutex_destroy(&handles->lock);
    free(handles);
}

/* The caller holds the table's lock. */
static struct handle *handle_add(struct mount *mount, struct handover_handle *left)
{
    struct slot *slot = mem_new(sizeof *slot);
    struct handle *handle = mem_new(sizeof *handle);
    *handle = (struct handle){.fh = atomic_load(&left->fh), .left = left, .mount = mount, .refs = 1, .ino = left->ino};
    *slot = (struct slot){.fh = handle->fh, .handle = handle};
    HASH_ADD(hh, mount->handles->table, fh, sizeof slot->fh, slot);
    pthread_mutex_init(&handle->lock, NULL);
    handle->control = control_is(handle->ino) ? control_kind(handle->ino) : CONTROL_NONE;
    handle->id = control_is(handle->ino) ? control_id(handle->ino) : znode_of(mount, handle->ino);
    return handle;
}

struct handle *handle_new(struct mount *mount, fuse_ino_t ino, bool directory, struct data *version)
{
    struct handles *handles = mount->handles;
    struct handover *handover = handles->handover;
    struct handle *handle = NULL;
    pthread_mutex_lock(&handles->lock);
    if (handles->free_count) {
        uint32_t place = handles->free[--handles->free_count];
        struct handover_handle *left = &handover->handles[place];
        left->ino = ino;
        left->unnamed = 0;
        left->opener = request_unique();
        left->tgid = 0;
        left->identity = 0;
        atomic_store(&left->bits, directory ? HANDOVER_DIRECTORY : 0);
        atomic_store(&left->fh, (atomic_fetch_add(&handover->last_handle, 1) + 1) * LIMIT_HANDLES + place);
        handle = handle_add(mount, left);
    }
    pthread_mutex_unlock(&handles->lock);
    if (!handle)
        return NULL;
    /* Nobody else knows the fh yet. */
    handle->version = data_ref(version);
    if (!directory)
        handle->file = files_open(mount->files, ino, handle->id, version);
    return handle;
}

void handle_mark(struct handle *handle, enum handover_handle_bit bit, bool set)
{
    if (set)
        atomic_fetch_or(&handle->left->bits, bit);
    else
        atomic_fetch_and(&handle->left->bits, ~(uint32_t)bit);
}

bool handle_is_marked(const struct handle *handle, enum handover_handle_bit bit)
{
    return atomic_load(&handle->left->bits) & bit;
}

struct handle *handle_lock(struct mount *mount, uint64_t fh)
{
    struct handles *handles = mount->handles;
    struct slot *slot;
    pthread_mutex_lock(&handles->lock);
    HASH_FIND(hh, handles->table, &fh, sizeof fh, slot);
    struct handle *handle = slot ? slot->handle : NULL;
    if (handle)
        handle->refs++;
    pthread_mutex_unlock(&handles->lock);
    if (handle)
        handle_relock(handle);
    return handle;
}

struct handle *handle_ref(struct handle *handle)
{
    pthread_mutex_lock(&handle->mount->handles->lock);
    handle->refs++;
    pthread_mutex_unlock(&handle->mount->handles->lock);
    return handle;
}

bool handle_try_ref(struct handle *handle)
{
    pthread_mutex_lock(&handle->mount->handles->lock);
    bool used = handle->refs;
    handle->refs += used;
    pthread_mutex_unlock(&handle->mount->handles->lock);
    return used;
}

void handle_unref(struct handle *handle)
{
    pthread_mutex_t *lock = &handle->mount->handles->lock;
    pthread_mutex_lock(lock);
    bool last = !--handle->refs;
    pthread_mutex_unlock(lock);
    if (last)
        destroy(handle);
}

void handle_unlock(struct handle *handle)
{
    pthread_mutex_unlock(&handle->lock);
    handle_unref(handle);
}

/* Also discards the stage if another handle's commit has taken it over. */
void handle_relock(struct handle *handle)
{
    pthread_mutex_lock(&handle->lock);
    int lent_error = atomic_load(&handle->lent_error);
    if (lent_error && !handle->error)
        handle->error = lent_error;
    if (!handle->stage.open || !files_taken(handle->mount->files, handle))
        return;
    handle_discard(handle);
    handle_mark(handle, HANDOVER_STAGED, false);
    handle->cut_taken = handle->staged.taken_by_other;
}

void handle_drop(struct handle *handle)
{
    struct handles *handles = handle->mount->handles;
    struct slot *slot;
    pthread_mutex_lock(&handles->lock);
    HASH_FIND(hh, handles->table, &handle->fh, sizeof handle->fh, slot);
    if (slot) {
        HASH_DEL(handles->table, slot);
        handle->refs--; /* This was the table's reference. The caller has its own. */
    }
    handle->dropped = true;
    pthread_mutex_unlock(&handles->lock);
    free(slot);
}

/* --- a handle that had opened the wrong file --- */

/* The kernel has not looked the new znode up, so the handle counts as a lookup. That keeps the znode in the view. */
bool handle_move(struct handle *handle, uint64_t id)
{
    struct mount *mount = handle->mount;
    if (id == handle->id)
        return true;
    const struct node *node = state_node(client_lock(mount->client), id);
    struct file *file = node ? files_open(mount->files, inode_of(mount, id), id, node_data(node)) : NULL;
    client_unlock(mount->client);
    if (!file || !files_move_writer(mount->files, handle, file))
        return false;
    inodes_count(mount->inodes, id, 1);
    return true;
}

void handle_end_origin(struct handle *handle)
{
    origin_free(handle->mount, handle->origin);
    handle->origin = NULL;
}

fuse_ino_t handle_kernel_ino(const struct handle *handle)
{
    return handle->opened ? handle->opened->ino : handle->ino;
}

/* --- handles of the previous worker --- */

/* Gets the data that a restored handle begins with. Returns false if the file is gone. */
static bool find_data(struct mount *mount, const struct handle *handle, struct data **data)
{
    struct node_stat stat;
    bool removed;
    return inode_data(mount, handle->id, &stat, data, &removed) == ERR_OK && !removed;
}

void handle_lose_lock(struct handle *handle)
{
    atomic_store(&handle->lock_lost, true);
    handle_mark(handle, HANDOVER_LOCK_LOST, true);
    handle_mark(handle, HANDOVER_LOCKED, false);
}

static void restore_handle(struct mount *mount, struct handover_handle *left, bool session_lives,
                           bool (*reopen)(struct handle *handle, struct data **text))
{
    uint32_t bits = atomic_load(&left->bits);
    struct data *data = NULL;
    pthread_mutex_lock(&mount->handles->lock);
    struct handle *handle = handle_add(mount, left);
    pthread_mutex_unlock(&mount->handles->lock);
    if (bits & HANDOVER_DIRECTORY)
        return;
    if (left->unnamed)
        inodes_set_named(mount->inodes, left->unnamed, left->ino);
    bool there = handle->control == CONTROL_NONE ? find_data(mount, handle, &data) : reopen(handle, &data);
    handle->version = data;
    handle->file = files_open(mount->files, handle->ino, handle->id, data);
    if (!there)
        files_set_removed(mount->files, handle->file);
    handle->orphaned = !there;
    handle->writable = bits & HANDOVER_WRITABLE;
    handle->by_user = bits & HANDOVER_BY_USER;
    handle->unborn = bits & HANDOVER_UNBORN;
    handle->has_committed = bits & HANDOVER_UNCLOSED;
    handle->tgid = left->tgid;
    handle->opener = left->identity;
    handle->staged.tgid = handle->writable ? left->tgid : 0;
    if (handle->writable)
        (void)files_add_writer(mount->files, handle); /* It cannot fail, because nothing is being deleted yet. */
    handle->session = handle->unborn ? atomic_load(&mount->own_session) : 0;
    if (handle->unborn)
        writeback_add(mount->writeback, handle);
    bool lost = bits & HANDOVER_STAGED || (handle->unborn && !session_lives);
    handle->error = lost ? ERR_SESSION_EXPIRED : ERR_OK;
    if (bits & HANDOVER_LOCK_LOST || ((bits & HANDOVER_LOCKED) && !session_lives))
        handle_lose_lock(handle);
}

/* Fails all writers of a shared file: any of them may have written into the stage that was lost. */
static void restore_sharing(struct mount *mount, const struct handover_handle *left)
{
    struct handle *writer;
    for (uint64_t fh = 0; (writer = files_next_writer(mount->files, left->ino, fh)); handle_unref(writer)) {
        fh = writer->fh;
        writer->error = ERR_SESSION_EXPIRED;
    }
}

void handles_restore(struct mount *mount, bool session_lives, bool (*reopen)(struct handle *handle, struct data **text))
{
    const uint32_t lost = HANDOVER_STAGED | HANDOVER_SHARED;
    const struct handover_handle *left = mount->handover->handles, *end = left + LIMIT_HANDLES;
    for (size_t i = 0; i < LIMIT_HANDLES; i++)
        if (atomic_load(&mount->handover->handles[i].fh))
            restore_handle(mount, &mount->handover->handles[i], session_lives, reopen);
    for (; left < end; left++)
        if (atomic_load(&left->fh) && (atomic_load(&left->bits) & lost) == lost)
            restore_sharing(mount, left);
}

void handles_forget(struct mount *mount, uint64_t opener)
{
    struct handles *handles = mount->handles;
    const struct slot *slot;
    uint64_t fh = 0;
    pthread_mutex_lock(&handles->lock);
    for (slot = handles->table; slot; slot = slot->hh.next)
        if (slot->handle->left->opener == opener)
            fh = slot->fh;
    pthread_mutex_unlock(&handles->lock);
    struct handle *handle = fh ? handle_lock(mount, fh) : NULL;
    if (!handle)
        return;
    handle_drop(handle);
    handle_unlock(handle);
}

void handle_set_named(struct handle *handle, uint64_t id)
{
    handle->left->unnamed = handle->ino;
    handle->ino = handle->id = handle->left->ino = id;
}

void handles_set_named(struct handles *handles, fuse_ino_t ino, uint64_t id)
{
    const struct slot *slot;
    pthread_mutex_lock(&handles->lock);
    for (slot = handles->table; slot; slot = slot->hh.next)
        if (slot->handle->ino == ino)
            handle_set_named(slot->handle, id);
    pthread_mutex_unlock(&handles->lock);
}

/* --- processes that were granted locks --- */

void handles_locked(struct handles *handles, pid_t tgid)
{
    _Atomic uint64_t *grants = &handles->grants[(uint32_t)tgid % GRANTS];
    uint64_t before = atomic_load(grants);
    uint32_t count = before >> 32 == (uint32_t)tgid ? (uint32_t)before : 0;
    atomic_store(grants, (uint64_t)(uint32_t)tgid << 32 | (count + 1));
}

bool handle_locked_since(struct handle *handle)
{
    uint64_t when = atomic_load(&handle->mount->handles->grants[(uint32_t)handle->tgid % GRANTS]);
    bool since = handle->tgid && when >> 32 == (uint32_t)handle->tgid && when != handle->locked_when;
    handle->locked_when = when;
    return since;
}
