/* sim - runs seeds of the cluster simulator. */
#include <getopt.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "tests/sim/faults.h"
#include "tests/support/seed.h"

static const char usage[] =
    "sim --seed N | --seeds FROM:COUNT | --count COUNT | --fresh COUNT  [OPTION]...\n"
    "Runs whole clusters in simulated time, each from one seed. Ends with 1, and the seed, at a violation.\n"
    "--count derives its seeds from PACT_SEED, and --fresh from the clock.\n"
    "The seed chooses what no option sets.\n"
    "  --replicas 3|5|7\n"
    "  --liveness      the faults end halfway, and then all must go on; every fifth seed of a range has this\n"
    "  --calm          no faults\n"
    "  --faults MASK   only these faults, in quick succession: a bit for each enum fault of faults.h\n"
    "  --members       the members change\n"
    "  --grants        most mounts have a key that may write or only read, in turns\n"
    "  --large         one directory has many megabytes\n"
    "  --small-disks   history soon fills the disks, and some are too small for the tree; a third of all seeds have "
    "this\n"
    "  --tiny-tables   the product's fixed tables have only a few places; a third of all seeds have this\n"
    "  --regions       the replicas are 160 ms apart, and lose 1 % of their packets\n"
    "  --slow          disks or links become slow and stay so, in place of all other faults\n"
    "  --scene N       as --slow, with this enum slow_scene of cluster.h\n"
    "  --combined      late links, snapshots, stalls, briefly full disks, crashes and changes of members at once,\n"
    "                  with --liveness\n"
    "  --ambushes      faults wait for promises, truncations, snapshots, barriers, expiries and changes of members,\n"
    "                  with --liveness\n"
    "  --no-files      no program uses open files\n"
    "  --session MS    the timeout of the mounts' sessions, 1000 to 8000\n"
    "  --duration MS\n"
    "  --jobs N\n"
    "  --trace         prints all that happens\n";

struct run {
    struct cluster_options options;
    uint64_t from, count;
    bool single, liveness, slow;
    unsigned jobs;
};

static volatile uint64_t current_seed;

static void on_fault(int number)
{
    char text[64];
    int len = snprintf(text, sizeof text, "seed %" PRIu64 ": ended by signal %d\n", current_seed, number);
    ssize_t written = write(STDOUT_FILENO, text, (size_t)len);
    (void)written;
    signal(number, SIG_DFL);
    raise(number);
}

static void add(struct cluster_counts *sum, const struct cluster_counts *one)
{
    uint64_t *to = (uint64_t *)sum;
    const uint64_t *from = (const uint64_t *)one;
    for (size_t i = 0; i < sizeof *sum / sizeof *to; i++)
        to[i] += from[i];
}

static void print_counts(uint64_t seeds, const struct cluster_counts *c, double seconds)
{
    printf("%" PRIu64 " seeds, %.1f ms each: %" PRIu64 " events, %" PRIu64 " terms, %" PRIu64
           " entries; writes %" PRIu64 " done, %" PRIu64 " unknown, %" PRIu64 " refused; %" PRIu64
           " synced reads; %" PRIu64 " crashes (%" PRIu64 " of power), %" PRIu64 " partitions, %" PRIu64
           " disks lost, %" PRIu64 " snapshots sent, %" PRIu64 " truncations, %" PRIu64
           " sessions expired; locks: %" PRIu64 " held at once, %" PRIu64 " granted to waiters; %" PRIu64
           " ephemerals gone, %" PRIu64 " TTLs; %" PRIu64 " moves of clients, with %" PRIu64 " locks and %" PRIu64
           " lost sessions; %" PRIu64 " changes of who votes; %" PRIu64 " denied; %" PRIu64 " drafts, %" PRIu64
           " resumed, %" PRIu64 " cut; views: %" PRIu64 " steps, %" PRIu64 " loaded, %" PRIu64 " changes told, %" PRIu64
           " holds, %" PRIu64 " let go; open files: %" PRIu64 " programs, %" PRIu64 " commits, %" PRIu64
           " counted, %" PRIu64 " restored; space: %" PRIu64 " drops of history, %" PRIu64 " full disks, %" PRIu64
           " snapshots not stored, %" PRIu64 " leaders full with entries to apply; %" PRIu64
           " readers overtaken by a snapshot; %" PRIu64 " ambushes\n",
           seeds, seconds * 1000 / (double)(seeds ? seeds : 1), c->events, c->leaders, c->entries, c->written,
           c->unknown, c->refused, c->synced, c->crashes, c->power_losses, c->partitions, c->wipes, c->snapshots,
           c->truncations, c->expiries, c->locked, c->granted, c->ephemerals, c->timed_out, c->moves, c->client_locks,
           c->client_expiries, c->changes, c->denied, c->drafts, c->resumed_drafts, c->cut_drafts, c->steps, c->reloads,
           c->told, c->holds, c->let_go, c->programs, c->commits, c->counted, c->restored, c->history_drops,
           c->full_disks, c->failed_installs, c->full_leaders, c->overtaken_readers, c->ambushes);
}

