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

#include "fs/mount/buffer/plant.h"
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
    const char *checker; /* Only this invariant counts as finding the bug. */
    const char *text;    /* If it is not NULL, the violation's text must contain it. */
    /* Some bugs show only under faults that rarely meet by chance. Their runs get those faults alone, so that a few
     * seeds find them however the product's timing changes. */
    struct cluster_options run;
    /* The search begins here, at a seed that is known to find the bug. If it no longer does, the search goes on. */
    uint64_t first_seed;
};

#define ZAB(bug, by)   .checker = (by), .name = "zab:" #bug, .zab = BUG_##bug
#define SIM(bug, by)   .checker = (by), .name = #bug, .sim = SIM_##bug
#define STATE(bug, by) .checker = (by), .name = "state:" #bug, .state = STATE_BUG_##bug
#define HOLDS(bug, by) .checker = (by), .name = "holds:" #bug, .subscriptions = VIEW_BUG_##bug
#define FILES(bug, by) .checker = (by), .name = "files:" #bug, .written = WRITTEN_BUG_##bug, .run.files = true
#define F(fault)       (1u << (fault))

/* A follower resets the link only to a leader that is silent. It keeps the link to a leader that it leaves for another
 * reason, so messages of an older term can still arrive. The late links of the combined scene bring such messages.
 * BUG_OLD_ENTRY is not among these bugs, because an assertion in history_append stops it before any check can. */
