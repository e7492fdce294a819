/* watch PATH -- COMMAND: runs a command after changes. Runs never overlap, and all changes during a run cause one more
 * run. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/commands/watch_run.h"
#include "proto/base/memory.h"
#include "proto/os/stderr_line.h"

struct watch_run {
    struct runner runner;
    char *const *command;
    pthread_mutex_t mutex; /* Protects the fields below, which the client thread writes and the main thread reads. */
    uint64_t changes;      /* The number of changes since the last run began. */
    uint64_t zxid;         /* This field, `event`, `path` and `to` describe the last change. */
    const char *event;
    char *path, *to; /* `to` is NULL unless the change is a rename. */
    bool gone;       /* The watched znode is gone, so no more changes will come. */
};

struct watch_run *watch_run_new(struct tool *tool, char *const *command)
{
    struct watch_run *run = mem_new(sizeof *run);
    run->command = command;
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
    run->changes++;
    run->zxid = zxid;
    run->event = event;
    run->path = copy_text(path);
    run->to = copy_text(to);
    pthread_mutex_unlock(&run->mutex);
    runner_wake(&run->runner);
}

void watch_run_finish(struct watch_run *run)
{
    pthread_mutex_lock(&run->mutex);
    run->gone = true;
    pthread_mutex_unlock(&run->mutex);
    runner_wake(&run->runner);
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

/* Describes the pending changes in the environment. Returns false if there are none. */
static bool take_changes(struct watch_run *run, bool *gone)
{
    pthread_mutex_lock(&run->mutex);
    bool any = run->changes > 0;
    if (any) {
        export_text("PACTFS_EVENT", run->event);
        export_text("PACTFS_PATH", run->path);
        export_text("PACTFS_TO", run->to);
        export_number("PACTFS_ZXID", run->zxid);
        export_number("PACTFS_CHANGES", run->changes);
    }
    run->changes = 0;
    *gone = run->gone;
    pthread_mutex_unlock(&run->mutex);
    return any;
}

int watch_run_loop(struct watch_run *run)
{
    bool gone = false;
    while (!run->runner.told_to_end) {
        if (!take_changes(run, &gone)) {
            if (gone)
                return EXIT_DONE;
            runner_wait(&run->runner, NO_LIMIT_MS);
            continue;
        }
        int code = runner_start(&run->runner, run->command);
        if (code != EXIT_DONE)
            return code;
        code = runner_finish(&run->runner);
        if (code != EXIT_DONE && !run->runner.told_to_end)
            stderr_line("pactctl", "%s ended with status %d", run->command[0], code);
    }
    return EXIT_DONE;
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
