#include "fs/pactctl/switch/phases.h"

#include <assert.h>
#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#include "fs/pactctl/setup/data_dir.h"

#define NEW_STORE   "switch-store.tmp"
#define NEW_JOURNAL "switch-journal.tmp"
#define FORMER      "former-"

/* --- the journal --- */

static int rename_journal(struct switch_run *run, const char *from, enum switch_phase phase)
{
    if (renameat(run->data.fd, from, run->data.fd, switch_journal_name(phase)) != 0)
        return local_dir_fail(&run->data, from);
    run->journal.phase = phase;
    return local_dir_sync(&run->data);
}

static int enter_phase(struct switch_run *run, enum switch_phase phase)
{
    return rename_journal(run, switch_journal_name(run->journal.phase), phase);
}

int phases_forget(struct switch_run *run)
{
    assert(run->journal.phase != SWITCH_CLEARING && run->journal.phase != SWITCH_INSTALLING);
    if (run->journal.phase != SWITCH_NONE &&
        local_dir_remove(&run->data, switch_journal_name(run->journal.phase)) != EXIT_DONE)
        return EXIT_FAILED;
    run->journal.phase = SWITCH_NONE;
    return local_dir_remove(&run->data, NEW_JOURNAL);
}

static bool is_attempt_taken(const struct switch_run *run, uint64_t attempt)
{
    char *former = dated_name(FORMER, attempt);
    const bool has_former = local_dir_stat(&run->data, former).st_mode != 0;
    free(former);
    return has_former || zoo_dir_has_attempt(run->zoo_dirs, attempt) ||
           zoo_dir_has_attempt(switch_log_dir(run), attempt);
}

static uint64_t new_attempt(const struct switch_run *run)
{
    uint64_t attempt = (uint64_t)time(NULL);
    while (is_attempt_taken(run, attempt))
        attempt++;
    return attempt;
}

/* --- fences --- */

/* The fence in dataDir decides the position, so that fence comes first and goes last. */
static int fence_all(struct switch_run *run, uint64_t attempt)
{
    int code = EXIT_DONE;
    for (size_t i = 0; i < run->zoo_dir_count && code == EXIT_DONE; i++)
        code = zoo_dir_fence(&run->zoo_dirs[i], attempt);
    return code;
}

static int unfence_all(struct switch_run *run)
{
    int code = EXIT_DONE;
    for (size_t i = run->zoo_dir_count; i-- > 0 && code == EXIT_DONE;)
        code = zoo_dir_unfence(&run->zoo_dirs[i], run->journal.attempt);
    return code;
}

int phases_fence(struct switch_run *run)
{
    return fence_all(run, new_attempt(run));
}

int phases_discard_drafts(const struct switch_run *run)
{
    int code = EXIT_DONE;
    for (size_t i = 0; i < run->zoo_dir_count && code == EXIT_DONE && !run->is_trial; i++)
        code = zoo_dir_discard_draft(&run->zoo_dirs[i]);
    return code;
}

int phases_begin(struct switch_run *run, struct zk_seat seat)
{
    struct switch_journal *journal = &run->journal;
    assert(journal->phase == SWITCH_NONE || journal->phase == SWITCH_CONVERTING);
    if (journal->phase == SWITCH_NONE)
        journal->attempt = new_attempt(run);
    journal->seat = seat;
    snprintf(journal->directory, sizeof journal->directory, "%s", run->zoo_dirs[0].path);
    const struct stat owner = local_dir_stat(&run->data, ".");
    char *content = switch_journal_format(journal);
    int code = local_dir_write(&run->data, NEW_JOURNAL, content, &owner);
    free(content);
    if (code == EXIT_DONE)
        code = rename_journal(run, NEW_JOURNAL, SWITCH_CONVERTING);
    return code == EXIT_DONE ? fence_all(run, journal->attempt) : code;
}

/* --- stores --- */

int phases_begin_store(const struct switch_run *run, struct local_dir *draft)
{
    assert(run->journal.phase == SWITCH_CONVERTING);
    const struct stat owner = local_dir_stat(&run->data, ".");
    const int code = local_dir_remove(&run->data, NEW_STORE);
    return code == EXIT_DONE ? local_dir_enter(draft, &run->data, NEW_STORE, &owner) : code;
}

