#include "fs/mount/ops/common/throttle.h"

#include "fs/mount/base/crowds.h"
#include "fs/mount/base/request_id.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/ops/common/park.h"
#include "fs/mount/processes/inquiry.h"
#include "proto/os/clock.h"

struct throttle_wait {
    struct parked parked;
    uint64_t directory, last_job;
    size_t jobs_left;
};

/* The renames that follow this host's own sequential names are no reason to slow its writers down. */
static bool has_fallen_behind(const struct ghost_lane *lane)
{
    return lane->news && lane->jobs >= LIMIT_EVENTS_BEHIND;
}

void throttle_note_writer(fuse_req_t req, uint64_t directory)
{
    struct mount *mount = mount_of(req);
    const struct ghost_lane lane = ghosts_lane(atomic_load(&mount->ghosts), directory);
    const uint64_t now_ms = clock_ms();
    if (has_fallen_behind(&lane))
        crowds_set_crowded(mount->crowds, directory, now_ms);
    if (crowds_is_crowded(mount->crowds, 0, now_ms))
        crowds_note_writer(mount->crowds, fuse_req_ctx(req)->pid, directory, request_unique());
}

bool throttle_is_due(fuse_req_t req, uint64_t directory)
{
    struct mount *mount = mount_of(req);
    const pid_t tid = fuse_req_ctx(req)->pid;
    if (!crowds_is_crowded(mount->crowds, directory, clock_ms()) || inquire_changes_names(tid) != ANSWER_YES ||
        !crowds_admit(mount->crowds, tid))
        return false;
    const struct ghost_lane lane = ghosts_lane(atomic_load(&mount->ghosts), directory);
    return has_fallen_behind(&lane);
}

bool throttle_is_due_for_txn(struct mount *mount, uint64_t directory)
{
    return ghosts_lane(atomic_load(&mount->ghosts), directory).news > LIMIT_TXN_BEHIND;
}

static uint64_t events_ahead_until_ms(struct parked *parked)
{
    const struct throttle_wait *wait = (struct throttle_wait *)parked;
    struct mount *mount = parked->call->mount;
    const struct ghost_lane lane = ghosts_lane(atomic_load(&mount->ghosts), wait->directory);
    if (lane.jobs <= wait->jobs_left || lane.first > wait->last_job)
        return 0;
    return crowds_moving_until_ms(mount->crowds, wait->directory, lane.first, clock_ms());
}

void throttle_await(struct call *call, uint64_t directory, size_t jobs_left)
{
    const struct throttle_wait wait = {.parked = {.call = call,
                                                  .blocked_until_ms = events_ahead_until_ms,
                                                  .event = &call->mount->ghost_progress,
                                                  .deadline_ms = clock_ms() + LIMIT_THROTTLE_MS},
                                       .directory = directory,
                                       .last_job = ghosts_lane(atomic_load(&call->mount->ghosts), directory).newest,
                                       .jobs_left = jobs_left};
    park(&wait.parked, sizeof wait);
}
