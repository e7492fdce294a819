/* to-zookeeper: gives the state of this host's replica to its ZooKeeper. switch.h has the positions. */
#include <inttypes.h>

#include "fs/pactctl/switch/commands.h"
#include "fs/pactctl/switch/heritage.h"
#include "fs/pactctl/switch/losses.h"
#include "fs/pactctl/switch/phases.h"
#include "fs/pactctl/switch/quorums.h"
#include "fs/pactctl/switch/run.h"
#include "fs/pactctl/switch/servers.h"
#include "fs/pactctl/switch/zoo_release.h"
#include "fs/pactctl/zookeeper/zk_export.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "replica/state/zk_origin.h"

/* The gap has the conversion, the start of Java, and ZooKeeper's own loading and saving, in units of the time of -n. */
enum { GAP_PASSES = 8, GAP_BASE_MS = 3000, NAME_BYTES = 32 };

/* --- ZooKeeper's new files --- */

static int write_epoch(const struct local_dir *draft, const char *name, uint64_t epoch, const struct stat *owner)
{
    char text[NAME_BYTES];
    snprintf(text, sizeof text, "%" PRIu64, epoch);
    return local_dir_write(draft, name, text, owner);
}

/* ZooKeeper cannot truncate a snapshot, so the highest zxid must win its election. currentEpoch therefore follows the
 * zxid. acceptedEpoch omits the epochs that never began, or a late server would reject the leader of the others. */
static int write_snapshot_and_epochs(const struct local_dir *draft, const struct stored *stored)
{
    char name[NAME_BYTES];
    const struct stat owner = local_dir_stat(draft, ".");
    const uint64_t zxid = state_zxid(stored->state), epoch = zxid >> 32;
    const uint32_t begun = state_is_pending(stored->state) ? stored->epochs.accepted : stored->epochs.current;
    snprintf(name, sizeof name, "snapshot.%" PRIx64, zxid);
    FILE *file = local_dir_create(draft, name, &owner);
    if (file == NULL)
        return EXIT_FAILED;
    zk_export(stored->state, file);
    if (local_dir_finish(draft, name, file) != EXIT_DONE ||
        write_epoch(draft, "currentEpoch", epoch, &owner) != EXIT_DONE)
        return EXIT_FAILED;
    return write_epoch(draft, "acceptedEpoch", number_max(epoch, begun), &owner);
}

/* The directory of the logs begins empty, because a leader would bring its followers up to date from the old logs. */
static int write_drafts(const struct switch_run *run, const struct stored *stored)
{
    int code = EXIT_DONE;
    for (size_t i = 0; i < run->zoo_dir_count && code == EXIT_DONE; i++) {
        struct local_dir draft = {0};
        code = zoo_dir_begin_draft(&run->zoo_dirs[i], &draft);
        if (code == EXIT_DONE && i == 0)
            code = write_snapshot_and_epochs(&draft, stored);
        local_dir_close(&draft);
    }
    if (code != EXIT_DONE)
        phases_discard_drafts(run);
    return code;
}

static int fence_replica(const struct switch_run *run)
{
    const struct stat owner = local_dir_stat(&run->data, ".");
    if (switch_is_given_back(run))
        return local_dir_sync(&run->data);
    return local_dir_write(&run->data, SWITCH_GIVEN_BACK, "", &owner);
}

static int give_to_zookeeper(struct switch_run *run, const struct stored *stored)
{
    run->outcome = OUTCOME_CONVERTED;
    if (switch_position(run) == AT_ZOOKEEPER && servers_stop_zookeeper(run) != EXIT_DONE)
        return EXIT_FAILED;
    if (phases_fence(run) != EXIT_DONE || write_drafts(run, stored) != EXIT_DONE || fence_replica(run) != EXIT_DONE)
        return EXIT_FAILED;
    for (size_t i = run->zoo_dir_count; i-- > 0;)
        if (zoo_dir_publish_draft(&run->zoo_dirs[i]) != EXIT_DONE)
            return EXIT_FAILED;
    return phases_forget(run);
}

/* --- the steps --- */

static int abort_way_there(struct switch_run *run)
{
    run->outcome = OUTCOME_ABORTED;
    if (run->is_trial)
        return EXIT_DONE;
    return servers_stop_replica(run) == EXIT_DONE ? phases_undo(run) : EXIT_FAILED;
}

