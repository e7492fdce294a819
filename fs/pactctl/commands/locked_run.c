#include "fs/pactctl/commands/locked_run.h"

#include <semaphore.h>

static bool concerns(const struct change *change, uint64_t node)
{
    return change->id == node || change->parent == node || change->to_parent == node;
}

static void on_held_changes(void *arg, const struct changes *changes)
{
    struct hold *hold = arg;
    uint64_t node = atomic_load(&hold->node);
    for (size_t i = 0; i < changes->count; i++) {
        if (concerns(&changes->list[i], node)) {
            runner_wake(&hold->runner);
            return;
        }
    }
}

static void on_held_resync(void *arg, const struct state *before)
{
    struct hold *hold = arg;
    (void)before;
    runner_wake(&hold->runner);
}

static void on_held_state(void *arg, enum client_state state, uint64_t session)
{
    struct hold *hold = arg;
    (void)session;
    if (state != CLIENT_EXPIRED)
        return;
    atomic_store(&hold->expired, true);
    runner_wake(&hold->runner);
}

int hold_open(struct hold *hold, struct tool *tool)
{
    const struct client_events events = {
        .arg = hold, .changes = on_held_changes, .resync = on_held_resync, .state = on_held_state};
    hold->tool = tool;
    runner_begin(&hold->runner);
    tool->mask = &hold->runner.mask;
    return tool_write(tool, &events);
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

int hold_watch(struct hold *hold, enum hold_kind kind, uint64_t id)
{
    struct client *client = hold->tool->client;
    struct awaited awaited = {.code = ERR_OK};
    atomic_store(&hold->node, id);
    bool is_view = state_is_view(client_lock(client)); /* A full copy of the tree needs no subscription. */
    client_unlock(client);
    if (!is_view)
        return ERR_OK;
    sem_init(&awaited.here, 0, 0);
    client_hold(client, kind, id, on_held, &awaited);
    while (sem_wait(&awaited.here) != 0)
        continue; /* A signal has interrupted the wait. */
    sem_destroy(&awaited.here);
    return awaited.code;
}

int hold_wait(struct hold *hold, int (*look)(void *arg), void *arg)
{
    for (;;) {
        if (atomic_load(&hold->expired))
            return ERR_SESSION_EXPIRED;
        int code = look(arg);
        if (code != ERR_LOCK_WAITS)
            return code;
        enum runner_event event = runner_wait(&hold->runner, hold->until_ms);
        if (event == RUNNER_SIGNAL)
            return ERR_INTERRUPTED;
        if (event == RUNNER_LATE)
            return ERR_LOCKED;
    }
}

static bool still_holds(struct hold *hold, int (*look)(void *arg), void *arg)
{
    return !atomic_load(&hold->expired) && look(arg) == ERR_OK;
}

int hold_run(struct hold *hold, char *const *command, int (*look)(void *arg), void *arg)
{
    int code = runner_start(&hold->runner, command);
    if (code != EXIT_DONE)
        return code;
    while (hold->runner.child != 0) {
        if (!still_holds(hold, look, arg)) {
            code = fail("%s: %s: %s is ended", hold->path,
                        atomic_load(&hold->expired) ? "the session was lost" : "it was taken away", command[0]);
            runner_stop(&hold->runner);
            return code;
        }
        runner_wait(&hold->runner, NO_LIMIT_MS);
    }
    return hold->runner.status;
}

int hold_close(struct hold *hold, int code)
{
    if (hold->runner.told_to_end)
        runner_stop(&hold->runner); /* Processes that the command has left behind must not outlive the lock. */
    tool_close(hold->tool);         /* The callbacks use the runner, so they must stop first. */
    return runner_end(&hold->runner, code);
}
