/* watch PATH -- COMMAND: runs a command after changes. Runs never overlap, and all changes during a run cause one more
 * run. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/commands/local_mounts.h"
#include "fs/pactctl/commands/watch_run.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "proto/os/stderr_line.h"

enum { FIRST_RETRY_MS = 1000, LAST_RETRY_MS = 60000 };

struct watch_run {
    struct runner runner;
    char *const *command;
    struct settling settling;
    uint64_t retry_ms, pause_ms; /* When a failed run is repeated, and after which pause. Both are 0 after a success. */
    _Atomic bool is_interrupted;
    pthread_mutex_t mutex; /* Protects the fields below, which the client thread writes and the main thread reads. */
    uint64_t changes;      /* The number of changes since the last run began. */
    uint64_t zxid;         /* This field, `event`, `path` and `to` describe the last change. */
    const char *event;
    char *path, *to;            /* `to` is NULL unless the change is a rename. */
    uint64_t first_ms, last_ms; /* When the first and the last of those changes came. */
};

struct watch_run *watch_run_new(struct tool *tool, char *const *command, struct settling settling)
{
    struct watch_run *run = mem_new(sizeof *run);
    run->command = command;
    run->settling = settling;
    pthread_mutex_init(&run->mutex, NULL);
    runner_begin(&run->runner);
    tool->mask = &run->runner.mask;
    return run;
}

static char *copy_text(const char *text)
{
    return text != NULL ? mem_text(text) : NULL;
}

void watch_run_note(struct watch_run *run, uint64_t zxid, const char *event, const char *path, const char *to)
{
    pthread_mutex_lock(&run->mutex);
    free(run->path);
    free(run->to);
    run->last_ms = clock_boot_ms();
    if (run->changes++ == 0)
        run->first_ms = run->last_ms;
    run->zxid = zxid;
    run->event = event;
    run->path = copy_text(path);
    run->to = copy_text(to);
    pthread_mutex_unlock(&run->mutex);
    runner_wake(&run->runner);
}

void watch_run_interrupt(void *run)
{
    struct watch_run *interrupted = run;
    interrupted->is_interrupted = true;
    runner_wake(&interrupted->runner);
}

/* A path can exceed the kernel's limit for a variable. The variable is then unset, so that the command can still
 * run. */
static void export_text(const char *name, const char *text)
{
    enum { LIMIT_VARIABLE_BYTES = 100000 };
    if (text != NULL && strlen(text) < LIMIT_VARIABLE_BYTES)
        setenv(name, text, 1);
    else
        unsetenv(name);
}

static void export_number(const char *name, uint64_t number)
{
    char text[24];
    snprintf(text, sizeof text, "%llu", (unsigned long long)number);
    setenv(name, text, 1);
}

/* Describes the pending changes in the environment. A repeated run keeps the last description. */
static void take_changes(struct watch_run *run)
{
    pthread_mutex_lock(&run->mutex);
    if (run->changes > 0) {
        export_text("PACTFS_EVENT", run->event);
        export_text("PACTFS_PATH", run->path);
        export_text("PACTFS_TO", run->to);
        export_number("PACTFS_ZXID", run->zxid);
        export_number("PACTFS_CHANGES", run->changes);
    }
    run->changes = 0;
    pthread_mutex_unlock(&run->mutex);
}

static uint64_t next_run_ms(struct watch_run *run)
{
    uint64_t due_ms = run->retry_ms != 0 ? run->retry_ms : NO_LIMIT_MS;
    pthread_mutex_lock(&run->mutex);
    if (run->changes > 0)
        due_ms = number_min(run->last_ms + run->settling.quiet_ms, run->first_ms + run->settling.most_ms);
    pthread_mutex_unlock(&run->mutex);
    return due_ms;
}

/* The command usually reads a mount, which has a connection of its own and may lag. */
static int run_once(struct watch_run *run, const uint8_t *cluster)
{
    take_changes(run);
    const bool is_fresh = local_mounts_sync(&run->runner, cluster, false) == ERR_OK;
    if (run->runner.told_to_end)
        return EXIT_DONE;
    if (!is_fresh)
        fail("warning: a mount of this host has not caught up, so %s may read old data", run->command[0]);
    int code = runner_start(&run->runner, run->command);
    if (code != EXIT_DONE)
        return code;
    code = runner_finish(&run->runner);
    if (code != EXIT_DONE && !run->runner.told_to_end)
        stderr_line("pactctl", "%s ended with status %d", run->command[0], code);
    const bool repeats = run->settling.quiet_ms != 0 && (code != EXIT_DONE || !is_fresh);
    run->pause_ms = repeats ? number_min(number_max(2 * run->pause_ms, FIRST_RETRY_MS), LAST_RETRY_MS) : 0;
    run->retry_ms = repeats ? clock_boot_ms() + run->pause_ms : 0;
    return EXIT_DONE;
}

int watch_run_loop(struct watch_run *run, const uint8_t cluster[CLUSTER_ID_BYTES], uint64_t until_ms)
{
    int code = EXIT_DONE;
    while (code == EXIT_DONE && !run->runner.told_to_end) {
        const uint64_t due_ms = next_run_ms(run), now_ms = clock_boot_ms();
        if (due_ms <= now_ms)
            code = run_once(run, cluster);
        else if (until_ms <= now_ms)
            code = WATCH_INTERRUPTED;
        else if (!run->is_interrupted)
            runner_wait(&run->runner, number_min(due_ms, until_ms));
        if (code == EXIT_DONE && !run->runner.told_to_end && atomic_exchange(&run->is_interrupted, false))
            code = WATCH_INTERRUPTED;
    }
    return code;
}

int watch_run_free(struct watch_run *run, int code)
{
    run->runner.signal = 0; /* A signal is the normal way to end a watch, not a failure. */
    code = runner_end(&run->runner, code);
    pthread_mutex_destroy(&run->mutex);
    free(run->path);
    free(run->to);
    free(run);
    return code;
}
