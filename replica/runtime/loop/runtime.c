/* Provides what every part may use: the clocks, the loop, fatal errors and this replica's role. */
#include "replica/runtime/loop/runtime.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "proto/base/number.h"

enum { DENIED_MS = 10000 };       /* Denials are reported at most this often. */
enum { PATH_LOGGED_BYTES = 512 }; /* A longer path would push the client's address out of the line. */

/* --- time --- */

struct zab_clocks clocks(void)
{
    return (struct zab_clocks){clock_wall_ns(), clock_ns()};
}

/* --- the loop --- */

static void on_due(uv_timer_t *timer)
{
    struct replica *replica = timer->data;
    replica->turn(replica);
}

static void on_more(uv_idle_t *idle)
{
    struct replica *replica = idle->data;
    replica->turn(replica);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct replica *replica = poll->data;
    (void)status;
    (void)events;
    replica->turn(replica);
}

/* Work that is due at once uses the idle handle, so that the loop polls its sockets in between. A timer of 0 ms that
 * restarts itself would starve them. */
void replica_wake(struct replica *replica, uint64_t due_ms)
{
    uint64_t now_ms = clock_ms();
    if (due_ms <= now_ms) {
        uv_timer_stop(&replica->due_timer);
        uv_idle_start(&replica->more, on_more);
        return;
    }
    uv_idle_stop(&replica->more);
    uv_timer_start(&replica->due_timer, on_due, due_ms - now_ms, 0);
}

void replica_watch(struct replica *replica, uv_poll_t *poll, int fd, bool *polling)
{
    int failed = uv_poll_init(&replica->loop, poll, fd);
    assert(!failed);
    poll->data = replica;
    *polling = true;
    uv_poll_start(poll, UV_READABLE, on_readable);
}

/* --- the end --- */

void replica_give_up(struct replica *replica, int code, const char *why)
{
    if (replica->failure != ERR_OK)
        return; /* Only the first cause is reported. */
    report(REPORT_ERROR, "%s; the replica ends%s", why, code == ERR_NO_SPACE ? "" : " and must be started again");
    replica->failure = code;
    uv_stop(&replica->loop);
}

void replica_fail(struct replica *replica, int code, const char *what)
{
    char why[512];
    const char *cause = store_error(replica->store);
    snprintf(why, sizeof why, "%s failed: %s", what, cause && *cause ? cause : error_text(code));
    replica_give_up(replica, code, why);
}

/* --- what is not allowed --- */

void replica_explain_crash(struct crash crash)
{
    if (crash.lacks_memory)
        report(REPORT_ERROR, "out of memory: the replica ends. Give it more memory before it starts again; "
                             "see MEMORY in pactfs-operations(7)");
    if (crash.client != NULL)
        report(REPORT_ERROR,
               "the replica has crashed in a read%s%.*s by the ZooKeeper client %s. If that happens "
               "again, " SEE_ALL_FAIL_ALIKE,
               crash.path.len > 0 ? " of " : "", (int)number_min(crash.path.len, PATH_LOGGED_BYTES),
               crash.path.len > 0 ? (const char *)crash.path.at : "", crash.client);
    else if (crash.in_snapshot)
        report(REPORT_ERROR, "the replica has crashed in a snapshot. If that happens again, " SEE_ALL_FAIL_ALIKE);
    else if (crash.zxid != 0)
        report(REPORT_ERROR,
               "the replica has crashed in the entry at zxid 0x%" PRIx64 ". If that happens again, " SEE_ALL_FAIL_ALIKE,
               crash.zxid);
}

void replica_denied(struct replica *replica, const char *who, const char *what)
{
    uint64_t now_ms = clock_ms();
    replica->denied++;
    if (replica->denied_ms != 0 && now_ms < replica->denied_ms + DENIED_MS)
        return;
    replica->denied_ms = now_ms;
    report(REPORT_WARN, "%s: %s (%" PRIu64 " refused so far)", who, what, replica->denied);
}

/* --- role and state --- */

bool replica_leads(const struct replica *replica)
{
    return replica->serving && zab_role(replica->ensemble.zab) == ZAB_LEADING;
}

bool replica_is_committed(const struct replica *replica)
{
    return state_zxid(replica->state) <= zab_committed(replica->ensemble.zab);
}

bool replica_is_alone(const struct replica *replica, uint64_t now_ms)
{
    return !replica->serving && now_ms - replica->ensemble.alone_ms > ALONE_MS;
}

bool replica_knows(const struct replica *replica, const struct entry *entry)
{
    return entry->request.kind != OP_SET_STATE_VERSION || entry->request.state_version <= replica->state_version_max;
}

/* Of a peer's consecutive events of one kind only the last is kept, except for barriers. */
void replica_notify_zab(struct replica *replica, const struct zab_event *event)
{
    size_t i = replica->ensemble.event_count;
    while (i > 0 && replica->ensemble.events[i - 1].peer != event->peer)
        i--;
    if (i == 0 || replica->ensemble.events[i - 1].kind != event->kind || event->kind == ZAB_BARRIER)
        i = ++replica->ensemble.event_count;
    assert(i <= ZAB_EVENTS);
    replica->ensemble.events[i - 1] = *event;
}