static const struct bug bugs[] = {
    {ZAB(ACK_BEFORE_FSYNC, "Durability"), .first_seed = 69},
    {ZAB(EPOCH_BEFORE_HISTORY, "Epochs"), .text = "history"},
    {ZAB(NEW_LEADER_EARLY, "Epochs"), .text = "history"},
    {ZAB(HISTORY_KEPT, "PrefixConsistency"), .first_seed = 7},
    {ZAB(OVER_TRUNCATION, "Log"), .first_seed = 7},
    {ZAB(UNDER_TRUNCATION, "PrefixConsistency"), .first_seed = 7},
    {ZAB(DUPLICATE_REFUSED, "Fatal"), .text = "INVALID"},
    {ZAB(OLD_COMMIT, "InitialHistory")},
    {ZAB(OLD_QUEUE, "PrimaryIntegrity")},
    {ZAB(ROLLOVER, "Leadership"), .first_seed = 10, .text = "two proposals"},
    {ZAB(LONELY_EPOCH, "Fatal"), .first_seed = 83, .text = "CORRUPT",
     .run = {.faults = F(ROTATE) | F(SPLIT) | F(ISOLATE)}},
    {ZAB(MINORITY, "Durability")},
    {ZAB(NON_VOTER, "Leadership"), .run = {.faults = F(ROTATE) | F(WIPE), .servers = 3}},
    {ZAB(LONELY_BARRIER, "Expiry"), .first_seed = 77, .run = {.faults = F(MOUNT_CUT), .session_ms = 1000}},
    {ZAB(NEW_LIST_ALONE, "Durability"), .first_seed = 16, .run.members = true},
    {ZAB(SECOND_CHANGE, "Durability"), .first_seed = 53, .run.members = true},
    {ZAB(EARLY_BEFORE_FSYNC, "Durability"), .run.servers = 3},
    {ZAB(EARLY_WITHOUT_VOTE, "Durability"), .run = {.members = true, .servers = 3}},
    {ZAB(EARLY_IN_MINORITY, "Durability"), .run.servers = 5},
    {ZAB(EARLY_IN_CHANGE, "Durability"), .run = {.members = true, .servers = 3}},
    {ZAB(BARRIER_AT_COMMIT, "Sync"), .run = {.faults = F(CLOG), .servers = 3}},
    {ZAB(ASKER_IN_MINORITY, "Sync"), .first_seed = 28, .run = {.faults = F(DESERTION), .servers = 5}},
    {ZAB(SLOW_LEADER_STAYS, "Bound"), .first_seed = 7, .run.slow = SLOW_MINORITY},
    {ZAB(NO_TIME_FOR_DISKS, "Elected"), .run.slow = SLOW_DISKS},
    {ZAB(ONLY_WHOLE_ENTRIES, "CatchUp"), .run.slow = SLOW_MEMBER},
    {ZAB(REMEMBERED_STALL, "Failover"), .first_seed = 211, .run.slow = SLOW_SEQUEL},
    {ZAB(WAITS_FOR_OWN_DISK, "Stall"), .run.slow = SLOW_STALLS},
    {ZAB(EARLY_IN_STALL, "Durability"), .run = {.slow = SLOW_STALLS, .servers = 3}},
    {ZAB(ANY_SNAPSHOT, "Log"), .text = "snapshot", .first_seed = 45, .run.combined = true},
    {SIM(READERS_SURVIVE_SNAPSHOT, "View"), .first_seed = 28, .run.combined = true},
    {SIM(NUMBERS_RESET_WHEN_FULL, "Liveness"), .first_seed = 84, .run.combined = true},
    {SIM(NO_LEASE, "Holders"), .run = {.slow = SLOW_SEQUEL, .holder_is_cut_off = true, .servers = 3}},
    {SIM(NO_STAND_IN, "Holders"), .first_seed = 525, .run.slow = SLOW_SEQUEL},
    {SIM(HEARTBEATS_WAIT, "Progress"), .first_seed = 10, .run.slow = SLOW_MOUNT},
    {SIM(LAG_NOT_TOLD, "Stale"), .first_seed = 76, .run.slow = SLOW_MEMBER},
    {SIM(PREDICTED_BEHIND, "Predicted"), .run = {.grants = true, .faults = F(CLOG), .servers = 3}},
    {SIM(SNAPSHOT_NOT_DURABLE, "Disk"), .first_seed = 7, .run = {.faults = F(WIPE) | F(POWER)}},
    {SIM(TRUNCATE_FAILURE_IGNORED, "PrefixConsistency"), .first_seed = 79,
     .run = {.faults = F(FULL_DISK) | F(ISOLATE)}},
    {SIM(NUMBERS_NOT_IN_SNAPSHOT, "Digest")},
    {SIM(NUMBERS_SURVIVE_TERM, "ExactlyOnce"), .run = {.faults = F(ISOLATE), .servers = 3, .liveness = true}},
    {SIM(DUPLICATES_PROPOSED, "ExactlyOnce")},
    {SIM(GAP_PROPOSED, "ExactlyOnce"), .first_seed = 7},
    {SIM(LEASE_BY_WALL_CLOCK, "Expiry"), .run = {.faults = F(CLOCK_JUMP)}},
    {SIM(NO_GRACE, "Expiry")},
    {SIM(HEARTBEAT_WITHOUT_QUORUM, "Expiry"), .first_seed = 9, .run = {.faults = F(MOUNT_CUT), .session_ms = 1000}},
    {SIM(BARRIER_WITHOUT_QUORUM, "Sync"), .first_seed = 89, .run = {.faults = F(MOUNT_CUT), .session_ms = 1000}},
    {SIM(EPOCHS_NOT_DURABLE, "Epochs"), .text = "has not saved"},
    {SIM(WIPED_VOTER, "Leadership"), .first_seed = 6, .run = {.faults = F(ROTATE) | F(WIPE), .servers = 3}},
    {SIM(RENEWED_ON_ACK, "Expiry"), .run = {.faults = F(MOUNT_PAUSE)}},
    {SIM(LEADER_ACKS_ALONE, "Expiry"), .first_seed = 85, .run = {.faults = F(MOUNT_CUT), .session_ms = 1000}},
    {SIM(HEARTBEAT_NOT_HEARD, "Expiry")},
    {SIM(TTL_UNCHECKED, "Ttl"), .first_seed = 32},
    {SIM(TTL_TRIED_ONCE, "Ttl"), .run.liveness = true},
    {SIM(WAITERS_NOT_IN_SNAPSHOT, "Digest")},
    {SIM(WAITER_HOLDS, "Exclusion")},
    {STATE(READERS_IGNORED, "Exclusion")},
    {STATE(QUEUE_JUMPED, "Queue")},
    {STATE(LAST_FIRST, "Queue")},
    {STATE(GRANTED_TWICE, "Queue")},
    {STATE(NO_WAKE_UP, "Queue")},
    {STATE(LOCKS_LEFT, "Queue")},
    {STATE(EPHEMERAL_LEFT, "Ephemerals")},
    {STATE(TTL_BY_MTIME, "Ttl")},
    {STATE(NUMBERS_GO_ON, "Moved"), .first_seed = 131},
    {STATE(DRAFT_LEFT, "Leftover"), .run.drafts = true},
    {SIM(PART_LOST, "Whole"), .run.drafts = true},
    {HOLDS(MOVED_AWAY, "View")},
    {HOLDS(NO_LEAVE, "Told")},
    {HOLDS(LET_GO, "Told")},
    {HOLDS(OTHER_NAME, "Told"), .first_seed = 6},
    {HOLDS(CONTENT_AGAIN, "Cost")},
    {HOLDS(NO_BORDER, "Secret")},
    {HOLDS(NOTHING_MISSED, "Told")},
    {SIM(ATTACHED_BEHIND, "Position"), .run.faults = F(CLOG) | F(ISOLATE) | F(LOSSY) | F(MOUNT_CUT)},
    {SIM(CROSSED_LISTING, "View")},
    {SIM(CHANGE_TOLD_TWICE, "Told")},
    {SIM(CHANGE_NOT_TOLD, "Told")},
    {SIM(SIBLINGS_SHOWN, "Secret")},
    {SIM(CONTENT_NOT_WITHHELD, "Secret")},
    {SIM(ALWAYS_WHOLE, "Cost")},
    {FILES(WRITER_MISSES_BUFFER, "OneFile")},
    {FILES(TIMER_TEARS, "Status"), .first_seed = 6},
    {FILES(ANNOUNCEMENT_TEARS, "Status")},
    {FILES(NOBODY_WAITS, "Rewrite")},
    {FILES(TRUNCATION_COMES_LAST, "Later")},
    {FILES(ONLY_OWN_BUFFERS, "Announced")},
    {FILES(END_MOVES_ON, "Reader")},
    {FILES(GROWTH_TRUNCATES, "Later")},
    {FILES(CLOSE_NOT_AWAITED, "Committed")},
    {FILES(ONLY_NAMED_FILE, "Announced")},
    {FILES(ATTR_FIRST, "Attributes")},
    {FILES(APPEND_ANNOUNCES, "Rewrite")},
    {FILES(READER_FOLLOWS, "Reader")},
    {FILES(TIME_OF_COMMIT, "Times")},
};
enum { BUGS = sizeof bugs / sizeof bugs[0] };

