#include "fs/pactctl/commands/locked_run.h"

#include <semaphore.h>

#include "fs/pactctl/tool/connect.h"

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
            runner_wake(&locked->runner);
            return;
        }
    }
}

static void on_held_resync(void *arg, const struct state *before)
{
    struct locked_run *locked = arg;
    (void)before;
    runner_wake(&locked->runner);
}

static void on_held_state(void *arg, enum client_state state, uint64_t session)
{
    struct locked_run *locked = arg;
    (void)session;
    if (state != CLIENT_EXPIRED)
        return;
    atomic_store(&locked->expired, true);
    runner_wake(&locked->runner);
}

int locked_run_open(struct locked_run *locked, struct tool *tool)
{
    const struct client_events events = {
        .arg = locked, .changes = on_held_changes, .resync = on_held_resync, .state = on_held_state};
    locked->tool = tool;
    runner_begin(&locked->runner);
    tool->mask = &locked->runner.mask;
    return connect_without_tree(tool, FOR_WRITES, &events);
}

struct awaited {
    sem_t here;
    int code;
};

static void on_held(void *arg, const struct result *result)
{
    struct awaited *awaited = arg;
    awaited->code = result->code;
    sem_post(&awaited->here);
}

int locked_run_watch(struct locked_run *locked, enum subscription_kind kind, uint64_t id)
{
    struct client *client = locked->tool->client;
    struct awaited awaited = {.code = ERR_OK};
    atomic_store(&locked->node, id);
    bool is_view = state_is_view(client_lock(client)); /* A full copy of the tree needs no subscription. */
    client_unlock(client);
    if (!is_view)
        return ERR_OK;
    sem_init(&awaited.here, 0, 0);
    client_subscribe(client, kind, id, on_held, &awaited);
    while (sem_wait(&awaited.here) != 0)
        continue; /* A signal has interrupted the wait. */
    sem_destroy(&awaited.here);
    return awaited.code;
}

int locked_run_wait(struct locked_run *locked, int (*look)(void *arg), void *arg)
{
    for (;;) {
        if (atomic_load(&locked->expired))
            return ERR_SESSION_EXPIRED;
        int code = look(arg);
        if (code != ERR_LOCK_WAITS)
            return code;
        enum runner_event event = runner_wait(&locked->runner, locked->until_ms);
        if (event == RUNNER_SIGNAL)
            return ERR_INTERRUPTED;
        if (event == RUNNER_LATE)
            return ERR_LOCKED;
    }
}

static bool still_holds(struct locked_run *locked, int (*look)(void *arg), void *arg)
{
    return !atomic_load(&locked->expired) && look(arg) == ERR_OK;
}

int locked_run_command(struct locked_run *locked, char *const *command, int (*look)(void *arg), void *arg)
{
    int code = runner_start(&locked->runner, command);
    if (code != EXIT_DONE)
        return code;
    while (locked->runner.child != 0) {
        if (!still_holds(locked, look, arg)) {
            code = fail("%s: %s: %s is ended", locked->path,
                        atomic_load(&locked->expired) ? "the session was lost" : "it was taken away", command[0]);
            runner_stop(&locked->runner);
            return code;
        }
        runner_wait(&locked->runner, NO_LIMIT_MS);
    }
    return locked->runner.status;
}

int locked_run_close(struct locked_run *locked, int code)
{
    if (locked->runner.told_to_end)
        runner_stop(&locked->runner); /* Processes that the command has left behind must not outlive the lock. */
    tool_close(locked->tool);         /* The callbacks use the runner, so they must stop first. */
    return runner_end(&locked->runner, code);
}
