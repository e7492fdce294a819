#include "fs/mount/worker/backlog.h"

#include "fs/mount/base/handover.h"
#include "fs/mount/base/request_id.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/processes/owner.h"
#include "replica/state/apply/changes.h"
#include "replica/view/view_read.h"

/* The previous worker delayed the events for its own writes (ghost_queue.h). Such writes can be unannounced even if
 * they are older than `announced`. */
uint64_t backlog_open(struct backlog *backlog, const struct handover *handover)
{
    if (!handover_left(handover))
        return 0;
    const uint64_t resting = atomic_load(&handover->resting);
    backlog->announced = atomic_load(&handover->announced);
    return resting && resting <= backlog->announced ? resting - 1 : backlog->announced;
}

void backlog_close(struct backlog *backlog)
{
    view_bytes_free(&backlog->records);
}

bool backlog_is_new(const struct backlog *backlog, const struct changes *changes)
{
    return changes->zxid > backlog->announced;
}

/* One entry can hold more than content, such as the name of a new file. Only the content can have been delayed. */
void backlog_announce_delayed(struct backlog *backlog, struct mount *mount, const struct changes *changes)
{
    if (!request_has_made(mount, changes))
        return;
    for (size_t i = 0; i < changes->count; i++) {
        struct changes content = *changes;
        content.list = &changes->list[i];
        content.count = 1;
        if (content.list->kind == CHANGE_DATA)
            backlog_announce(backlog, mount, &content);
    }
    ghosts_begin(mount->ghosts);
}

static void announce_held(struct backlog *backlog, struct ghosts *ghosts)
{
    struct bytes records = {backlog->records.at, backlog->records.len};
    struct changes changes = {0};
    if (!records.len)
        return;
    while (view_next_missed(&records, &changes))
        ghosts_announce(ghosts, &changes);
    changes_free(&changes);
    view_bytes_free(&backlog->records);
    ghosts_begin(ghosts);
}

/* A difference has no records. The removal of a dead owner's node is recognised by its tag, which later requests
 * replace. */
static bool must_hold(const struct backlog *backlog, const struct mount *mount, const struct changes *changes)
{
    return atomic_load(&backlog->is_held) && !changes->is_difference && backlog->records.len < LIMIT_MISSED_BYTES &&
           !owners_removed(mount, changes->zxid);
}

void backlog_announce(struct backlog *backlog, struct mount *mount, const struct changes *changes)
{
    if (must_hold(backlog, mount, changes)) {
        if (changes->count)
            view_write_missed(&backlog->records, changes);
        return;
    }
    announce_held(backlog, mount->ghosts);
    backlog->zxid = changes->zxid;
    if (changes->is_difference)
        ghosts_announce_difference(mount->ghosts, changes);
    else
        ghosts_announce(mount->ghosts, changes);
}

/* The announced zxid advances even if no change concerns this mount. Otherwise the next worker would ask for changes
 * that no replica keeps. */
void backlog_idle(struct backlog *backlog, struct mount *mount)
{
    const struct changes none = {.zxid = state_zxid(client_lock(mount->client))};
    client_unlock(mount->client);
    if (none.zxid > backlog->zxid || backlog->records.len)
        backlog_announce(backlog, mount, &none);
}
