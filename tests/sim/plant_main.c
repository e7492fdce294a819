/* sim_planted - tries the simulator: with each planted bug, does it find a violation, at which seed, by which checker?
 */
#include <getopt.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/mount/written/plant.h"
#include "proto/base/number.h"
#include "replica/state/base/plant.h"
#include "replica/view/plant_view.h"
#include "replica/zab/plant.h"
#include "tests/sim/faults.h"
#include "tests/sim/plant.h"

enum { RUN_S = 20 /* of a processor: fifty times what a seed takes */ };

struct bug {
    const char *name;
    enum zab_bug zab;
    enum sim_bug sim;
    enum state_bug state;
    enum view_bug subscriptions;
    enum written_bug written;
    const char *checker; /* the invariant that it is to try; NULL: any may find it */
    /* Some bugs show only under faults that rarely meet by chance. Their runs get those faults alone, so that a few
     * seeds find them however the product's timing changes. */
    struct cluster_options run;
    /* The search begins here, at a seed that is known to find the bug. If it no longer does, the search goes on. */
    uint64_t first_seed;
};

#define ZAB(bug)   .name = "zab:" #bug, .zab = BUG_##bug
#define SIM(bug)   .name = #bug, .sim = SIM_##bug
#define STATE(bug) .name = "state:" #bug, .state = STATE_BUG_##bug
#define HOLDS(bug) .name = "holds:" #bug, .subscriptions = VIEW_BUG_##bug
#define FILES(bug) .name = "files:" #bug, .written = WRITTEN_BUG_##bug, .run.files = true
#define F(fault)   (1u << (fault))

/* BUG_OLD_ENTRY is not among them: whoever leaves a leader resets the link to it, so that nothing of an older term is
 * on its way any more. What it guards against comes only through a link that lets it through. */