static bool run_one(const struct run *run, uint64_t seed, struct cluster_counts *sum)
{
    struct cluster_options options = run->options;
    struct outcome outcome;
    options.seed = current_seed = seed;
    /* The slow minority and the sequel have the most forms, and get a third of the seeds each. */
    if (run->slow && !options.slow)
        options.slow = seed % 3 == 0       ? SLOW_MINORITY
                       : seed % 3 == 1     ? SLOW_SEQUEL
                       : seed / 3 % 5 == 0 ? SLOW_STALLS
                                           : (enum slow_scene)(SLOW_DISKS + seed / 3 % 4);
    options.liveness = run->liveness || (!run->single && !run->slow && seed % 5 == 0);
    options.small_disks |= mix(seed) % 3 == 0 && !options.large_files && !options.calm;
    /* The time limits of slow and distant links need the real windows. */
    options.tiny_tables |= mix(seed + 3) % 3 == 0 && !options.slow && !options.regions;
    if (options.duration_ms == 0)
        options.duration_ms = options.ambushes ? AMBUSH_RUN_MS : options.liveness ? LIVENESS_RUN_MS : RUN_MS;
    cluster_run(&options, &outcome);
    add(sum, &outcome.counts);
    if (run->single)
        printf("trace hash %016" PRIx64 "\n", outcome.hash);
    if (!outcome.failed)
        return true;
    printf("seed %" PRIu64 "%s: %s is violated at %" PRIu64 ".%03" PRIu64 " ms: %s\n", seed,
           options.liveness ? " (--liveness)" : "", outcome.checker, outcome.at_us / MS, outcome.at_us % MS,
           outcome.text);
    return false;
}

/* Every jobs-th seed. */
static int run_share(const struct run *run, unsigned job)
{
    struct cluster_counts sum = {0};
    struct timespec begun, ended;
    uint64_t seeds = 0, failed = 0;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &begun);
    for (uint64_t i = job; i < run->count; i += run->jobs, seeds++)
        failed += !run_one(run, run->from + i, &sum);
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &ended);
    print_counts(seeds, &sum, (double)(ended.tv_sec - begun.tv_sec) + (double)(ended.tv_nsec - begun.tv_nsec) / 1e9);
    printf("%" PRIu64 " violations\n", failed);
    return failed != 0;
}

static int run_all(const struct run *run)
{
    int failed = 0, status;
    if (run->jobs == 1)
        return run_share(run, 0);
    for (unsigned job = 0; job < run->jobs; job++)
        if (fork() == 0) {
            int code = run_share(run, job);
            fflush(stdout);
            _exit(code);
        }
    while (wait(&status) > 0)
        failed |= !WIFEXITED(status) || WEXITSTATUS(status) != 0;
    return failed;
}

static bool parse_range(struct run *run, const char *text)
{
    char *end;
    run->from = strtoull(text, &end, 10);
    if (*end != ':')
        return false;
    run->count = strtoull(end + 1, &end, 10);
    return *end == '\0' && run->count > 0;
}

