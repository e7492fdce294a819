#include "fs/mount/worker/backlog.h"

#include "fs/mount/base/handover.h"
#include "fs/mount/cache/cache.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/processes/owner.h"
#include "replica/state/apply/changes.h"
#include "replica/view/view_read.h"

/* The previous worker delayed the events for its own writes (ghost_queue.h). Such writes can be unannounced even if
 * they are older than `announced`. */
uint64_t backlog_open(struct backlog *backlog, struct mount *mount, bool has_view)
{
    backlog->mount = mount;
    if (has_view || !handover_left(mount->handover))
        return 0;
    const uint64_t resting = atomic_load(&mount->handover->resting);
    backlog->announced = atomic_load(&mount->handover->announced);
    return resting && resting <= backlog->announced ? resting - 1 : backlog->announced;
}

void backlog_close(struct backlog *backlog)
{
    view_bytes_free(&backlog->records);
}

static bool is_own_content(const struct backlog *backlog, const struct changes *changes)
{
    return changes->session == atomic_load(&backlog->mount->handover->client.session) && changes->count == 1 &&
           changes->list[0].kind == CHANGE_DATA;
}

/* The ghosts start within moments, so the limit is reached only if they never do. */
static void keep_changes(void *arg, const struct changes *changes)
{
    struct backlog *backlog = arg;
    if ((changes->zxid > backlog->announced || is_own_content(backlog, changes)) &&
        backlog->records.len < LIMIT_MISSED_BYTES)
        view_write_missed(&backlog->records, changes);
}

void backlog_replaced(struct backlog *backlog)
{
    if (!backlog->announced)
        return;
    atomic_store(&backlog->active,
                 client_tell_missed(backlog->mount->client, &(struct changes){0}, keep_changes, backlog));
    backlog->announced = 0;
}

static void announce_kept(struct backlog *backlog, struct ghosts *ghosts)
{
    struct bytes records = {backlog->records.at, backlog->records.len};
    struct changes changes = {0};
    if (!records.len)
        return;
    while (view_next_missed(&records, &changes)) {
        cache_resynced(backlog->mount->cache, &changes);
        ghosts_announce(ghosts, &changes);
    }
    changes_free(&changes);
    view_bytes_free(&backlog->records);
    ghosts_begin(ghosts);
}

/* A difference has no records, and the removal of a dead owner's node is recognised only at its own time. */
static bool must_hold(const struct backlog *backlog, const struct changes *changes, bool is_difference)
{
    return atomic_load(&backlog->is_held) && !is_difference && backlog->records.len < LIMIT_MISSED_BYTES &&
           !owners_removed(backlog->mount, changes->zxid);
}

void backlog_announce(struct backlog *backlog, const struct changes *changes, bool is_difference)
{
    struct ghosts *ghosts = atomic_load(&backlog->mount->ghosts);
    if (!ghosts) {
        if (atomic_load(&backlog->active))
            keep_changes(backlog, changes);
        return;
    }
    if (must_hold(backlog, changes, is_difference)) {
        if (changes->count)
            keep_changes(backlog, changes);
        return;
    }
    announce_kept(backlog, ghosts);
    if (atomic_load(&backlog->active))
        cache_caught_up(backlog->mount->cache);
    backlog->zxid = changes->zxid;
    if (is_difference)
        ghosts_announce_difference(ghosts, changes);
    else
        ghosts_announce(ghosts, changes);
}

/* The announced zxid advances even if no change concerns this mount. Otherwise the next worker would ask for changes
 * that no replica keeps. */
void backlog_idle(struct backlog *backlog)
{
    struct client *client = backlog->mount->client;
    const struct changes none = {.zxid = state_zxid(client_lock(client))};
    client_unlock(client);
    if (atomic_load(&backlog->mount->ghosts) && (none.zxid > backlog->zxid || backlog->records.len))
        backlog_announce(backlog, &none, false);
}
