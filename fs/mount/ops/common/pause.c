#include "fs/mount/ops/common/pause.h"

#include "fs/mount/base/request_id.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/processes/claim.h"
#include "fs/mount/processes/fence.h"
#include "proto/base/memory.h"

struct pauses {
    uint64_t session; /* The mount's session at the client thread's last turn. Only that thread uses it. */
    struct eventcount ends[PAUSE_SPANS];
};

struct outage_wait {
    struct parked parked;
    uint64_t ends; /* How often the span had ended before the wait. */
};

struct pauses *pauses_new(void)
{
    return mem_new(sizeof(struct pauses));
}

/* --- who waits --- */

static bool span_covers(enum pause_span span, enum client_outage outage)
{
    return (outage == OUTAGE_BRIEF && span != PAUSE_LATE) || (outage == OUTAGE_TOLERATED && span != PAUSE_EARLY);
}

/* The client has a new session a moment before the mount has it. */
static enum client_outage outage_of(const struct mount *mount)
{
    const enum client_outage outage = client_outage(mount->client);
    return outage == OUTAGE_NONE && !atomic_load(&mount->own_session) ? OUTAGE_TOLERATED : outage;
}

bool pause_is_due_to_share(fuse_req_t req, enum pause_span span)
{
    const struct mount *mount = mount_of(req);
    struct result result;
    return span_covers(span, outage_of(mount)) && !request_resumed(mount, request_unique(), &result) &&
           fence_check_claim(req, CLAIM_ANY) == ERR_OK;
}

bool pause_is_due(fuse_req_t req, enum pause_span span)
{
    return !mount_of(req)->read_only && pause_is_due_to_share(req, span);
}

bool pause_is_due_for(fuse_req_t req, const struct handle *handle, enum pause_span span)
{
    if (handle_lost(handle) || !pause_is_due(req, span))
        return false;
    files_lock(handle->mount);
    const bool has_name = !file_has_no_name(written_file_facts(handle->file->written).state);
    const bool has_failed = written_descriptor_facts(handle->descriptor).error != ERR_OK;
    files_unlock(handle->mount);
    return has_name && !has_failed;
}

bool pause_suits_attributes(struct mount *mount, uint64_t id)
{
    struct node_stat stat;
    return mount_stat(mount, id, &stat) != ERR_OK || stat.kind != KIND_DIRECTORY;
}

/* --- the wait --- */

/* A lost session fences some callers, who need not wait any longer. */
void pauses_resume_due(struct mount *mount)
{
    struct pauses *pauses = mount->pauses;
    const uint64_t session = atomic_load(&mount->own_session);
    const bool has_other_session = session != pauses->session;
    pauses->session = session;
    if (!atomic_load(&mount->paused_calls))
        return;
    const enum client_outage outage = outage_of(mount);
    for (enum pause_span span = 0; span < PAUSE_SPANS; span++)
        if (has_other_session || !span_covers(span, outage))
            writeback_notify(mount->writeback, &pauses->ends[span]);
}

static uint64_t paused_until_ms(struct parked *parked)
{
    return parked->event->count == ((struct outage_wait *)parked)->ends ? UINT64_MAX : 0;
}

static void leave_pause(struct parked *parked)
{
    atomic_fetch_sub(&parked->call->mount->paused_calls, 1);
}

void pause_await_as(struct call *call, enum pause_span span, enum park_signals signals)
{
    struct mount *mount = call->mount;
    struct outage_wait wait = {.parked = {.call = call,
                                          .blocked_until_ms = paused_until_ms,
                                          .event = &mount->pauses->ends[span],
                                          .deadline_ms = UINT64_MAX,
                                          .signals = signals,
                                          .stop_code = ERR_NO_QUORUM,
                                          .leave = leave_pause},
                               .ends = mount->pauses->ends[span].count};
    if (atomic_fetch_add(&mount->paused_calls, 1) >= LIMIT_PAUSED_CALLS) {
        leave_pause(&wait.parked);
        call_finish(call, &(struct result){.code = ERR_NO_QUORUM});
        call_free(call);
        return;
    }
    park(&wait.parked, sizeof wait);
    client_wake_idle(mount->client); /* The outage may have changed since pause_is_due. */
}

void pause_await(struct call *call, enum pause_span span)
{
    pause_await_as(call, span, PARK_KILLABLE);
}
