#include "fs/pactctl/commands/locked_run.h"

#include <stdio.h>

#include "fs/pactctl/commands/local_mounts.h"
#include "fs/pactctl/tool/connect.h"
#include "proto/base/quantity.h"
#include "replica/view/view_read.h"

static bool concerns(const struct change *change, uint64_t node)
{
    return change->id == node || change->parent == node || change->to_parent == node;
}

static void on_held_changes(void *arg, const struct changes *changes)
{
    struct locked_run *locked = arg;
    uint64_t node = atomic_load(&locked->node);
    for (size_t i = 0; i < changes->count; i++) {
        if (concerns(&changes->list[i], node)) {
            runner_wake(&locked->guard.runner);
            return;
        }
    }
}

static void on_held_resync(void *arg, const struct state *before)
{
    struct locked_run *locked = arg;
    (void)before;
    runner_wake(&locked->guard.runner);
}

static void on_held_state(void *arg, enum client_state state, uint64_t session)
{
    struct locked_run *locked = arg;
    (void)session;
    if (state != CLIENT_EXPIRED)
        return;
    atomic_store(&locked->expired, true);
    runner_wake(&locked->guard.runner);
}

static struct {
    uint32_t timeout_ms; /* The timeout of the session, or 0 for the default. */
    bool leaves_orphans, ignores_mounts;
} parsed;

static bool parse_session_timeout(const char *text, void *field)
{
    uint64_t ms = 0;
    const bool is_time = duration_parse_in(bytes_of_text(text), BARE_SECONDS, &ms) == ERR_OK;
    *(uint32_t *)field = (uint32_t)ms;
    return is_time && ms >= LIMIT_SESSION_TIMEOUT_MIN_MS && ms <= LIMIT_SESSION_TIMEOUT_MAX_MS;
}

const struct option_row locked_run_options[] = {
    {"-t", OPTION_CUSTOM(parsed.timeout_ms, parse_session_timeout, "TIME", "a duration from 1s to 300s"),
     "set the timeout of the session (1s to 300s; default 10s)"},
    {"-o", OPTION_FLAG(parsed.leaves_orphans), "leave the processes running that outlive COMMAND"},
    {"-m", OPTION_FLAG(parsed.ignores_mounts), "do not wait until this host's mounts are up to date"},
    {0},
};

int locked_run_open(struct locked_run *locked, struct tool *tool)
{
    const struct client_events events = {
        .arg = locked, .changes = on_held_changes, .resync = on_held_resync, .state = on_held_state};
    locked->tool = tool;
    locked->guard.leaves_orphans = parsed.leaves_orphans;
    const int code = guard_begin(&locked->guard);
    tool->session_timeout_ms = parsed.timeout_ms;
    tool->mask = &locked->guard.runner.mask;
    return code != EXIT_DONE ? code : connect_without_tree(tool, FOR_WRITES, &events);
}

int locked_run_watch(struct locked_run *locked, enum subscription_kind kind, uint64_t id)
{
    atomic_store(&locked->node, id);
    return tool_subscribe(locked->tool, kind, id);
}

int locked_run_wait(struct locked_run *locked, int (*look)(void *arg), void *arg)
{
    for (;;) {
        if (atomic_load(&locked->expired))
            return ERR_SESSION_EXPIRED;
        int code = look(arg);
        if (code != ERR_LOCK_WAITS)
            return code;
        enum runner_event event = runner_wait(&locked->guard.runner, locked->until_ms);
        if (event == RUNNER_SIGNAL)
            return ERR_INTERRUPTED;
        if (event == RUNNER_LATE)
            return ERR_LOCKED;
    }
}

void locked_run_export_token(struct locked_run *locked, uint64_t zxid)
{
    char text[24];
    snprintf(text, sizeof text, "%llu", (unsigned long long)zxid);
    guard_export(&locked->guard, "PACTFS_LOCK_ZXID", text);
}

struct renewal {
    struct locked_run *locked;
    int (*look)(void *arg);
    void *arg;
};

static int renew_in_session(void *arg, struct lease *lease)
{
    const struct renewal *renewal = arg;
    struct client_info info;
    client_info(renewal->locked->tool->client, &info);
    *lease = (struct lease){.remaining_ms = info.remaining_ms > 0 ? (uint32_t)info.remaining_ms : 0,
                            .timeout_ms = info.session_timeout_ms};
    if (atomic_load(&renewal->locked->expired))
        return ERR_SESSION_EXPIRED;
    return renewal->look(renewal->arg) == ERR_OK ? ERR_OK : ERR_NO_NODE;
}

/* The mounts must show the last holder's work before the job starts. They may still be sending the job's own work when
 * it has ended. */
int locked_run_command(struct locked_run *locked, int (*look)(void *arg), void *arg)
{
    struct runner *runner = &locked->guard.runner;
    struct client_info info;
    client_info(locked->tool->client, &info);
    if (!parsed.ignores_mounts && local_mounts_sync(runner, info.cluster, true) != ERR_OK)
        return EXIT_FAILED;
    const int code = guard_run(&locked->guard, locked->path, renew_in_session, &(struct renewal){locked, look, arg});
    if (!parsed.ignores_mounts && !atomic_load(&locked->expired))
        (void)local_mounts_sync(runner, info.cluster, false);
    return code;
}

int locked_run_close(struct locked_run *locked, int code)
{
    tool_close(locked->tool); /* The callbacks use the runner, so they must stop first. */
    return guard_end(&locked->guard, code);
}
