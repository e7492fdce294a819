#include "fs/mount/ops/common/turn.h"

#include "fs/mount/base/request_id.h"
#include "fs/mount/base/turns.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/processes/inquiry.h"
#include "proto/os/clock.h"

enum { TURN_LOOK_MS = 2 };

/* The renames that follow this host's own sequential names are no reason to slow its writers down. */
static bool has_fallen_behind(const struct ghost_lane *lane)
{
    return lane->news && lane->jobs >= LIMIT_EVENTS_BEHIND;
}

void turn_note_writer(fuse_req_t req, uint64_t directory)
{
    struct mount *mount = mount_of(req);
    const struct ghost_lane lane = ghosts_lane(atomic_load(&mount->ghosts), directory);
    const uint64_t now_ms = clock_ms();
    if (has_fallen_behind(&lane))
        turns_set_crowded(mount->turns, directory, now_ms);
    if (turns_is_crowded(mount->turns, 0, now_ms))
        turns_note_writer(mount->turns, fuse_req_ctx(req)->pid, directory, request_unique());
}

/* The call waits until the job `last_job` is done, or only `few_jobs` are left. */
static struct call *call_behind(fuse_req_t req, uint64_t directory, uint64_t last_job, int few_jobs,
                                void (*again)(struct call *call))
{
    struct call *call = call_new(req, NULL);
    call->again = again;
    call->stat.id = directory;
    call->awaited = last_job;
    call->finish_value = few_jobs;
    call->until_ms = clock_ms() + LIMIT_TURN_WAIT_MS;
    return call;
}

struct call *turn_call(fuse_req_t req, uint64_t directory, void (*again)(struct call *call))
{
    struct mount *mount = mount_of(req);
    const pid_t tid = fuse_req_ctx(req)->pid;
    if (!turns_is_crowded(mount->turns, directory, clock_ms()) || inquire_changes_names(tid) != ANSWER_YES ||
        !turns_admit(mount->turns, tid))
        return NULL;
    const struct ghost_lane lane = ghosts_lane(atomic_load(&mount->ghosts), directory);
    return has_fallen_behind(&lane) ? call_behind(req, directory, lane.newest, 0, again) : NULL;
}

struct call *turn_call_of_txn(fuse_req_t req, uint64_t directory, void (*again)(struct call *call))
{
    struct mount *mount = mount_of(req);
    const struct ghost_lane lane = ghosts_lane(atomic_load(&mount->ghosts), directory);
    if (lane.news <= LIMIT_TXN_BEHIND)
        return NULL;
    return call_behind(req, directory, lane.newest, LIMIT_TXN_BEHIND, again);
}

static bool has_events_ahead(const struct call *call, uint64_t now_ms)
{
    const struct ghost_lane lane = ghosts_lane(atomic_load(&call->mount->ghosts), call->stat.id);
    return lane.jobs > (size_t)call->finish_value && lane.first <= call->awaited &&
           turns_is_moving(call->mount->turns, call->stat.id, lane.first, now_ms);
}

static void look_for_turn(struct alarm *alarm, bool stopping)
{
    struct call *call = call_of_alarm(alarm);
    const uint64_t now_ms = clock_ms();
    if (!stopping && now_ms < call->until_ms && has_events_ahead(call, now_ms)) {
        *alarm = (struct alarm){.due_ms = now_ms + TURN_LOOK_MS, .ring = look_for_turn};
        writeback_set_alarm(call->mount->writeback, alarm);
        return;
    }
    request_set_unique(call->unique);
    call->again(call);
    request_set_unique(0);
    call_free(call);
}

void turn_await(struct call *call)
{
    look_for_turn(&call->alarm, false);
}