static int return_without_data(struct switch_run *run)
{
    findings_add_named(
        &run->findings, DOUBT, "old-files",
        "%s has no data from ZooKeeper. ZooKeeper's old files can be put back, but they lack all writes to pactd",
        run->data_path);
    if (findings_code(&run->findings) != EXIT_DONE || (!run->is_trial && phases_forget(run) != EXIT_DONE))
        return EXIT_FAILED;
    return abort_way_there(run);
}

/* The harm begins when ZooKeeper starts. Without --unit the operator does that, after reading the warning, and can
 * abort instead. */
static void check_release(struct switch_run *run)
{
    if (run->cfg.server_count == 1)
        return;
    const enum zoo_release release = zoo_release_of(&run->zoo_dirs[0]);
    if (release == ZOO_RELEASE_BELOW_3_5)
        findings_add_named(&run->findings, run->is_trial || run->zookeeper_unit != NULL ? DOUBT : WARNING,
                           "old-zookeeper",
                           "this host has run ZooKeeper 3.4 or earlier, which can leave one server with other data "
                           "after the way back; install 3.5 or later before ZooKeeper starts");
    else if (release == ZOO_RELEASE_UNKNOWN)
        findings_add(&run->findings, WARNING,
                     "no old files show ZooKeeper's release; below 3.5, one server can be left with other data");
}

static int check_way_back(struct switch_run *run, const struct stored *stored)
{
    if (run->zoo_dirs[0].state == ZOO_FILLED)
        findings_add(&run->findings, REFUSAL,
                     "%s has data of its own, which a switch never replaces; move that directory away first",
                     run->zoo_dirs[0].path);
    switch_check_zoo_dirs(run);
    quorums_check_way_back(run, stored);
    check_release(run);
    losses_find(run, stored->state);
    return findings_code(&run->findings);
}

static int leave_with(struct switch_run *run, const struct stored *stored)
{
    if (run->journal.phase == SWITCH_DONE && stored_is_unused(stored) && phases_can_undo(run) &&
        !switch_is_given_back(run))
        return abort_way_there(run);
    if (state_zk_origin(stored->state)->zxid == 0 && !tree_has_own_data(stored->state))
        return return_without_data(run);
    if (state_zk_origin(stored->state)->zxid == 0 && switch_position(run) == AT_PACTD)
        findings_add_named(&run->findings, DOUBT, "foreign-tree", "the tree in %s has not come from ZooKeeper",
                           run->data_path);
    const int code = check_way_back(run, stored);
    return code != EXIT_DONE || run->is_trial ? code : give_to_zookeeper(run, stored);
}

static int leave_pactd(struct switch_run *run)
{
    struct stored stored;
    if (servers_stop_replica(run) != EXIT_DONE)
        return EXIT_FAILED;
    const uint64_t begun_ms = clock_ms();
    int code = stored_read(run, &stored);
    if (code == EXIT_DONE)
        code = leave_with(run, &stored);
    run->figures.gap_ms = GAP_BASE_MS + GAP_PASSES * (clock_ms() - begun_ms);
    state_free(stored.state);
    return code;
}

/* The last run may have ended before it removed the fence's file and the journal. */
static int confirm_given_back(struct switch_run *run)
{
    run->outcome = OUTCOME_UNCHANGED;
    if (run->is_trial)
        return EXIT_DONE;
    return phases_discard_drafts(run) == EXIT_DONE ? phases_forget(run) : EXIT_FAILED;
}

/* A host without a fence has not switched, unless it became a member later. Its replica is not stopped to find out. */
static int leave_unfenced(struct switch_run *run)
{
    struct stored stored;
    const int code = stored_read(run, &stored);
    const bool has_data = code == EXIT_DONE && tree_has_own_data(stored.state);
    state_free(stored.state);
    run->outcome = OUTCOME_UNCHANGED;
    if (code == EXIT_DONE && !has_data && run->zoo_dirs[0].state != ZOO_FILLED)
        return fail("neither %s nor %s has data", run->data_path, run->zoo_dirs[0].path);
    return has_data ? leave_pactd(run) : code;
}

static int go_to_zookeeper(struct switch_run *run)
{
    switch (switch_position(run)) {
    case ON_WAY_THERE:
        return abort_way_there(run);
    case AT_ZOOKEEPER:
        return switch_is_given_back(run) ? confirm_given_back(run) : leave_unfenced(run);
    default:
        return leave_pactd(run);
    }
}

int command_to_zookeeper(struct tool *tool, char **words)
{
    return switch_command(tool, true, words, go_to_zookeeper);
}
