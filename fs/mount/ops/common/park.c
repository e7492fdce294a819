#include "fs/mount/ops/common/park.h"

#include <stdlib.h>

#include "fs/mount/processes/process.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"

static void interrupt_parked(fuse_req_t req, void *arg)
{
    struct parked *parked = arg;
    if (parked->signals == PARK_KILLABLE && !process_is_interrupted(fuse_req_ctx(req)->pid))
        return;
    parked->is_interrupted = true;
    parked->cancel(parked);
}

void park_watch_signals(struct parked *parked)
{
    if (parked->signals != PARK_UNINTERRUPTIBLE)
        fuse_req_interrupt_func(parked->call->req, interrupt_parked, parked);
}

/* libfuse waits here for an interrupt_parked that is running. */
void park_ignore_signals(struct parked *parked)
{
    if (parked->signals != PARK_UNINTERRUPTIBLE)
        fuse_req_interrupt_func(parked->call->req, NULL, NULL);
}

void unpark(struct parked *parked, bool stopping)
{
    struct call *call = parked->call;
    park_ignore_signals(parked);
    const int code = parked->is_interrupted ? ERR_INTERRUPTED : stopping ? parked->stop_code : ERR_OK;
    if (parked->leave)
        parked->leave(parked);
    free(parked);
    call_finish(call, &(struct result){.code = code});
    call_free(call);
}

/* Prepares the alarm, and returns whether the call has to wait. */
static bool test_condition(struct parked *parked)
{
    struct alarm *alarm = &parked->alarm;
    if (!parked->blocked_until_ms)
        return false;
    alarm->event = parked->event;
    alarm->seen = parked->event->count;
    alarm->due_ms = number_min(parked->deadline_ms, parked->blocked_until_ms(parked));
    return alarm->due_ms > clock_ms();
}

static void ring_parked(struct alarm *alarm, bool stopping)
{
    struct parked *parked = (struct parked *)alarm;
    if (!stopping && !parked->is_interrupted && test_condition(parked))
        writeback_set_alarm(parked->call->mount->writeback, alarm);
    else
        unpark(parked, stopping);
}

static void expedite_alarm(struct parked *parked)
{
    writeback_expedite(parked->call->mount->writeback, &parked->alarm);
}

void park(const struct parked *wait, size_t size)
{
    struct parked *parked = mem_copy(wait, size);
    parked->alarm.ring = ring_parked;
    parked->cancel = expedite_alarm;
    park_watch_signals(parked);
    (void)test_condition(parked);
    writeback_set_alarm(parked->call->mount->writeback, &parked->alarm);
}

void park_briefly(struct call *call)
{
    const struct parked wait = {.call = call, .stop_code = ERR_SESSION_EXPIRED};
    park(&wait, sizeof wait);
}