static const struct bug bugs[] = {
    {ZAB(ACK_BEFORE_FSYNC)},
    {ZAB(EPOCH_BEFORE_HISTORY), .run = {.faults = F(MID_TURN) | F(POWER_MIDWAY) | F(ROTATE), .servers = 3},
     .first_seed = 341},
    {ZAB(NEW_LEADER_EARLY), .first_seed = 21},
    {ZAB(HISTORY_KEPT)},
    {ZAB(OVER_TRUNCATION)},
    {ZAB(UNDER_TRUNCATION)},
    {ZAB(DUPLICATE_REFUSED)},
    {ZAB(OLD_COMMIT)},
    {ZAB(OLD_QUEUE)},
    {ZAB(ROLLOVER)},
    {ZAB(LONELY_EPOCH), .run = {.faults = F(ROTATE) | F(SPLIT) | F(ISOLATE)}},
    {ZAB(MINORITY)},
    {ZAB(NON_VOTER), .run = {.faults = F(ROTATE) | F(WIPE), .servers = 3}},
    {ZAB(LONELY_BARRIER), .run = {.faults = F(MOUNT_CUT), .session_ms = 1000}, .first_seed = 107},
    {ZAB(NEW_LIST_ALONE), .run.members = true},
    {ZAB(SECOND_CHANGE), .run.members = true, .first_seed = 69},
    {ZAB(EARLY_BEFORE_FSYNC), .run.servers = 3},
    {ZAB(EARLY_WITHOUT_VOTE), .run = {.members = true, .servers = 3}},
    {ZAB(EARLY_IN_MINORITY), .run.servers = 5},
    {ZAB(EARLY_IN_CHANGE), .run = {.members = true, .servers = 3}},
    {ZAB(BARRIER_AT_COMMIT), .checker = "Sync", .run = {.faults = F(CLOG), .servers = 3}},
    {ZAB(SLOW_LEADER_STAYS), .checker = "Bound", .run.slow = SLOW_MINORITY},
    {ZAB(NO_TIME_FOR_DISKS), .checker = "Elected", .run.slow = SLOW_DISKS},
    {ZAB(ONLY_WHOLE_ENTRIES), .checker = "CatchUp", .run.slow = SLOW_MEMBER},
    {SIM(HEARTBEATS_WAIT), .checker = "Session", .run.slow = SLOW_MOUNT},
    {SIM(LAG_NOT_TOLD), .checker = "Stale", .run.slow = SLOW_MEMBER},
    {SIM(PREDICTED_BEHIND), .checker = "Predicted", .run = {.grants = true, .faults = F(CLOG), .servers = 3}},
    {SIM(SNAPSHOT_NOT_DURABLE), .run = {.faults = F(WIPE) | F(POWER)}},
    {SIM(TRUNCATE_FAILURE_IGNORED), .run = {.faults = F(FULL_DISK) | F(ISOLATE)}},
    {SIM(NUMBERS_NOT_IN_SNAPSHOT)},
    {SIM(NUMBERS_SURVIVE_TERM), .run = {.faults = F(ISOLATE), .servers = 3, .liveness = true}},
    {SIM(DUPLICATES_PROPOSED)},
    {SIM(GAP_PROPOSED)},
    {SIM(LEASE_BY_WALL_CLOCK), .run = {.faults = F(CLOCK_JUMP)}},
    {SIM(NO_GRACE), .first_seed = 26},
    {SIM(HEARTBEAT_WITHOUT_QUORUM), .run = {.faults = F(MOUNT_CUT), .session_ms = 1000}},
    {SIM(BARRIER_WITHOUT_QUORUM), .run = {.faults = F(MOUNT_CUT), .session_ms = 1000}, .first_seed = 94},
    {SIM(STREAM_UNCOMMITTED)},
    {SIM(EPOCHS_NOT_DURABLE)},
    {SIM(WIPED_VOTER), .run = {.faults = F(ROTATE) | F(WIPE), .servers = 3}},
    {SIM(RENEWED_ON_ACK), .run = {.faults = F(MOUNT_PAUSE)}},
    {SIM(LEADER_ACKS_ALONE), .run = {.faults = F(MOUNT_CUT), .session_ms = 1000}, .first_seed = 86},
    {SIM(HEARTBEAT_NOT_HEARD)},
    {SIM(TTL_UNCHECKED)},
    {SIM(TTL_TRIED_ONCE), .run.liveness = true},
    {SIM(WAITERS_NOT_IN_SNAPSHOT)},
    {SIM(WAITER_HOLDS)},
    {STATE(READERS_IGNORED)},
    {STATE(QUEUE_JUMPED)},
    {STATE(LAST_FIRST)},
    {STATE(GRANTED_TWICE)},
    {STATE(NO_WAKE_UP)},
    {STATE(LOCKS_LEFT)},
    {STATE(EPHEMERAL_LEFT)},
    {STATE(TTL_BY_MTIME)},
    {STATE(NUMBERS_GO_ON)},
    {STATE(DRAFT_LEFT), .checker = "Leftover", .run.drafts = true},
    {SIM(PART_LOST), .checker = "Whole", .run.drafts = true},
    {HOLDS(MOVED_AWAY)},
    {HOLDS(NO_LEAVE)},
    {HOLDS(LET_GO)},
    {HOLDS(OTHER_NAME)},
    {HOLDS(CONTENT_AGAIN), .checker = "Cost"},
    {HOLDS(NO_BORDER), .checker = "Secret"},
    {HOLDS(NOTHING_MISSED), .checker = "Told"},
    {SIM(ATTACHED_BEHIND), .checker = "Position", .run.faults = F(CLOG) | F(ISOLATE) | F(LOSSY) | F(MOUNT_CUT)},
    {SIM(CROSSED_LISTING), .checker = "View"},
    {SIM(CHANGE_TOLD_TWICE), .checker = "Told"},
    {SIM(CHANGE_NOT_TOLD), .checker = "Told"},
    {SIM(SIBLINGS_SHOWN), .checker = "Secret"},
    {SIM(CONTENT_NOT_WITHHELD), .checker = "Secret"},
    {SIM(ALWAYS_WHOLE), .checker = "Cost"},
    {FILES(WRITER_MISSES_BUFFER), .checker = "OneFile"},
    {FILES(NOBODY_WAITS), .checker = "Rewrite"},
    {FILES(TRUNCATION_COMES_LAST), .checker = "Later"},
    {FILES(ONLY_OWN_BUFFERS), .checker = "Announced"},
    {FILES(END_MOVES_ON), .checker = "Reader"},
    {FILES(KILL_DROPS_ALL), .checker = "Killed"},
    {FILES(GROWTH_TRUNCATES), .checker = "Later"},
    {FILES(CLOSE_NOT_AWAITED), .checker = "Committed"},
    {FILES(ONLY_NAMED_FILE), .checker = "Announced"},
    {FILES(ATTR_FIRST), .checker = "Attributes"},
    {FILES(APPEND_ANNOUNCES), .checker = "Rewrite"},
    {FILES(READER_FOLLOWS), .checker = "Reader"},
    {FILES(TIME_OF_COMMIT), .checker = "Times"},
};
enum { BUGS = sizeof bugs / sizeof bugs[0] };

