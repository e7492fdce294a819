#include "fs/mount/files/closes.h"

#include <assert.h>
#include <stdlib.h>

#include "fs/client/client.h"
#include "fs/client/ranked_lock.h"
#include "fs/mount/base/mount.h"
#include "fs/mount/base/writeback.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

enum closes_state {
    CLOSES_IDLE,  /* No report is held, and the alarm is not set. */
    CLOSES_HELD,  /* The last close is not reported yet. */
    CLOSES_TIMED, /* The held report has gone, but the alarm is still set. */
};

struct closes {
    struct alarm alarm; /* It comes first, so that a pointer to it can be cast to the structure. */
    struct mount *mount;
    struct mutex lock; /* It is held while a report is submitted, so that no later change overtakes the report. */
    enum closes_state state;
    uint64_t last_id, last_ms; /* the last close */
};

/* --- one report --- */

struct report {
    struct alarm alarm; /* It comes first, so that a pointer to it can be cast to the report. */
    struct mount *mount;
    uint64_t id;
};

static void submit_report(struct report *report);

static void repeat_report(struct alarm *alarm, bool stopping)
{
    if (stopping)
        free(alarm);
    else
        submit_report((struct report *)alarm);
}

/* A duplicate report of a close is harmless, so a report with an unknown outcome is repeated too. */
static void finish_report(void *arg, const struct result *result)
{
    struct report *report = arg;
    if (result->code != ERR_NO_QUORUM && result->code != ERR_OUTCOME_UNKNOWN && result->code != ERR_TOO_MANY) {
        free(report);
        return;
    }
    report->alarm = (struct alarm){.due_ms = clock_ms() + DEFAULT_COMMIT_MS, .ring = repeat_report};
    writeback_set_alarm(report->mount->writeback, &report->alarm);
}

static void submit_report(struct report *report)
{
    const struct request request = {
        .kind = OP_WRITE, .write = {.at = {.id = report->id}, .version = NO_VERSION_CHECK, .end = WRITE_CLOSES}};
    client_submit(report->mount->client, &request, finish_report, report);
}

void closes_send(struct closes *closes, uint64_t id)
{
    struct report *report = mem_new(sizeof *report);
    report->mount = closes->mount;
    report->id = id;
    submit_report(report);
}

/* --- the held report --- */

/* The caller holds the lock. */
static void send_held(struct closes *closes)
{
    if (closes->state != CLOSES_HELD)
        return;
    closes->state = CLOSES_TIMED;
    closes_send(closes, closes->last_id);
}

static void ring_held(struct alarm *alarm, bool stopping)
{
    struct closes *closes = (struct closes *)alarm;
    mutex_lock(&closes->lock);
    assert(closes->state != CLOSES_IDLE);
    alarm->due_ms = closes->last_ms + CLOSE_HELD_MS;
    const bool waits = closes->state == CLOSES_HELD && !stopping && alarm->due_ms > clock_ms();
    if (!waits) {
        send_held(closes);
        closes->state = CLOSES_IDLE;
    }
    mutex_unlock(&closes->lock);
    if (waits)
        writeback_set_alarm(closes->mount->writeback, alarm);
}

struct closes *closes_new(struct mount *mount)
{
    struct closes *closes = mem_new(sizeof *closes);
    closes->alarm.ring = ring_held;
    closes->mount = mount;
    mutex_init(&closes->lock, RANK_CLOSES);
    return closes;
}

void closes_free(struct closes *closes)
{
    mutex_destroy(&closes->lock);
    free(closes);
}

void closes_add(struct closes *closes, uint64_t id)
{
    mutex_lock(&closes->lock);
    const uint64_t now_ms = clock_ms();
    const bool holds = id == closes->last_id && now_ms < closes->last_ms + CLOSE_HELD_MS;
    const bool sets_alarm = holds && closes->state == CLOSES_IDLE;
    send_held(closes);
    closes->last_id = id;
    closes->last_ms = now_ms;
    if (holds)
        closes->state = CLOSES_HELD;
    else
        closes_send(closes, id);
    if (sets_alarm)
        closes->alarm.due_ms = now_ms + CLOSE_HELD_MS;
    mutex_unlock(&closes->lock);
    if (sets_alarm) /* A stopped thread's alarm rings at once, and takes the lock. */
        writeback_set_alarm(closes->mount->writeback, &closes->alarm);
}

void closes_flush(struct closes *closes)
{
    mutex_lock(&closes->lock);
    send_held(closes);
    mutex_unlock(&closes->lock);
}

bool closes_take(struct closes *closes, uint64_t id)
{
    mutex_lock(&closes->lock);
    const bool takes = closes->state == CLOSES_HELD && closes->last_id == id;
    if (takes)
        closes->state = CLOSES_TIMED;
    mutex_unlock(&closes->lock);
    return takes;
}
