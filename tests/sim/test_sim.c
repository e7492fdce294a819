/* A seed says all of a run: the same one gives the same trace, to the last event; another one another. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/sim/cluster.h"

enum { SEEDS = 4, DURATION_MS = 20000 };

static uint64_t hash_of(uint64_t seed, bool liveness)
{
    const struct cluster_options options = {
        .seed = seed, .duration_ms = DURATION_MS, .liveness = liveness, .files = true};
    struct outcome outcome;
    cluster_run(&options, &outcome);
    assert_true(outcome.counts.events > 1000);
    return outcome.hash;
}

static void same_seed_same_trace(void **state)
{
    uint64_t last = 0;
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        uint64_t hash = hash_of(seed, seed % 2 == 0);
        assert_true(hash == hash_of(seed, seed % 2 == 0));
        assert_true(hash != last);
        last = hash;
    }
}

/* Without faults there is one term, and nothing is unknown or refused once it has begun. */
static void without_faults_all_is_done(void **state)
{
    (void)state;
    for (unsigned servers = 3; servers <= 7; servers += 2) {
        const struct cluster_options options = {
            .seed = servers, .servers = servers, .duration_ms = 3 * DURATION_MS, .calm = true};
        struct outcome outcome;
        cluster_run(&options, &outcome);
        assert_false(outcome.failed);
        assert_int_equal(outcome.counts.leaders, 1);
        assert_int_equal(outcome.counts.unknown + outcome.counts.expiries, 0);
        assert_true(outcome.counts.written > 50 && outcome.counts.synced > 10);
    }
}

static void regions_keep_their_leader_for_ten_minutes(void **state)
{
    const struct cluster_options options = {
        .seed = 1, .servers = 3, .duration_ms = 10 * 60 * 1000, .calm = true, .regions = true};
    struct outcome outcome;
    (void)state;
    cluster_run(&options, &outcome);
    if (outcome.failed)
        fail_msg("%s: %s", outcome.checker, outcome.text);
    print_message("%d writes\n", (int)outcome.counts.written);
    assert_int_equal(outcome.counts.leaders, 1);
    assert_int_equal(outcome.counts.unknown + outcome.counts.refused + outcome.counts.expiries, 0);
    assert_true(outcome.counts.written > 500);
}

/* What waits for an end that stands still comes when that end's last stop says, be it earlier or later; in its order,
 * and nothing else with it. */
static void what_waits_moves_with_the_stop(void **state)
{
    struct cluster cluster = {.now_us = 1000};
    (void)state;
    for (unsigned i = 0; i < 6; i++) {
        event_add(&cluster, (struct event){.end = i % 2, .tag = i}, 100 - i);
        cluster.queue.heap[0].waits = cluster.queue.heap[0].end == 0; /* the newest is the first to come */
    }
    static const uint64_t stops_us[] = {5000, 2000, 9000};
    for (unsigned i = 0; i < 3; i++) {
        event_put_off(&cluster, 0, stops_us[i]);
        for (unsigned k = 0; k < 6; k++) {
            const struct event *event = &cluster.queue.heap[k];
            assert_true(event->at_us == (event->end == 0 ? stops_us[i] : 1000 + 100 - event->tag));
        }
        assert_int_equal(cluster.queue.heap[0].tag, 5);
    }
    free(cluster.queue.heap);
}

/* The checks of views are worth nothing unless the runs load, change and let go of views. */
static void views_are_used(void **state)
{
    struct cluster_counts sum = {0};
    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++) {
        const struct cluster_options options = {.seed = seed, .duration_ms = DURATION_MS, .large_files = seed == 1};
        struct outcome outcome;
        cluster_run(&options, &outcome);
        if (outcome.failed)
            fail_msg("seed %d: %s: %s", (int)seed, outcome.checker, outcome.text);
        sum.steps += outcome.counts.steps;
        sum.told += outcome.counts.told;
        sum.holds += outcome.counts.holds;
        sum.let_go += outcome.counts.let_go;
    }
    assert_true(sum.steps > 1000 && sum.told > 500 && sum.holds > 50 && sum.let_go > 5);
}

/* A replica with an empty disk gets the leader's log before it learns how much of it is committed. A snapshot is due by
 * then, but the replica has nothing to put into one. */
static void no_snapshot_before_the_first_entry_is_applied(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        const struct cluster_options options = {.seed = seed, .duration_ms = 1500, .snapshot_every = 1};
        struct outcome outcome;
        cluster_run(&options, &outcome);
        assert_false(outcome.failed);
    }
}

