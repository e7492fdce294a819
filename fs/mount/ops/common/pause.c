#include "fs/mount/ops/common/pause.h"

#include <assert.h>
#include <stdlib.h>
#include <utlist.h>

#include "fs/mount/base/request_id.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/processes/claim.h"
#include "fs/mount/processes/fence.h"
#include "fs/mount/processes/process.h"
#include "proto/base/memory.h"

enum paused_state { PAUSED_NEW, PAUSED_LISTED, PAUSED_ENDING };

struct paused {
    struct alarm alarm; /* It comes first, so that a pointer to it can be cast to the structure. */
    struct call *call;
    enum pause_span span;
    enum paused_state state;
    int code; /* The first of a list that ends has the result of all. */
    struct paused *prev, *next;
};

struct pauses {
    struct mount *mount;
    uint64_t session;  /* The mount's session at the client thread's last turn. Only that thread uses it. */
    struct mutex lock; /* It protects the following fields, and the state of each call. */
    struct paused *lists[PAUSE_SPANS];
    bool is_stopped;
};

struct pauses *pauses_new(struct mount *mount)
{
    struct pauses *pauses = mem_new(sizeof *pauses);
    pauses->mount = mount;
    mutex_init(&pauses->lock, RANK_PAUSES);
    return pauses;
}

void pauses_free(struct pauses *pauses)
{
    assert(!atomic_load(&pauses->mount->paused_calls));
    mutex_destroy(&pauses->lock);
    free(pauses);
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

bool pause_is_due(fuse_req_t req, enum pause_span span)
{
    const struct mount *mount = mount_of(req);
    struct result result;
    return !mount->read_only && span_covers(span, outage_of(mount)) &&
           !request_resumed(mount, request_unique(), &result) && fence_check_claim(req, CLAIM_ANY) == ERR_OK;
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

/* --- the end of a wait --- */

static void finish_paused(struct paused *paused, int code)
{
    struct call *call = paused->call;
    assert(paused->state == PAUSED_ENDING);
    fuse_req_interrupt_func(call->req, NULL, NULL); /* This waits for an interrupt_paused that is running. */
    const struct result result = {.code = atomic_load(&call->interrupted) ? ERR_INTERRUPTED : code};
    free(paused);
    atomic_fetch_sub(&call->mount->paused_calls, 1);
    request_set_unique(call->unique);
    call->finish(call, &result);
    request_set_unique(0);
    call_free(call);
}

static void finish_list(struct alarm *alarm, bool stopping)
{
    struct paused *list = (struct paused *)alarm;
    const int code = stopping ? ERR_NO_QUORUM : list->code;
    for (struct paused *paused = list, *next; paused; paused = next) {
        next = paused->next;
        finish_paused(paused, code);
    }
}

/* One alarm serves the whole list, so the calls go on in their order. */
static void schedule_list(const struct pauses *pauses, struct paused *list, int code)
{
    list->code = code;
    list->alarm = (struct alarm){.ring = finish_list};
    writeback_set_alarm(pauses->mount->writeback, &list->alarm);
}

/* The caller holds the lock. No call is listed after pauses_stop, so the alarm never rings in the caller's thread. */
static void end_span(struct pauses *pauses, enum pause_span span, int code)
{
    struct paused *list = pauses->lists[span];
    pauses->lists[span] = NULL;
    for (struct paused *paused = list; paused; paused = paused->next)
        paused->state = PAUSED_ENDING;
    if (list)
        schedule_list(pauses, list, code);
}

/* A lost session fences some callers, who need not wait any longer. */
void pauses_resume_due(struct pauses *pauses)
{
    const uint64_t session = atomic_load(&pauses->mount->own_session);
    const bool has_other_session = session != pauses->session;
    pauses->session = session;
    if (!atomic_load(&pauses->mount->paused_calls))
        return;
    const enum client_outage outage = outage_of(pauses->mount);
    mutex_lock(&pauses->lock);
    for (enum pause_span span = 0; span < PAUSE_SPANS; span++)
        if (has_other_session || !span_covers(span, outage))
            end_span(pauses, span, ERR_OK);
    mutex_unlock(&pauses->lock);
}

void pauses_stop(struct pauses *pauses)
{
    mutex_lock(&pauses->lock);
    pauses->is_stopped = true;
    for (enum pause_span span = 0; span < PAUSE_SPANS; span++)
        end_span(pauses, span, ERR_NO_QUORUM);
    mutex_unlock(&pauses->lock);
}

static void interrupt_paused(fuse_req_t req, void *arg)
{
    struct paused *paused = arg;
    struct pauses *pauses = mount_of(req)->pauses;
    if (!paused->call->lock.wait && !process_is_interrupted(fuse_req_ctx(req)->pid))
        return;
    mutex_lock(&pauses->lock);
    atomic_store(&paused->call->interrupted, true);
    if (paused->state == PAUSED_LISTED) {
        DL_DELETE(pauses->lists[paused->span], paused);
        paused->next = NULL;
        paused->state = PAUSED_ENDING;
        schedule_list(pauses, paused, ERR_INTERRUPTED);
    }
    mutex_unlock(&pauses->lock);
}

/* --- the start of a wait --- */

void pause_await(struct call *call, enum pause_span span)
{
    struct mount *mount = call->mount;
    struct pauses *pauses = mount->pauses;
    struct paused *paused = mem_alloc(sizeof *paused);
    *paused = (struct paused){.call = call, .span = span, .state = PAUSED_NEW};
    const bool has_room = atomic_fetch_add(&mount->paused_calls, 1) < LIMIT_PAUSED_CALLS;
    fuse_req_interrupt_func(call->req, interrupt_paused, paused);
    mutex_lock(&pauses->lock);
    const bool waits = has_room && !pauses->is_stopped && !atomic_load(&call->interrupted);
    paused->state = waits ? PAUSED_LISTED : PAUSED_ENDING;
    if (waits)
        DL_APPEND(pauses->lists[span], paused);
    mutex_unlock(&pauses->lock);
    if (waits)
        client_wake_idle(mount->client); /* The outage may have changed since pause_is_due. */
    else
        schedule_list(pauses, paused, ERR_NO_QUORUM);
}

static void begin_again(struct call *call, const struct result *result)
{
    if (result->code == ERR_OK)
        call->again(call);
    else
        reply_code(call->req, result->code);
}

struct call *pause_call(fuse_req_t req, void (*again)(struct call *call), const void *arguments, size_t len)
{
    struct call *call = call_new(req, begin_again);
    call->again = again;
    call->copy = len ? mem_copy(arguments, len) : NULL;
    return call;
}
