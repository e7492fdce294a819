#include "fs/mount/ops/commit/close_report.h"

#include <stdlib.h>

#include "fs/mount/files/writeback.h"
#include "proto/base/memory.h"
#include "replica/os/clock.h"

struct report {
    struct alarm alarm; /* It comes first, so that a pointer to it can be cast to the report. */
    struct mount *mount;
    uint64_t id;
};

static bool knows_closes(struct mount *mount)
{
    const bool known = state_version(client_lock(mount->client)) >= STATE_VERSION_CLOSES;
    client_unlock(mount->client);
    return known;
}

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

void close_report(struct handle *handle)
{
    struct mount *mount = handle->mount;
    struct node_stat stat;
    files_lock(mount);
    const bool unclosed = handle->descriptor.bookmark->unclosed;
    handle->descriptor.bookmark->unclosed = false;
    files_unlock(mount);
    if (!unclosed)
        return;
    /* The request would publish an unborn file, which only its creator may do. */
    if (handle->control != CONTROL_NONE || !knows_closes(mount) || mount_stat(mount, handle->id, &stat) != ERR_OK ||
        stat.unborn_of)
        return;
    struct report *report = mem_new(sizeof *report);
    report->mount = mount;
    report->id = handle->id;
    submit_report(report);
}