/* What the child that runs the seeds tells. */
struct report {
    uint64_t seed;
    char checker[24];
};

static struct report report;
static int report_to;

static void tell(void)
{
    ssize_t written = write(report_to, &report, sizeof report);
    _exit(written == (ssize_t)sizeof report ? 0 : 1);
}

/* An assertion of the code under test finds it as well. */
static void on_abort(int number)
{
    strcpy(report.checker, number == SIGABRT ? "an assertion" : number == SIGPROF ? "no end" : "a crash");
    tell();
}

/* A bug of the ensemble changes the whole run, so an invariant of views that fails then may have another cause. */
static bool is_found_by(const struct bug *bug, const char *checker)
{
    if (bug->checker)
        return strcmp(checker, bug->checker) == 0;
    return !bug->name || bug->subscriptions != VIEW_BUG_NONE || !strstr("View Kept Told Secret Cost", checker);
}

static void run_seeds(const struct bug *bug, uint64_t from, uint64_t count)
{
    struct outcome outcome;
    zab_planted = bug->zab;
    sim_planted = bug->sim;
    state_planted = bug->state;
    view_planted = bug->subscriptions;
    written_planted = bug->written;
    signal(SIGABRT, on_abort);
    signal(SIGSEGV, on_abort);
    signal(SIGPROF, on_abort);
    for (report.seed = from; report.seed < from + count; report.seed++) {
        struct cluster_options options = bug->run;
        options.seed = report.seed;
        options.liveness |= report.seed % 3 == 0 && !options.faults;
        options.duration_ms = options.liveness ? LIVENESS_RUN_MS : RUN_MS;
        setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_sec = RUN_S}, NULL);
        cluster_run(&options, &outcome);
        if (!outcome.failed || !is_found_by(bug, outcome.checker))
            continue;
        memcpy(report.checker, outcome.checker, sizeof report.checker);
        tell();
    }
    _exit(0);
}

/* Runs the seeds in a child, which a bug may crash. Returns whether one of them failed. */
static bool find_violation(const struct bug *bug, uint64_t from, uint64_t count, struct report *found)
{
    int ends[2];
    if (pipe(ends) != 0)
        abort();
    pid_t child = fork();
    if (child == 0) {
        report_to = ends[1];
        if (!freopen("/dev/null", "w", stderr))
            _exit(1);
        run_seeds(bug, from, count);
    }
    close(ends[1]);
    const bool failed = read(ends[0], found, sizeof *found) == (ssize_t)sizeof *found;
    close(ends[0]);
    waitpid(child, NULL, 0);
    return failed;
}

/* Returns whether the bug was found. A seed that also fails without the bug proves nothing. */
static bool try_bug(const struct bug *bug, uint64_t from, uint64_t count)
{
    struct report found, without;
    if (!find_violation(bug, from, count, &found)) {
        printf("%-28s NOT CAUGHT in %" PRIu64 " seeds\n", bug->name, count);
        return false;
    }
    if (find_violation(&(struct bug){.run = bug->run}, found.seed, 1, &without)) {
        printf("%-28s seed %" PRIu64 " FAILS WITHOUT THE BUG (faults %#x): %s\n", bug->name, found.seed,
               bug->run.faults, without.checker);
        return false;
    }
    printf("%-28s caught at seed %" PRIu64 " by %s\n", bug->name, found.seed, found.checker);
    return true;
}

int main(int argc, char **argv)
{
    static const struct option options[] = {{"plant", required_argument, NULL, 'p'},
                                            {"from", required_argument, NULL, 'f'},
                                            {"seeds", required_argument, NULL, 's'},
                                            {NULL, 0, NULL, 0}};
    const char *only = NULL;
    uint64_t from = 0, count = 1000;
    unsigned missed = 0, tried = 0;
    int option;
    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
        if (option == 'p')
            only = optarg;
        else if (option == 'f')
            from = strtoull(optarg, NULL, 10);
        else if (option == 's')
            count = strtoull(optarg, NULL, 10);
        else
            return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (size_t i = 0; i < BUGS; i++) {
        if (only && strcmp(only, bugs[i].name) != 0)
            continue;
        tried++;
        missed += !try_bug(&bugs[i], from ? from : number_max(bugs[i].first_seed, 1), count);
    }
    printf("%u planted bugs, %u not caught\n", tried, missed);
    return tried == 0 || missed > 0;
}