static bool parse_option(struct run *run, int option)
{
    switch (option) {
    case 's':
        run->single = true;
        run->from = strtoull(optarg, NULL, 10);
        run->count = 1;
        return true;
    case 'S':
        return parse_range(run, optarg);
    case 'C':
    case 'f':
        run->from = (option == 'f' ? (uint64_t)time(NULL) : first_seed()) * 1000;
        run->count = strtoull(optarg, NULL, 10);
        return run->count > 0;
    case 'r':
        run->options.servers = (unsigned)strtoul(optarg, NULL, 10);
        return run->options.servers == 3 || run->options.servers == 5 || run->options.servers == 7;
    case 'l':
        run->liveness = true;
        return true;
    case 'c':
        run->options.calm = true;
        return true;
    case 'm':
        run->options.members = true;
        return true;
    case 'g':
        run->options.grants = true;
        return true;
    case 'F':
        run->options.faults = (uint32_t)strtoul(optarg, NULL, 0);
        return run->options.faults != 0 && run->options.faults < 2u << DESERTION;
    case 'T':
        run->options.session_ms = (uint32_t)strtoul(optarg, NULL, 10);
        return run->options.session_ms >= LIMIT_SESSION_TIMEOUT_MIN_MS && run->options.session_ms <= 8000;
    case 'L':
        run->options.large_files = true;
        return true;
    case 'y':
        run->options.tiny_tables = true;
        return true;
    case 'D':
        run->options.small_disks = true;
        return true;
    case 'R':
        run->options.regions = true;
        return true;
    case 'w':
        run->slow = true;
        return true;
    case 'W':
        run->slow = true;
        run->options.slow = (enum slow_scene)strtoul(optarg, NULL, 10);
        return run->options.slow >= SLOW_MINORITY && run->options.slow <= SLOW_STALLS;
    case 'A':
        run->options.combined = run->liveness = true;
        return true;
    case 'B':
        run->options.ambushes = run->liveness = true;
        return true;
    case 'n':
        run->options.files = false;
        return true;
    case 'd':
        run->options.duration_ms = strtoull(optarg, NULL, 10);
        return run->options.duration_ms >= 1000;
    case 'j':
        run->jobs = (unsigned)strtoul(optarg, NULL, 10);
        return run->jobs >= 1 && run->jobs <= 64;
    case 't':
        run->options.trace = true;
        return true;
    default:
        return false;
    }
}

int main(int argc, char **argv)
{
    static const struct option options[] = {
        {"seed", required_argument, NULL, 's'},     {"seeds", required_argument, NULL, 'S'},
        {"fresh", required_argument, NULL, 'f'},    {"replicas", required_argument, NULL, 'r'},
        {"liveness", no_argument, NULL, 'l'},       {"calm", no_argument, NULL, 'c'},
        {"duration", required_argument, NULL, 'd'}, {"jobs", required_argument, NULL, 'j'},
        {"members", no_argument, NULL, 'm'},        {"grants", no_argument, NULL, 'g'},
        {"faults", required_argument, NULL, 'F'},   {"session", required_argument, NULL, 'T'},
        {"large", no_argument, NULL, 'L'},          {"regions", no_argument, NULL, 'R'},
        {"slow", no_argument, NULL, 'w'},           {"no-files", no_argument, NULL, 'n'},
        {"trace", no_argument, NULL, 't'},          {"small-disks", no_argument, NULL, 'D'},
        {"tiny-tables", no_argument, NULL, 'y'},    {"count", required_argument, NULL, 'C'},
        {"scene", required_argument, NULL, 'W'},    {"combined", no_argument, NULL, 'A'},
        {"ambushes", no_argument, NULL, 'B'},       {NULL, 0, NULL, 0},
    };
    struct run run = {.options.files = true, .jobs = 1};
    int option;
    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1)
        if (!parse_option(&run, option)) {
            fputs(usage, stderr);
            return 2;
        }
    if (run.count == 0 || optind != argc) {
        fputs(usage, stderr);
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    signal(SIGABRT, on_fault);
    signal(SIGSEGV, on_fault);
    printf("seed %" PRIu64 ", %" PRIu64 " in all\n", run.from, run.count);
    fflush(stdout);
    return run_all(&run);
}
