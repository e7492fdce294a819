#include "fs/mount/ops/common/conflicts.h"

#include <errno.h>

#include "fs/mount/ops/common/park.h"
#include "fs/mount/ops/common/rules.h"
#include "fs/mount/processes/inquiry.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

/* A ring of znodes. No entry is ever removed, because a file is hidden only once and its id is never reused. */
struct conflicts {
    _Atomic uint64_t ids[LIMIT_CONFLICTS];
    _Atomic size_t count;
};

struct conflicts *conflicts_new(void)
{
    return mem_new(sizeof(struct conflicts));
}

static bool has_conflict(const struct conflicts *conflicts, uint64_t id)
{
    for (size_t i = 0; i < LIMIT_CONFLICTS; i++)
        if (conflicts->ids[i] == id)
            return true;
    return false;
}

static void add_conflict(struct conflicts *conflicts, uint64_t id)
{
    if (!has_conflict(conflicts, id))
        conflicts->ids[conflicts->count++ % LIMIT_CONFLICTS] = id;
}

/* Returns the hidden file that has the name, or 0. */
static uint64_t find_hidden(struct mount *mount, uint64_t parent, const char *name)
{
    struct node_stat stat;
    return mount_child(mount, parent, name, &stat) && !mount_visible(mount, &stat) ? stat.id : 0;
}

void conflicts_note(struct mount *mount, uint64_t parent, const char *name)
{
    const uint64_t id = find_hidden(mount, parent, name);
    if (id)
        add_conflict(mount->conflicts, id);
}

/* --- lookups --- */

struct conflict_wait {
    struct parked parked;
    uint64_t parent;
    const char *name;
};

/* The file may have been committed since the lookup missed it, so it need not be hidden any more. A call that creates
 * the name gets its answer from the replicas, and would keep the directory locked while it waits. */
bool conflicts_hide(fuse_req_t req, uint64_t parent, const char *name)
{
    struct mount *mount = mount_of(req);
    struct node_stat stat;
    return mount->conflicts->count && mount_child(mount, parent, name, &stat) &&
           has_conflict(mount->conflicts, stat.id) && inquire_creates(fuse_req_ctx(req)->pid) != ANSWER_YES;
}

static uint64_t hidden_until_ms(struct parked *parked)
{
    const struct conflict_wait *wait = (struct conflict_wait *)parked;
    struct mount *mount = parked->call->mount;
    const uint64_t id = find_hidden(mount, wait->parent, wait->name);
    return id && has_conflict(mount->conflicts, id) ? UINT64_MAX : 0;
}

static void time_out(struct call *call)
{
    send_reply_err(call->req, ETIMEDOUT);
}

static void end_conflict_wait(struct parked *parked)
{
    if (clock_ms() >= parked->deadline_ms && hidden_until_ms(parked))
        parked->call->again = time_out;
}

void conflicts_await(struct call *call, uint64_t parent, const char *name)
{
    const struct conflict_wait wait = {.parked = {.call = call,
                                                  .blocked_until_ms = hidden_until_ms,
                                                  .event = &call->mount->tree_changed,
                                                  .deadline_ms = clock_ms() + QUEUE_WAIT_MS,
                                                  .signals = PARK_KILLABLE,
                                                  .stop_code = ERR_SESSION_EXPIRED,
                                                  .leave = end_conflict_wait},
                                       .parent = parent,
                                       .name = name};
    park(&wait.parked, sizeof wait);
}

/* --- a reload --- */

struct carried_conflict {
    uint64_t id;
};

void conflicts_export(const struct conflicts *conflicts, struct checkpoint *checkpoint)
{
    struct checkpoint *section = checkpoint_section(checkpoint, SECTION_CONFLICTS);
    for (size_t i = 0; i < LIMIT_CONFLICTS; i++) {
        const struct carried_conflict record = {conflicts->ids[(conflicts->count + i) % LIMIT_CONFLICTS]};
        if (record.id)
            checkpoint_put(section, &record, sizeof record);
    }
}

void conflicts_import(struct conflicts *conflicts, struct checkpoint *checkpoint)
{
    struct checkpoint *section = checkpoint_section(checkpoint, SECTION_CONFLICTS);
    for (struct carried_conflict record; checkpoint_next(section, &record, sizeof record);)
        add_conflict(conflicts, record.id);
}
