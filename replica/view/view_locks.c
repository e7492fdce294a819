/* view_locks.c - maintains the locks in a view. See view_locks.h. All input is validated. */
#include "replica/view/view_locks.h"

#include "replica/state/load/record_read.h"
#include "replica/state/lock.h"
#include "replica/state/record.h"

/* Finds or creates a session. A view stores other sessions only to identify the owners of locks. */
static struct session *need_session(struct state *view, uint64_t id, uint32_t pid, struct bytes host)
{
    struct session_info info = {.id = id, .pid = pid};
    struct session *session = session_find(view, id);
    if (session != NULL)
        return session;
    memcpy(info.nonce, &id, sizeof id);
    memcpy(info.host, host.at, host.len);
    return session_new(view, &info);
}

static void drop_lock(struct state *view, struct lock *lock)
{
    struct locked *locked = lock->locked;
    struct session *session = session_find(view, lock->session);
    lock_leave(view, lock);
    lock_free(lock);
    locked_trim(view, locked);
    if (session->info.locks == 0 && session->info.id != view->view_session)
        session_remove(view, session);
}

static struct lock *find_lock(const struct hook *list, uint64_t name, uint64_t start, enum lock_space space)
{
    struct lock *lock = lock_first(list);
    while (lock != NULL && (lock->name != name || lock->start != start || lock->space != space))
        lock = lock_next(list, lock);
    return lock;
}

static struct lock *find_any_lock(const struct locked *locked, uint64_t name, uint64_t start, enum lock_space space)
{
    struct lock *lock = locked == NULL ? NULL : find_lock(&locked->holders, name, start, space);
    return locked == NULL || lock != NULL ? lock : find_lock(&locked->waiters, name, start, space);
}

/* A known lock is replaced, because the replica sends the locks again when their znode is listed again. */
int view_take_lock(struct state *view, struct reader *in)
{
    uint64_t session = get_u64(in), id;
    uint32_t pid = get_u32(in);
    struct bytes host = get_bytes(in, get_u8(in));
    struct lock *lock;
    if (in->bad || session == 0 || host.len > LIMIT_HOST_BYTES ||
        record_read_lone_lock((struct bytes){in->at, in->left}, view, &lock, &id) != ERR_OK)
        return ERR_CORRUPT;
    if (lock->session != session) {
        lock_free(lock);
        return ERR_CORRUPT;
    }
    need_session(view, session, pid, host);
    lock->locked = locked_need(view, id);
    struct lock *known = find_any_lock(lock->locked, lock->name, lock->start, lock->space);
    if (known != NULL) {
        lock_leave(view, known);
        lock_free(known);
    }
    lock_enter(view, lock);
    return ERR_OK;
}

/* An unknown lock is ignored, because the replica never sent it to this view. */
int view_give_up_lock(struct state *view, struct reader *in)
{
    const struct locked *locked = locked_find(view, get_u64(in));
    uint64_t name = get_u64(in), start = get_u64(in);
    enum lock_space space = get_u8(in);
    struct lock *lock = find_any_lock(locked, name, start, space);
    if (lock != NULL)
        drop_lock(view, lock);
    return in->bad ? ERR_CORRUPT : ERR_OK;
}

/* The replica sends no updates for a znode outside the view, so the locks of other sessions would become stale. */
void view_drop_foreign_locks(struct state *view, uint64_t id)
{
    const struct locked *locked = locked_find(view, id);
    const struct hook *lists[] = {locked == NULL ? NULL : &locked->waiters, locked == NULL ? NULL : &locked->holders};
    size_t left = locked == NULL ? 0 : locked->count;
    for (size_t i = 0; i < 2 && left > 0; i++)
        for (struct lock *lock = lock_first(lists[i]), *next; lock != NULL && left > 0; lock = next) {
            next = lock_next(lists[i], lock);
            if (lock->session == view->view_session)
                continue;
            left--;
            drop_lock(view, lock); /* Dropping the last lock frees the lists, so `left` ends the loops. */
        }
}

int view_end_session(struct state *view, struct reader *in)
{
    struct session *session = session_find(view, get_u64(in));
    if (session == NULL)
        return in->bad ? ERR_CORRUPT : ERR_OK;
    while (!hook_alone(&session->held) || !hook_alone(&session->waits)) {
        const struct hook *list = hook_alone(&session->held) ? &session->waits : &session->held;
        struct lock *lock = lock_of_own(list->next);
        struct locked *locked = lock->locked;
        lock_leave(view, lock);
        lock_free(lock);
        locked_trim(view, locked);
    }
    session_remove(view, session);
    return ERR_OK;
}