static int move_store_file(const struct local_dir *from, const char *name, void *to)
{
    if (!is_store_file(name) || renameat(from->fd, name, ((const struct local_dir *)to)->fd, name) == 0)
        return EXIT_DONE;
    return local_dir_fail(from, name);
}

enum direction { INTO_SUBDIRECTORY, OUT_OF_SUBDIRECTORY };

static int move_store(struct switch_run *run, enum direction direction, const char *name)
{
    struct local_dir inner = {0};
    const struct stat owner = local_dir_stat(&run->data, ".");
    const bool goes_in = direction == INTO_SUBDIRECTORY;
    if (!goes_in && local_dir_stat(&run->data, name).st_mode == 0)
        return EXIT_DONE;
    int code = local_dir_enter(&inner, &run->data, name, goes_in ? &owner : NULL);
    if (code == EXIT_DONE)
        code = local_dir_each(goes_in ? &run->data : &inner, move_store_file, goes_in ? &inner : &run->data);
    if (code == EXIT_DONE)
        code = local_dir_sync(&inner);
    local_dir_close(&inner);
    return code == EXIT_DONE ? local_dir_sync(&run->data) : code;
}

static int move_former_store(struct switch_run *run, enum direction direction)
{
    char *name = dated_name(FORMER, run->journal.attempt);
    const int code = move_store(run, direction, name);
    unlinkat(run->data.fd, name, AT_REMOVEDIR); /* This fails unless the subdirectory is empty. */
    free(name);
    return code;
}

/* --- the phases --- */

static int complete_phase(struct switch_run *run)
{
    if (run->journal.phase == SWITCH_CLEARING)
        return move_former_store(run, INTO_SUBDIRECTORY);
    if (run->journal.phase != SWITCH_INSTALLING)
        return EXIT_DONE;
    const int code = move_store(run, OUT_OF_SUBDIRECTORY, NEW_STORE);
    return code == EXIT_DONE ? local_dir_remove(&run->data, NEW_STORE) : code;
}

static int reverse_phase(struct switch_run *run)
{
    if (run->journal.phase == SWITCH_CLEARING)
        return move_former_store(run, OUT_OF_SUBDIRECTORY);
    return run->journal.phase == SWITCH_INSTALLING ? move_store(run, INTO_SUBDIRECTORY, NEW_STORE) : EXIT_DONE;
}

int phases_finish(struct switch_run *run)
{
    assert(run->journal.phase != SWITCH_NONE && run->zoo_dirs[0].state == ZOO_FENCED);
    while (run->journal.phase != SWITCH_DONE)
        if (complete_phase(run) != EXIT_DONE || enter_phase(run, run->journal.phase + 1) != EXIT_DONE)
            return EXIT_FAILED;
    return EXIT_DONE;
}

int phases_skip(struct switch_run *run)
{
    assert(run->journal.phase == SWITCH_CONVERTING);
    const int code = local_dir_remove(&run->data, NEW_STORE);
    return code == EXIT_DONE ? enter_phase(run, SWITCH_DONE) : code;
}

bool phases_can_undo(const struct switch_run *run)
{
    for (const struct zoo_dir *dir = run->zoo_dirs; dir < run->zoo_dirs + run->zoo_dir_count; dir++)
        if (dir->state == ZOO_FENCED && !zoo_dir_has_attempt(dir, dir->attempt))
            return false;
    return true;
}

int phases_undo(struct switch_run *run)
{
    if (!phases_can_undo(run))
        return fail("the switch cannot be aborted, because ZooKeeper's old files are gone");
    while (run->journal.phase > SWITCH_CONVERTING)
        if (reverse_phase(run) != EXIT_DONE || enter_phase(run, run->journal.phase - 1) != EXIT_DONE)
            return EXIT_FAILED;
    if (local_dir_remove(&run->data, NEW_STORE) != EXIT_DONE || unfence_all(run) != EXIT_DONE)
        return EXIT_FAILED;
    return phases_forget(run);
}
