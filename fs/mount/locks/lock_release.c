/* Submits unlocks. The process that unlocked may be gone while the cluster has no quorum, so each unlock is remembered
 * until the state machine has taken it or the session ends. */
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "fs/mount/locks/lock_internal.h"
#include "proto/base/memory.h"

struct op_unlock lock_unlock_of(const struct op_lock *op)
{
    return (struct op_unlock){.id = op->id,
                              .scope = UNLOCK_RANGE, /* others who share the description may wait */
                              .space = op->space,
                              .owner = op->owner,
                              .start = op->start,
                              .end = op->end};
}

/* Returns whether the state machine has not, or may not have, taken the request. */
static bool failed(int code)
{
    return code == ERR_NO_QUORUM || code == ERR_TOO_MANY || code == ERR_OUTCOME_UNKNOWN;
}

static void gave_up(struct locks *locks, const struct op_unlock *op)
{
    held_locks_unlocked(locks, op);
    before_gave_up(locks, op);
}

/* Marks the handle's lock as lost if another owner took the range before it was put back: its user must learn that. */
static void put_back(struct locks *locks, const struct release *release, int code)
{
    struct lock_node *node = lock_node_find(locks, release->op.id);
    const struct held_lock *held_lock;
    if (node && code == ERR_LOCKED)
        DL_FOREACH(node->held_locks, held_lock)
        {
            if (held_lock->handle->fh == release->put_back.handle)
                atomic_store(&held_lock->handle->lock_lost, true);
        }
}

static void released(void *arg, const struct result *result)
{
    struct release *release = arg;
    struct locks *locks = release->locks;
    mutex_lock(&locks->mutex);
    struct release copy = *release;
    bool again = failed(result->code) && !locks->stopping;
    release->req = NULL;
    release->in_flight = false;
    if (!again)
        DL_DELETE(locks->releases, release);
    if (!again && copy.put_back.lock)
        put_back(locks, &copy, result->code);
    else if (!again && copy.op.scope == UNLOCK_RANGE)
        gave_up(locks, &copy.op);
    if (again)
        pthread_cond_signal(&locks->moved);
    else if (copy.wait) /* if it was granted instead, that has been seen */
        wait_is_gone(copy.wait);
    locks_leave(locks);
    if (!again)
        free(release);
    if (copy.req)
        reply_code(copy.req, result->code == ERR_NO_LOCKS ? ERR_NO_LOCKS : copy.code);
}

static struct op_lock lock_of(const struct lock_info *info)
{
    struct op_lock op = lock_op_of(info);
    op.command = (struct bytes){info->command, strlen(info->command)};
    return op;
}

/* Submits a release that the caller has marked as in flight. The release may be freed on return. */
static void release_submit(struct release *release)
{
    struct request request = {.kind = OP_UNLOCK, .unlock = release->op};
    if (release->put_back.lock)
        request = (struct request){.kind = OP_LOCK, .lock = lock_of(&release->put_back)};
    struct client_terms terms = {.session = release->session};
    if (release->session)
        client_submit_on(release->locks->mount->client, &request, &terms, released, release);
    else
        released(release, &(struct result){.code = ERR_SESSION_EXPIRED});
}

static void submit_release(const struct release *what)
{
    struct locks *locks = what->locks;
    struct release *release = mem_new(sizeof *release);
    *release = *what;
    release->session = atomic_load(&locks->mount->own_session);
    release->in_flight = true;
    mutex_lock(&locks->mutex);
    if (release->wait)
        release->wait->refs++;
    DL_APPEND(locks->releases, release);
    locks_leave(locks);
    release_submit(release);
}

void lock_give_up(struct locks *locks, const struct op_unlock *op, struct wait *wait, fuse_req_t req, int code)
{
    submit_release(&(struct release){.locks = locks, .op = *op, .wait = wait, .req = req, .code = code});
}

void lock_put_back(struct locks *locks, const struct lock_info *part)
{
    struct op_lock op = lock_op_of(part);
    submit_release(&(struct release){.locks = locks, .op = lock_unlock_of(&op), .put_back = *part});
}

void releases_run(struct locks *locks, uint64_t id)
{
    struct release *release;
    do {
        mutex_lock(&locks->mutex);
        DL_FOREACH(locks->releases, release)
        {
            if (!release->in_flight && (!id || release->op.id == id) && !waits_undone(locks, &release->op))
                break;
        }
        if (release)
            release->in_flight = true;
        locks_leave(locks);
        if (release)
            release_submit(release);
    } while (release && mount_writable(locks->mount) == ERR_OK);
}

bool releases_wait(const struct locks *locks)
{
    const struct release *release;
    DL_FOREACH(locks->releases, release)
    {
        if (!release->in_flight)
            return true;
    }
    return false;
}

/* Queues a copy of a release, limited to these bytes, in front of it. */
static void keep_part(struct locks *locks, struct release *release, uint64_t start, uint64_t end)
{
    struct release *part = mem_alloc(sizeof *part);
    *part = *release;
    part->op.start = part->put_back.start = start;
    part->op.end = part->put_back.end = end;
    DL_PREPEND_ELEM(locks->releases, release, part);
}

void releases_supersede(struct locks *locks, const struct op_lock *op)
{
    struct release *release, *next;
    DL_FOREACH_SAFE(locks->releases, release, next)
    {
        const struct op_unlock *old = &release->op;
        if (release->in_flight || old->scope != UNLOCK_RANGE || old->id != op->id || old->space != op->space ||
            old->owner != op->owner || old->start > op->end || op->start > old->end)
            continue;
        if (old->start < op->start)
            keep_part(locks, release, old->start, op->start - 1);
        if (old->end > op->end)
            keep_part(locks, release, op->end + 1, old->end);
        DL_DELETE(locks->releases, release);
        free(release);
    }
}

void releases_cut(struct locks *locks, struct wait *wait)
{
    const struct release *release;
    DL_FOREACH(locks->releases, release)
    {
        if (release->op.scope == UNLOCK_RANGE && !release->put_back.lock)
            before_cut(wait, &release->op);
    }
}

void releases_forget(struct locks *locks)
{
    struct release *release, *next;
    DL_FOREACH_SAFE(locks->releases, release, next)
    {
        if (release->in_flight)
            continue;
        DL_DELETE(locks->releases, release);
        if (release->wait)
            wait_is_gone(release->wait);
        free(release);
    }
}
