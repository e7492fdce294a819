#include "fs/mount/ops/commit/closing.h"

#include "fs/mount/locks/lock.h"
#include "fs/mount/ops/commit/commit.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"

static struct call *new_closing_call(fuse_req_t req, uint64_t until_ms, void (*again)(struct call *call))
{
    if (!until_ms || until_ms <= clock_ms())
        return NULL;
    struct call *call = call_new(req, NULL);
    call->until_ms = until_ms;
    call->again = again;
    return call;
}

struct call *closing_call(fuse_req_t req, fuse_ino_t ino, void (*again)(struct call *call))
{
    struct call *call = new_closing_call(req, files_closing_ms(mount_of(req)->files, ino, UINT64_MAX), again);
    if (call)
        call->awaited = ino;
    return call;
}

struct call *closing_call_of_lock(fuse_req_t req, struct handle *handle, void (*again)(struct call *call))
{
    struct call *call = new_closing_call(req, locks_closing_ms(mount_of(req)->locks, handle), again);
    if (call)
        call->handle = handle_ref(handle);
    return call;
}

/* The RELEASE of a new file without a commit closes the file a second time, for its removal. */
static uint64_t closing_ms_of(const struct call *call)
{
    const struct mount *mount = call->mount;
    return number_min(call->until_ms, call->handle ? locks_closing_ms(mount->locks, call->handle)
                                                   : files_closing_ms(mount->files, call->awaited,
                                                                      call->awaited ? UINT64_MAX : call->until_ms));
}

static void look_at_closes(struct alarm *alarm, bool stopping)
{
    struct call *call = call_of_alarm(alarm);
    if (!stopping && closing_ms_of(call) > clock_ms())
        closing_await(call);
    else
        commits_resume(alarm, stopping);
}

/* The count is read first, so that no RELEASE is missed. */
void closing_await(struct call *call)
{
    const uint64_t releases = call->mount->released.count;
    call->alarm = (struct alarm){
        .due_ms = closing_ms_of(call), .ring = look_at_closes, .event = &call->mount->released, .seen = releases};
    writeback_set_alarm(call->mount->writeback, &call->alarm);
}
