/* Takes a lock that the mount itself needs for an open. The handle then holds it like a lock of its opener, so the lock
 * ends with the RELEASE, outlasts the worker, and its loss fences the opener. */
#include <stdlib.h>

#include "fs/mount/locks/lock_internal.h"
#include "fs/mount/locks/shared_index.h"
#include "proto/base/memory.h"

struct open_lock {
    struct handle *handle;
    struct op_lock op;
    struct lock_holders holders;
    void (*done)(void *arg, int code);
    void *arg;
};

static void finish_open_lock(void *arg, const struct result *result)
{
    struct open_lock *lock = arg;
    struct mount *mount = lock->handle->mount;
    struct locks *locks = mount->locks;
    const struct op_unlock unlock = lock_unlock_of(&lock->op);
    const int code = result->code == ERR_OK ? shared_index_judge_mark(mount, &lock->op) : result->code;
    mutex_lock(&locks->mutex);
    if (code == ERR_OK)
        held_lock_grant(locks, held_lock_get(lock_node_get(locks, lock->op.id), lock->handle, &lock->op),
                        &lock->holders);
    else
        lock_holders_drop(locks, &lock->holders);
    locks_leave(locks);
    if (code != result->code || code == ERR_OUTCOME_UNKNOWN)
        lock_give_up(locks, &unlock, NULL, NULL, ERR_OK);
    lock->done(lock->arg, code);
    free(lock);
}

void lock_mark_open(struct handle *handle, void (*done)(void *arg, int code), void *arg)
{
    struct mount *mount = handle->mount;
    struct open_lock lock = {.handle = handle, .op = shared_index_mark_of_open(handle), .done = done, .arg = arg};
    const struct client_terms terms = {.session = atomic_load(&mount->own_session), .is_patient = true};
    const int code = terms.session ? lock_holders_note(mount->locks, handle, &lock.op, &lock.holders) : ERR_NO_QUORUM;
    if (code != ERR_OK) {
        done(arg, code);
        return;
    }
    client_submit_on(mount->client, &(struct request){.kind = OP_LOCK, .lock = lock.op}, &terms, finish_open_lock,
                     mem_copy(&lock, sizeof lock));
}
