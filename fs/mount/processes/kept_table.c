/* The table of the directories that descriptors keep. */
#include <stdlib.h>

#include "fs/mount/base/control_ino.h"
#include "fs/mount/processes/owner_table.h"
#include "proto/base/memory.h"

struct kept {
    uint64_t id;
    unsigned handles; /* At least 1. */
    uint64_t turn_fh; /* The handle of .pact/turn among them, or 0. */
    UT_hash_handle hh;
};

static bool is_turn(const struct handover_handle *handle)
{
    return control_kind(handle->ino) == CONTROL_TURN;
}

static struct kept *find_directory(const struct owners *owners, uint64_t id)
{
    struct kept *kept;
    HASH_FIND(hh, owners->kept, &id, sizeof id, kept);
    return kept;
}

uint64_t kept_turn_fh(const struct owners *owners, uint64_t id)
{
    const struct kept *kept = find_directory(owners, id);
    return kept ? kept->turn_fh : 0;
}

void kept_add(struct owners *owners, const struct handover_handle *handle)
{
    struct kept *kept = find_directory(owners, control_id(handle->ino));
    if (!kept) {
        kept = mem_new(sizeof *kept);
        kept->id = control_id(handle->ino);
        HASH_ADD(hh, owners->kept, id, sizeof kept->id, kept);
    }
    kept->handles++;
    if (is_turn(handle))
        kept->turn_fh = handle->fh;
}

bool kept_remove(struct owners *owners, const struct handover_handle *handle)
{
    struct kept *kept = find_directory(owners, control_id(handle->ino));
    if (!kept || (is_turn(handle) && kept->turn_fh != handle->fh))
        return false;
    if (is_turn(handle))
        kept->turn_fh = 0;
    if (--kept->handles == 0) {
        HASH_DEL(owners->kept, kept);
        free(kept);
    }
    return true;
}

static bool restore_keeper(void *owners, const struct handover_handle *handle)
{
    if (handle->bits & HANDOVER_KEEPS)
        kept_add(owners, handle);
    return false;
}

void kept_restore(struct owners *owners)
{
    handover_each_handle(owners->handover, restore_keeper, owners);
}

void kept_free(struct owners *owners)
{
    struct kept *kept = owners->kept;
    HASH_CLEAR(hh, owners->kept); /* This frees only the table. The items stay linked. */
    for (struct kept *next; kept; kept = next) {
        next = kept->hh.next;
        free(kept);
    }
}

static bool is_kept_by_lock(struct mount *mount, uint64_t id)
{
    struct node_stat stat;
    struct lock_info info;
    bool is_locked = false;
    const struct state *state = client_lock(mount->client);
    for (struct lock_walk walk = {.id = id}; !is_locked && state_lock_next(state, &walk, &info) && !info.waiting;)
        is_locked = info.session == atomic_load(&mount->own_session);
    client_unlock(mount->client);
    return is_locked && mount_stat(mount, id, &stat) == ERR_OK && stat.kind == KIND_DIRECTORY;
}

bool kept_beyond_owner(struct mount *mount, uint64_t id)
{
    return find_directory(mount->owners, id) || is_kept_by_lock(mount, id);
}
