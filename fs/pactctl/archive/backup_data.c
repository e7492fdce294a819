#include "fs/pactctl/archive/backup_data.h"

#include <inttypes.h>

#include "fs/pactctl/archive/left_out.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/os/crash_report.h"
#include "proto/os/log_queue.h"
#include "proto/os/signals.h"
#include "replica/backup/loadable.h"
#include "replica/backup/stored_state.h"

#define BEFORE_ADVICE "--before 0x%" PRIx64 " leaves out that entry and all later ones"

static void explain_crash(struct crash crash)
{
    if (crash.lacks_memory)
        fail("out of memory");
    if (crash.in_snapshot)
        fail("crashed in a snapshot. Keep the directory, and " SEE_ALL_FAIL_ALIKE);
    if (crash.zxid != 0)
        fail("crashed in the entry at zxid 0x%" PRIx64 "; " BEFORE_ADVICE, crash.zxid, crash.zxid);
}

/* The signal may have interrupted malloc, so `fail` cannot be used. A replay that is only long gets no advice, because
 * --before would lose writes. */
static void on_interrupt(int number)
{
    const struct current_entry entry = crash_report_current_entry();
    char line[LIMIT_TEXT_BYTES], advice[LIMIT_TEXT_BYTES / 2] = "";
    if (entry.is_hanging)
        snprintf(advice, sizeof advice, "; if the entry never ends, " BEFORE_ADVICE, entry.zxid);
    const int len =
        snprintf(line, sizeof line, "pactctl: interrupted after %" PRIu64 " ms in the entry at zxid 0x%" PRIx64 "%s\n",
                 entry.elapsed_ms, entry.zxid, advice);
    log_queue_bypass();
    if (entry.zxid != 0)
        log_queue_stderr(line, (size_t)len);
    raise(number);
}

/* An ignored signal stays ignored. A second signal ends the command even if nobody reads its messages. */
static void explain_interrupts(void)
{
    const sigset_t signals = signals_to_end();
    const struct sigaction action = {.sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND | SA_NODEFER};
    struct sigaction before;
    for (int number = 1; number < NSIG; number++)
        if (sigismember(&signals, number) == 1 && sigaction(number, NULL, &before) == 0 && before.sa_handler == SIG_DFL)
            sigaction(number, &action, NULL);
}

/* An embedded replica has its data one level down. */
static int refuse_other_directory(const char *directory)
{
    if (errno != ENOENT)
        return fail("%s: %s", directory, strerror(errno));
    char *below = mem_format("%s/data", directory);
    const int code = store_is_in(below)
                         ? fail("%s is an embedded replica's directory: give --data %s", directory, below)
                         : fail("%s has no data of a replica", directory);
    free(below);
    return code;
}

static int read_store(const struct disk *disk, const char *directory, uint64_t before, struct state **state)
{
    char text[LIMIT_TEXT_BYTES];
    struct store *store;
    if (store_open(disk, NULL, &store, text, sizeof text) != ERR_OK)
        return fail("%s: %s", directory, text);
    const int error = stored_state_read(store, before, state, text, sizeof text);
    if (error == ERR_OK && store_history_losses(store) > 0)
        fail("warning: %s: %s; the other files make up for that", directory, store_history_loss(store));
    if (error == ERR_OK && before != 0) {
        /* The backup is not written yet, so a reader of the messages that has left must not end the command. */
        void (*const handler)(int) = signal(SIGPIPE, SIG_IGN);
        left_out_warn(store, *state);
        signal(SIGPIPE, handler);
    }
    store_close(store);
    return error == ERR_OK ? EXIT_DONE : fail("%s: %s", directory, text);
}

static int check_state(const char *directory, struct state *state)
{
    char cause[LIMIT_TEXT_BYTES];
    if (state_zxid(state) == 0)
        return fail("%s has no entry to back up", directory);
    crash_report_set_snapshot(true);
    const bool loads = loadable_check(state, cause, sizeof cause);
    crash_report_set_snapshot(false);
    if (!loads)
        return fail("%s: the backup would not load, which is a bug: %s. Keep the directory, and " SEE_ALL_FAIL_ALIKE,
                    directory, cause);
    return EXIT_DONE;
}

int backup_data_read(const char *directory, uint64_t before, struct state **state)
{
    struct disk disk;
    if (!store_is_in(directory))
        return refuse_other_directory(directory);
    const int error = -disk_posix_inspect_stopped(directory, &disk);
    if (error == EBUSY)
        return fail("a replica runs in %s: stop it, or take the backup without --data", directory);
    if (error != 0)
        return fail("%s: %s", directory, strerror(error));
    crash_report_install(explain_crash);
    explain_interrupts();
    *state = NULL;
    int code = read_store(&disk, directory, before, state);
    disk_posix_close(&disk);
    if (code == EXIT_DONE)
        code = check_state(directory, *state);
    if (code != EXIT_DONE)
        state_free(*state);
    return code;
}
