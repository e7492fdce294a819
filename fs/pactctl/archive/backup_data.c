#include "fs/pactctl/archive/backup_data.h"

#include <inttypes.h>

#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/os/crash_report.h"
#include "replica/backup/loadable.h"
#include "replica/backup/stored_state.h"

static void explain_crash(struct crash crash)
{
    if (crash.lacks_memory)
        fail("out of memory");
    if (crash.zxid != 0)
        fail("crashed in the entry at zxid 0x%" PRIx64 "; --before 0x%" PRIx64
             " leaves out that entry and all later ones",
             crash.zxid, crash.zxid);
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
    store_close(store);
    return error == ERR_OK ? EXIT_DONE : fail("%s: %s", directory, text);
}

static int check_state(const char *directory, struct state *state)
{
    char cause[LIMIT_TEXT_BYTES];
    if (state_zxid(state) == 0)
        return fail("%s has no entry to back up", directory);
    if (!loadable_check(state, cause, sizeof cause))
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
    *state = NULL;
    int code = read_store(&disk, directory, before, state);
    disk_posix_close(&disk);
    if (code == EXIT_DONE)
        code = check_state(directory, *state);
    if (code != EXIT_DONE)
        state_free(*state);
    return code;
}