/* What the child that runs the seeds tells. */
struct report {
    uint64_t seed;
    char checker[24];
    char text[256];
    enum { FOUND, ABORTED } end;
};

static struct report report;
static int report_to;

static void tell(void)
{
    ssize_t written = write(report_to, &report, sizeof report);
    _exit(written == (ssize_t)sizeof report ? 0 : 1);
}

/* A bug may also trip an assertion or cause a crash, which shows nothing about the simulator's checks. */
static void on_abort(int number)
{
    strcpy(report.checker, number == SIGABRT ? "an assertion" : number == SIGPROF ? "no end" : "a crash");
    report.end = ABORTED;
    tell();
}

/* Without a bug, every violation counts. */
static bool is_found_by(const struct bug *bug, const struct outcome *outcome)
{
    return !bug->name ||
           (strcmp(outcome->checker, bug->checker) == 0 && (!bug->text || strstr(outcome->text, bug->text)));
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
        options.liveness |= options.combined || (report.seed % 3 == 0 && !options.faults);
        options.duration_ms = options.liveness ? LIVENESS_RUN_MS : RUN_MS;
        setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_sec = RUN_S}, NULL);
        cluster_run(&options, &outcome);
        if (!outcome.failed || !is_found_by(bug, &outcome))
            continue;
        memcpy(report.checker, outcome.checker, sizeof report.checker);
        snprintf(report.text, sizeof report.text, "%.200s", outcome.text);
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
    uint64_t seed = from;
    do {
        if (!find_violation(bug, seed, from + count - seed, &found)) {
            printf("%-28s NOT CAUGHT by %s in %" PRIu64 " seeds\n", bug->name, bug->checker, count);
            return false;
        }
        seed = found.seed + 1;
    } while (found.end == ABORTED);
    if (find_violation(&(struct bug){.run = bug->run}, found.seed, 1, &without)) {
        printf("%-28s seed %" PRIu64 " FAILS WITHOUT THE BUG (faults %#x): %s\n", bug->name, found.seed,
               bug->run.faults, without.checker);
        return false;
    }
    printf("%-28s caught at seed %" PRIu64 " by %s: %s\n", bug->name, found.seed, found.checker, found.text);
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
