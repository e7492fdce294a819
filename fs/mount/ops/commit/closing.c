#include "fs/mount/ops/commit/closing.h"

#include "fs/mount/files/handle.h"
#include "fs/mount/locks/lock.h"
#include "fs/mount/ops/common/park.h"
#include "proto/os/clock.h"

struct release_wait {
    struct parked parked;
    fuse_ino_t ino;
};

static struct parked release_parked(struct call *call, uint64_t (*blocked_until_ms)(struct parked *parked),
                                    uint64_t deadline_ms)
{
    return (struct parked){.call = call,
                           .blocked_until_ms = blocked_until_ms,
                           .event = &call->mount->released,
                           .deadline_ms = deadline_ms,
                           .stop_code = ERR_SESSION_EXPIRED};
}

bool closing_is_due(const struct mount *mount, fuse_ino_t ino)
{
    return files_closing_ms(mount->files, ino, UINT64_MAX) != 0;
}

/* The RELEASE of a new file without a commit closes the file a second time, for its removal. */
static uint64_t file_closing_until_ms(struct parked *parked)
{
    const fuse_ino_t ino = ((struct release_wait *)parked)->ino;
    return files_closing_ms(parked->call->mount->files, ino, ino ? UINT64_MAX : parked->deadline_ms);
}

void closing_await(struct call *call, fuse_ino_t ino)
{
    const uint64_t deadline_ms = files_closing_ms(call->mount->files, ino, UINT64_MAX);
    const struct release_wait wait = {release_parked(call, file_closing_until_ms, deadline_ms), ino};
    park(&wait.parked, sizeof wait);
}

static uint64_t removal_until_ms(struct parked *parked)
{
    return files_is_deleting(parked->call->mount->files, ((struct release_wait *)parked)->ino) ? UINT64_MAX : 0;
}

/* Unlike a RELEASE, the removal is certain to come, so a busy machine must not end the wait early. */
void closing_await_removal(struct call *call, fuse_ino_t ino)
{
    const struct release_wait wait = {release_parked(call, removal_until_ms, clock_ms() + QUEUE_WAIT_MS), ino};
    park(&wait.parked, sizeof wait);
}

bool closing_is_due_for_lock(const struct handle *handle)
{
    return locks_closing_ms(handle->mount->locks, handle) > clock_ms();
}

static uint64_t lock_closing_until_ms(struct parked *parked)
{
    return locks_closing_ms(parked->call->mount->locks, parked->call->handle);
}

void closing_await_lock(struct call *call)
{
    const uint64_t deadline_ms = locks_closing_ms(call->mount->locks, call->handle);
    const struct parked wait = release_parked(call, lock_closing_until_ms, deadline_ms);
    park(&wait, sizeof wait);
}