/* What was asked for before a revocation, and logged after it, is not done. */
static void grants_change_while_requests_are_under_way(void **state)
{
    uint64_t denied = 0;
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const struct cluster_options options = {.seed = seed, .duration_ms = DURATION_MS, .grants = true};
        struct outcome outcome;
        cluster_run(&options, &outcome);
        if (outcome.failed)
            fail_msg("seed %d: %s: %s", (int)seed, outcome.checker, outcome.text);
        denied += outcome.counts.denied;
    }
    print_message("%d seeds: %d requests denied\n", SEEDS, (int)denied);
    assert_true(denied > 50);
}

/* The leader of three postpones a refused write while a follower may be ahead. Each write still gets its answer. */
static void postponed_requests_are_answered(void **state)
{
    uint64_t postponed = 0;
    (void)state;
    for (uint64_t seed = 1; seed <= 25 * SEEDS && postponed < SEEDS; seed++) {
        const struct cluster_options options = {
            .seed = seed, .servers = 3, .duration_ms = 6 * DURATION_MS, .grants = true, .calm = true, .regions = true};
        struct outcome outcome;
        cluster_run(&options, &outcome);
        if (outcome.failed)
            fail_msg("seed %d: %s: %s", (int)seed, outcome.checker, outcome.text);
        assert_int_equal(outcome.counts.unknown, 0);
        postponed += outcome.counts.postponed;
    }
    assert_true(postponed >= SEEDS);
}

static bool has_met_all_drafts(const struct cluster_counts *sum)
{
    return sum->drafts > 50 && sum->resumed_drafts > 0 && sum->cut_drafts > 0;
}

/* Crashes and changes of the leader cut requests between their parts. */
static void drafts_are_used_and_cut(void **state)
{
    struct cluster_counts sum = {0};
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS || (seed <= 5 * SEEDS && !has_met_all_drafts(&sum)); seed++) {
        const struct cluster_options options = {.seed = seed, .duration_ms = DURATION_MS, .drafts = true};
        struct outcome outcome;
        cluster_run(&options, &outcome);
        if (outcome.failed)
            fail_msg("seed %d: %s: %s", (int)seed, outcome.checker, outcome.text);
        sum.drafts += outcome.counts.drafts;
        sum.resumed_drafts += outcome.counts.resumed_drafts;
        sum.cut_drafts += outcome.counts.cut_drafts;
    }
    print_message("%d drafts used, %d under a later leader, %d cut\n", (int)sum.drafts, (int)sum.resumed_drafts,
                  (int)sum.cut_drafts);
    assert_true(has_met_all_drafts(&sum));
}

/* The checks of open files are worth nothing unless programs get through, also across the death of a worker. */
static void open_files_are_used(void **state)
{
    struct cluster_counts sum = {0};
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const struct cluster_options options = {.seed = seed, .duration_ms = DURATION_MS, .files = true};
        struct outcome outcome;
        cluster_run(&options, &outcome);
        if (outcome.failed)
            fail_msg("seed %d: %s: %s", (int)seed, outcome.checker, outcome.text);
        sum.programs += outcome.counts.programs;
        sum.counted += outcome.counts.counted;
        sum.restored += outcome.counts.restored;
    }
    print_message("%d seeds: %d programs, %d steps of counters, %d descriptors restored\n", SEEDS, (int)sum.programs,
                  (int)sum.counted, (int)sum.restored);
    assert_true(sum.programs > 100 && sum.counted > 20 && sum.restored > 0);
}

/* The runs with small disks are worth nothing unless history is dropped and some disks become full all the same. */
static void small_disks_run_short(void **state)
{
    struct cluster_counts sum = {0};
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const struct cluster_options options = {.seed = seed, .duration_ms = DURATION_MS, .small_disks = true};
        struct outcome outcome;
        cluster_run(&options, &outcome);
        if (outcome.failed)
            fail_msg("seed %d: %s: %s", (int)seed, outcome.checker, outcome.text);
        sum.history_drops += outcome.counts.history_drops;
        sum.full_disks += outcome.counts.full_disks;
    }
    print_message("%d seeds: %d drops of history, %d full disks\n", SEEDS, (int)sum.history_drops, (int)sum.full_disks);
    assert_true(sum.history_drops > 10 && sum.full_disks > 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(same_seed_same_trace),
                                       cmocka_unit_test(without_faults_all_is_done),
                                       cmocka_unit_test(what_waits_moves_with_the_stop),
                                       cmocka_unit_test(regions_keep_their_leader_for_ten_minutes),
                                       cmocka_unit_test(postponed_requests_are_answered),
                                       cmocka_unit_test(views_are_used),
                                       cmocka_unit_test(drafts_are_used_and_cut),
                                       cmocka_unit_test(open_files_are_used),
                                       cmocka_unit_test(small_disks_run_short),
                                       cmocka_unit_test(no_snapshot_before_the_first_entry_is_applied),
                                       cmocka_unit_test(grants_change_while_requests_are_under_way)};
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
