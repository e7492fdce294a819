/* Walks the table of replica/runtime/leader/members_rule.c with the product's replicas in simulated time. Each script
 * runs with several seeds, which choose the delays, the order of the starts and when snapshots are made. The last test
 * fails if no script has led to one of the rule's steps.
 *
 * `sim_test_members NAME SEED` traces one run. SEEDS=N runs more of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "replica/runtime/leader/members_rule.h"
#include "tests/sim/operator.h"
#include "tests/support/effort.h"

static uint64_t traced_seed;

/* --- ensembles to begin with --- */

static void found(struct cluster *cluster, const char *list)
{
    operator_start(cluster, list, list, PLAIN);
    expect_ensemble(cluster, list, NULL);
    operator_write(cluster, "kept");
}

static void add(struct cluster *cluster, const char *member, const char *list)
{
    operator_start(cluster, member, list, PLAIN);
    operator_change(cluster, MEMBER_ADD, member);
}

static void remove_member(struct cluster *cluster, const char *member)
{
    operator_change(cluster, MEMBER_REMOVE, member);
    operator_stop(cluster, member);
}

static void grow_one_to_three(struct cluster *cluster)
{
    found(cluster, "1");
    add(cluster, "2", "1 2");
    add(cluster, "3", "1 2 3");
    expect_ensemble(cluster, "1 2 3", "kept");
}

/* Half of the runs have a logged list of members. The others have only the ids with which the ensemble was created. */
static void any_three(struct cluster *cluster)
{
    if (cluster->options.seed % 2 == 0)
        grow_one_to_three(cluster);
    else
        found(cluster, "1 2 3");
}

/* --- an empty disk --- */

static void any_earlier_list_will_do(struct cluster *cluster)
{
    static const char *const lists[] = {"1", "1 2", "1 2 3", "1 2 3 4", "1 3 4", "1 3@5 4"};
    grow_one_to_three(cluster);
    add(cluster, "4", "1 2 3 4");
    remove_member(cluster, "2");
    operator_start(cluster, "5", "1 3@5 4", PLAIN);
    operator_change(cluster, MEMBER_REPLACE, "3@5"); /* The replaced replica goes on running. */
    for (size_t i = 0; i < 2 * sizeof lists / sizeof *lists; i++) {
        if (i % 2 == 1)
            operator_wipe(cluster, "1");
        operator_start(cluster, "1", lists[i / 2], PLAIN);
        expect_ensemble(cluster, "1 4 5", "kept");
    }
}

static void empty_founder_waits_for_members_of_an_earlier_release(struct cluster *cluster)
{
    grow_one_to_three(cluster);
    operator_start(cluster, "2 3", "1 2 3", EARLIER_RELEASE);
    operator_wipe(cluster, "1");
    operator_start(cluster, "1", "1", PLAIN);
    expect_waiting(cluster, "1");
    operator_start(cluster, "1", "1 2 3", PLAIN);
    expect_ensemble(cluster, "1 2 3", "kept");
}

static void founder_that_was_cut_off_ends_when_its_ensemble_calls(struct cluster *cluster)
{
    grow_one_to_three(cluster);
    operator_wipe(cluster, "1");
    operator_cut(cluster, "1", true);
    cluster->may_fork = true;
    operator_start(cluster, "1", "1", PLAIN);
    cluster_pass(cluster, SETTLE_MS);
    operator_cut(cluster, "1", false);
    expect_ended(cluster, 1, ERR_OTHER_CLUSTER);
    operator_start(cluster, "1", "1", PLAIN);
    expect_ended(cluster, 1, ERR_OTHER_CLUSTER);
    expect_ensemble(cluster, "2 3", "kept");
}

static void old_copy_of_the_founder_ends(struct cluster *cluster)
{
    found(cluster, "1");
    operator_copy(cluster, 1, 7);
    operator_start(cluster, "1", "1", PLAIN);
    add(cluster, "2", "1 2");
    add(cluster, "3", "1 2 3");
    operator_write(cluster, "later");
    operator_copy(cluster, 7, 1);
    operator_start(cluster, "1", "1", PLAIN);
    expect_ended(cluster, 1, ERR_OTHER_CLUSTER);
    expect_ensemble(cluster, "2 3", "later");
}

static void founder_that_stops_while_it_joins_does_not_lead(struct cluster *cluster)
{
    grow_one_to_three(cluster);
    for (unsigned ms = 100; ms < 400; ms += 10) {
        operator_wipe(cluster, "1");
        operator_start(cluster, "1", "1", PLAIN);
        cluster_pass(cluster, ms);
        operator_start(cluster, "1", "1", PLAIN);
        expect_ensemble(cluster, "1 2 3", "kept");
    }
}

static void three_empty_founders_do_not_found_again(struct cluster *cluster)
{
    found(cluster, "1 2 3");
    add(cluster, "4", "1 2 3 4");
    add(cluster, "5", "1 2 3 4 5");
    remove_member(cluster, "1");
    remove_member(cluster, "2");
    operator_wipe(cluster, "1 2 3");
    operator_start(cluster, "1 2 3", "1 2 3", PLAIN);
    expect_ensemble(cluster, "3 4 5", "kept");
}

static void newcomers_may_start_before_the_founder(struct cluster *cluster)
{
    operator_start(cluster, "2 3", "1 2 3", PLAIN);
    found(cluster, "1");
    operator_change(cluster, MEMBER_ADD, "2");
    operator_change(cluster, MEMBER_ADD, "3");
    expect_ensemble(cluster, "1 2 3", "kept");
}

/* The leader does not know yet that the observer is silent. A vote for the observer would end the majority. */
static void silent_observer_gets_no_vote(struct cluster *cluster)
{
    found(cluster, "1");
    operator_start(cluster, "2", "1 2", PLAIN);
    operator_add_observer(cluster, "2");
    cluster_pass(cluster, SETTLE_MS);
    operator_add_as_it_is_cut(cluster, "2");
    cluster_pass(cluster, SETTLE_MS);
    expect_ensemble(cluster, "1", "kept");
}

static void two_found_no_ensemble(struct cluster *cluster)
{
    operator_start(cluster, "1 2", "1 2", PLAIN);
    expect_waiting(cluster, "1 2");
}

/* --- a disk with an earlier list --- */

static void absent_member_makes_the_majority(struct cluster *cluster)
{
    any_three(cluster);
    operator_stop(cluster, "3");
    add(cluster, "4", "2 3 4");
    remove_member(cluster, "1");
    operator_write(cluster, "later");
    operator_stop(cluster, "2");
    operator_start(cluster, "3", chance(cluster, 500) ? "1 2 3" : "2 3 4", PLAIN);
    expect_ensemble(cluster, "3 4", "later");
}

static void absent_member_finds_the_others_on_new_machines(struct cluster *cluster)
{
    any_three(cluster);
    add(cluster, "4", "1 2 3 4");
    add(cluster, "5", "1 2 3 4 5");
    operator_stop(cluster, "3");
    operator_start(cluster, "6", "1@6 2 3 4 5", PLAIN);
    operator_change(cluster, MEMBER_REPLACE, "1@6");
    operator_start(cluster, "7", "1@6 2@7 3 4 5", PLAIN);
    operator_change(cluster, MEMBER_REPLACE, "2@7"); /* Both replaced replicas go on running. */
    operator_write(cluster, "later");
    operator_stop(cluster, "4 5");
    operator_start(cluster, "3", "1 2 3", PLAIN);
    expect_ensemble(cluster, "3 6 7", "later");
}

static void longer_list_alone_changes_no_members(struct cluster *cluster)
{
    found(cluster, "1 2 3");
    operator_start(cluster, "1 2 3 4 5", "1 2 3 4 5", PLAIN);
    operator_start(cluster, "1 2 3", "1 2 3 4 5", PLAIN);
    expect_waiting(cluster, "1 2 3");
    operator_start(cluster, "1", "1", PLAIN);
    expect_ended(cluster, 1, ERR_INVALID);
    operator_stop(cluster, "4 5");
    operator_start(cluster, "1 2 3", "1 2 3", PLAIN);
    expect_ensemble(cluster, "1 2 3", "kept");
}

/* --- --adopt --- */

static void move_all_disks(struct cluster *cluster)
{
    for (unsigned machine = 1; machine <= 3; machine++)
        operator_copy(cluster, machine, machine + 3);
}

static void all_addresses_change(struct cluster *cluster)
{
    grow_one_to_three(cluster);
    move_all_disks(cluster);
    operator_start(cluster, "4 5 6", "1@4 2@5 3@6", PLAIN);
    expect_ensemble(cluster, "4 5 6", "kept");
    expect_list(cluster, "1 2 3");
    operator_start(cluster, "4 5 6", "1@4 2@5 3@6", ADOPT);
    expect_ensemble(cluster, "4 5 6", "kept");
    expect_list(cluster, "1@4 2@5 3@6");
    for (unsigned machine = 1; machine <= 3; machine++)
        operator_copy(cluster, machine + 3, machine);
    operator_start(cluster, "1 2 3", "1 2 3", ADOPT);
    expect_ensemble(cluster, "1 2 3", "kept");
    expect_list(cluster, "1 2 3");
}

static void members_move_one_after_the_other(struct cluster *cluster)
{
    grow_one_to_three(cluster);
    operator_copy(cluster, 1, 4);
    operator_start(cluster, "4", "1@4 2@5 3", ADOPT);
    expect_ensemble(cluster, "2 3 4", "kept");
    expect_list(cluster, "1@4 2 3");
    operator_copy(cluster, 2, 5);
    operator_start(cluster, "5", "1@4 2@5 3", ADOPT);
    expect_ensemble(cluster, "3 4 5", "kept");
    expect_list(cluster, "1@4 2@5 3");
}

static void founders_adopt_their_first_list(struct cluster *cluster)
{
    found(cluster, "1 2 3");
    add(cluster, "4", "1 2 3 4");
    add(cluster, "5", "1 2 3 4 5");
    operator_stop(cluster, "1 2 3 4 5");
    operator_start(cluster, "1 2 3", "1 2 3", ADOPT);
    expect_ensemble(cluster, "1 2 3", "kept");
    expect_list(cluster, "1 2 3");
}

static void lone_founder_cannot_adopt_its_first_list(struct cluster *cluster)
{
    grow_one_to_three(cluster);
    operator_start(cluster, "1", "1", ADOPT);
    /* The other members are running, so this replica does not recover alone. */
    expect_ensemble(cluster, "1 2 3", "kept");
    operator_start(cluster, "1", "1", PLAIN);
    operator_stop(cluster, "2 3");
    operator_start(cluster, "1", "1", ADOPT);
    expect_waiting(cluster, "1");
    operator_start(cluster, "1", "1", ADOPT | RECOVER);
    expect_ensemble(cluster, "1", "kept");
    expect_list(cluster, "1");
}

static void minority_of_founders_adopts_no_other_ids(struct cluster *cluster)
{
    found(cluster, "1 2 3 4 5");
    operator_cut(cluster, "1 2", true);
    operator_start(cluster, "1", "1", ADOPT);
    expect_ended(cluster, 1, ERR_INVALID);
    operator_start(cluster, "1 2", "1 2 3", ADOPT);
    expect_waiting(cluster, "1 2");
    expect_ensemble(cluster, "3 4 5", "kept");
}

static void copy_under_a_new_id_needs_recover(struct cluster *cluster)
{
    any_three(cluster);
    operator_copy(cluster, 3, 7);
    operator_cut(cluster, "7", true);
    operator_start(cluster, "7", "7", ADOPT);
    expect_ensemble(cluster, "1 2", "kept");
    operator_stop(cluster, "1 2");
    operator_start(cluster, "7", "7", ADOPT | RECOVER);
    expect_ensemble(cluster, "7", "kept");
}

static void replaced_member_gets_no_vote_by_adopt(struct cluster *cluster)
{
    any_three(cluster);
    operator_stop(cluster, "3");
    operator_start(cluster, "4", "1 2 3@4", PLAIN);
    operator_change(cluster, MEMBER_REPLACE, "3@4");
    operator_cut(cluster, "1 3", true);
    operator_start(cluster, "1 3", "1 2 3", ADOPT);
    expect_waiting(cluster, "1 3");
    expect_ensemble(cluster, "2 4", "kept");
}

static void joining_member_gets_no_vote_by_adopt(struct cluster *cluster)
{
    grow_one_to_three(cluster);
    add(cluster, "4", "1 2 3 4");
    add(cluster, "5", "1 2 3 4 5");
    remove_member(cluster, "4");
    remove_member(cluster, "5");
    operator_change(cluster, MEMBER_ADD, "4");
    operator_change(cluster, MEMBER_ADD, "5");
    operator_cut(cluster, "1 4 5", true);
    operator_start(cluster, "1 4 5", "1 2 3 4 5", ADOPT);
    expect_waiting(cluster, "1 4 5");
}

static void only_voter_may_take_other_ids(struct cluster *cluster)
{
    found(cluster, "1");
    if (cluster->options.seed % 2 == 0) {
        add(cluster, "5", "1 5");
        remove_member(cluster, "5");
    }
    for (unsigned machine = 2; machine <= 4; machine++)
        operator_copy(cluster, 1, machine);
    cluster->may_fork = true; /* The voters change without an entry. */
    operator_start(cluster, "2 3 4", "2 3 4", ADOPT);
    expect_ensemble(cluster, "2 3 4", "kept");
}

static void one_founder_moves_alone(struct cluster *cluster)
{
    found(cluster, "1 2 3");
    operator_copy(cluster, 3, 4);
    operator_start(cluster, "4", "1 2 3@4", ADOPT);
    expect_ensemble(cluster, "1 2 4", "kept");
    expect_list(cluster, "1 2 3@4");
}

static void copies_are_adopted_once(struct cluster *cluster)
{
    any_three(cluster);
    operator_stop(cluster, "3");
    const uint64_t lost = operator_write(cluster, "lost");
    cluster->may_fork = true;
    operator_copy(cluster, 3, 1);
    operator_copy(cluster, 3, 2);
    operator_start(cluster, "1", "1 2 3", PLAIN);
    expect_ended(cluster, 1, ERR_INVALID);
    operator_start(cluster, "1 2", "1 2 3", ADOPT);
    operator_start(cluster, "3", "1 2 3", chance(cluster, 500) ? ADOPT : PLAIN);
    expect_ensemble(cluster, "1 2 3", "kept");
    expect_that(cluster, operator_write(cluster, "later") >> 32 > (lost >> 32) + 1000, "lost epochs are skipped");
    add(cluster, "4", "1 2 3 4");
    add(cluster, "5", "1 2 3 4 5");
    operator_stop(cluster, "3 4 5");
    operator_start(cluster, "1 2", "1 2 3", ADOPT);
    expect_waiting(cluster, "1 2");
}

static void copy_with_an_old_list_overrides_nothing(struct cluster *cluster)
{
    found(cluster, "1 2 5");
    add(cluster, "3", "1 2 3 5");
    remove_member(cluster, "5");
    operator_start(cluster, "6", "1 2@6 3", PLAIN);
    operator_change(cluster, MEMBER_REPLACE, "2@6");
    operator_stop(cluster, "2");
    operator_copy(cluster, 3, 1);
    operator_copy(cluster, 3, 6);
    operator_start(cluster, "3", "1 2 3 5", PLAIN);
    operator_start(cluster, "1", "1 2 5", ADOPT);
    expect_waiting(cluster, "1 3");
    operator_start(cluster, "6", "1 2@6 3", ADOPT);
    expect_ensemble(cluster, "1 3 6", "kept");
    expect_list(cluster, "1 2@6 3");
}

static void one_copy_and_the_survivor_are_a_majority(struct cluster *cluster)
{
    any_three(cluster);
    operator_wipe(cluster, "1 2");
    operator_copy(cluster, 3, 1);
    operator_start(cluster, "3", "1 2 3", PLAIN);
    operator_start(cluster, "1", "1 2 3", ADOPT);
    expect_ensemble(cluster, "1 3", "kept");
}

/* --- --recover --- */

static void survivor_recovers_once_and_grows(struct cluster *cluster)
{
    any_three(cluster);
    operator_stop(cluster, "2");
    const uint64_t lost = operator_write(cluster, "lost");
    operator_stop(cluster, "1 3");
    const char *list = chance(cluster, 500) ? "1 2 3" : "2";
    operator_start(cluster, "2", list, RECOVER);
    expect_ensemble(cluster, "2", "kept");
    expect_that(cluster, operator_write(cluster, "later") > lost, "zxids grow");
    operator_start(cluster, "1 3", "1 2 3", PLAIN);
    expect_ended(cluster, 1, ERR_OTHER_CLUSTER);
    expect_ended(cluster, 3, ERR_OTHER_CLUSTER);
    operator_wipe(cluster, "1 3");
    operator_start(cluster, "1 3", "1 2 3", RECOVER);
    operator_change(cluster, MEMBER_ADD, "1");
    operator_change(cluster, MEMBER_ADD, "3");
    expect_ensemble(cluster, "1 2 3", "later");
    operator_stop(cluster, "1 3");
    operator_start(cluster, "2", list, RECOVER);
    expect_waiting(cluster, "2");
    operator_stop(cluster, "2");
    operator_start(cluster, "3", "1 2 3", RECOVER);
    expect_waiting(cluster, "3");
    operator_start(cluster, "3", "1 2 3", PLAIN);
    operator_start(cluster, "3", "1 2 3", RECOVER);
    expect_ensemble(cluster, "3", "later");
}

static void survivor_recovers_beside_empty_members(struct cluster *cluster)
{
    any_three(cluster);
    operator_wipe(cluster, "2 3");
    operator_start(cluster, "1 2 3", "1 2 3", RECOVER_IN_FILE);
    expect_ensemble(cluster, "1", "kept");
    operator_change(cluster, MEMBER_ADD, "2");
    operator_change(cluster, MEMBER_ADD, "3");
    expect_ensemble(cluster, "1 2 3", "kept");
}

static void nobody_recovers_beside_a_majority(struct cluster *cluster)
{
    any_three(cluster);
    operator_start(cluster, "1", chance(cluster, 500) ? "1 2 3" : "1", RECOVER);
    expect_ended(cluster, 1, ERR_EXISTS);
    operator_start(cluster, "1", "1 2 3", RECOVER_IN_FILE);
    expect_ensemble(cluster, "1 2 3", "kept");
    operator_stop(cluster, "2 3");
    operator_start(cluster, "1", "1 2 3", RECOVER_IN_FILE);
    expect_waiting(cluster, "1");
}

static void survivor_with_later_entries_recovers(struct cluster *cluster)
{
    found(cluster, "1 2 3 4 5");
    operator_stop(cluster, "2");
    operator_write(cluster, "later");
    operator_stop(cluster, "3 4 5");
    operator_start(cluster, "2", chance(cluster, 500) ? "1 2 3 4 5" : "1 2", RECOVER);
    expect_ended(cluster, 2, ERR_EXISTS);
    operator_start(cluster, "1", "1 2 3 4 5", RECOVER);
    expect_ensemble(cluster, "1", "later");
}

static void copy_that_is_recovered_elsewhere_ends_nobody(struct cluster *cluster)
{
    any_three(cluster);
    add(cluster, "4", "1 2 3 4");
    operator_copy(cluster, 4, 7);
    operator_change(cluster, MEMBER_REMOVE, "4");
    operator_start(cluster, "7", "1 2 3 4@7", RECOVER);
    cluster_pass(cluster, SETTLE_MS);
    operator_stop(cluster, "7");
    expect_ensemble(cluster, "1 2 3", "kept");
}

/* --- --restore --- */

static void quick_restarts_leave_epochs_for_the_next_restore(struct cluster *cluster)
{
    found(cluster, "1");
    operator_back_up(cluster);
    operator_wipe(cluster, "1");
    operator_start(cluster, "1", "1", RESTORE);
    operator_write(cluster, "first");
    for (int i = 0; i < 30; i++) {
        operator_start(cluster, "1", "1", RESTORE);
        cluster_pass(cluster, (server_stalled_until(cluster->servers[0]) - cluster->now_us) / MS + 20);
    }
    const uint64_t last = operator_write(cluster, "last");
    operator_wipe(cluster, "1");
    operator_start(cluster, "1", "1", RESTORE);
    expect_that(cluster, operator_write(cluster, "later") > last, "zxids are above those before the restore");
}

static void restore_stays_while_its_file_changes(struct cluster *cluster)
{
    found(cluster, "1");
    operator_back_up(cluster);
    uint64_t last = operator_write(cluster, "lost");
    for (int round = 0; round < 2; round++) {
        operator_wipe(cluster, "1 2 3");
        operator_start(cluster, "1 2 3", "1 2 3", RESTORE);
        const uint64_t first = operator_write(cluster, "later");
        expect_that(cluster, first > last, "zxids are above those before the restore");
        operator_start(cluster, "1 2 3", "1 2 3", RESTORE);
        last = operator_write(cluster, "last");
    }
    operator_back_up(cluster);
    operator_write(cluster, "after");
    operator_stop(cluster, "2 3");
    operator_wipe(cluster, "1");
    operator_start(cluster, "1", "1 2 3", RESTORE);
    expect_waiting(cluster, "1");
    operator_start(cluster, "2 3", "1 2 3", RESTORE);
    expect_ensemble(cluster, "1 2 3", "after");
    operator_remove_backup();
    operator_wipe(cluster, "1");
    operator_start(cluster, "1", "1 2 3", RESTORE);
    expect_ensemble(cluster, "1 2 3", "after");
}

/* --- mounts: the invariant Members (check.h) is checked all the time --- */

static void idle_mounts_outlive_all_members(struct cluster *cluster)
{
    any_three(cluster);
    const uint64_t sessions[] = {operator_mount(cluster, 1), operator_mount(cluster, 2), operator_mount(cluster, 3)};
    add(cluster, "4", "1 2 3 4");
    remove_member(cluster, "1");
    add(cluster, "5", "2 3 4 5");
    remove_member(cluster, "2");
    add(cluster, "6", "3 4 5 6");
    remove_member(cluster, "3");
    expect_ensemble(cluster, "4 5 6", "kept");
    for (size_t i = 0; i < sizeof sessions / sizeof *sessions; i++)
        expect_session(cluster, sessions[i]);
}

/* The link to the replaced replica stays for a while, and no further list is logged until the new replica runs. */
static void idle_mount_learns_of_a_member_that_is_not_running_yet(struct cluster *cluster)
{
    any_three(cluster);
    const uint64_t session = operator_mount(cluster, 1);
    operator_change(cluster, MEMBER_REPLACE, "3@4");
    expect_list(cluster, "1 2 3@4");
    expect_session(cluster, session);
}

/* --- running --- */

struct script {
    void (*run)(struct cluster *cluster);
};

static void run_script(void **state)
{
    const char *more = getenv("SEEDS");
    const uint64_t first = traced_seed ? traced_seed : 1, count = traced_seed ? 1
                                                                  : more      ? strtoull(more, NULL, 10)
                                                                              : TIMES(4);
    for (uint64_t seed = first; seed < first + count; seed++) {
        const struct cluster_options options = {.seed = seed,
                                                .servers = SERVERS_MAX,
                                                .calm = true,
                                                .trace = traced_seed != 0,
                                                .script = ((const struct script *)*state)->run};
        struct outcome outcome;
        cluster_run(&options, &outcome);
        operator_remove_backup();
        if (outcome.failed)
            fail_msg("seed %d, at %d ms: %s", (int)seed, (int)(outcome.at_us / MS), outcome.text);
    }
}

static void every_step_was_taken(void **state)
{
    (void)state;
    for (enum rule_step step = STEP_MEMBER; step <= STEP_DECLINE; step++)
        if (!operator_saw_step(step))
            fail_msg("no script has led to step %d", step);
}

#define SCRIPT(function)                                                                                               \
    {                                                                                                                  \
        .name = #function, .test_func = run_script, .initial_state = &(struct script)                                  \
        {                                                                                                              \
            function                                                                                                   \
        }                                                                                                              \
    }

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {SCRIPT(any_earlier_list_will_do),
                                       SCRIPT(empty_founder_waits_for_members_of_an_earlier_release),
                                       SCRIPT(founder_that_was_cut_off_ends_when_its_ensemble_calls),
                                       SCRIPT(old_copy_of_the_founder_ends),
                                       SCRIPT(founder_that_stops_while_it_joins_does_not_lead),
                                       SCRIPT(three_empty_founders_do_not_found_again),
                                       SCRIPT(newcomers_may_start_before_the_founder),
                                       SCRIPT(silent_observer_gets_no_vote),
                                       SCRIPT(two_found_no_ensemble),
                                       SCRIPT(absent_member_makes_the_majority),
                                       SCRIPT(absent_member_finds_the_others_on_new_machines),
                                       SCRIPT(longer_list_alone_changes_no_members),
                                       SCRIPT(all_addresses_change),
                                       SCRIPT(members_move_one_after_the_other),
                                       SCRIPT(founders_adopt_their_first_list),
                                       SCRIPT(lone_founder_cannot_adopt_its_first_list),
                                       SCRIPT(minority_of_founders_adopts_no_other_ids),
                                       SCRIPT(copy_under_a_new_id_needs_recover),
                                       SCRIPT(replaced_member_gets_no_vote_by_adopt),
                                       SCRIPT(joining_member_gets_no_vote_by_adopt),
                                       SCRIPT(only_voter_may_take_other_ids),
                                       SCRIPT(one_founder_moves_alone),
                                       SCRIPT(copies_are_adopted_once),
                                       SCRIPT(copy_with_an_old_list_overrides_nothing),
                                       SCRIPT(one_copy_and_the_survivor_are_a_majority),
                                       SCRIPT(survivor_recovers_once_and_grows),
                                       SCRIPT(survivor_recovers_beside_empty_members),
                                       SCRIPT(nobody_recovers_beside_a_majority),
                                       SCRIPT(survivor_with_later_entries_recovers),
                                       SCRIPT(copy_that_is_recovered_elsewhere_ends_nobody),
                                       SCRIPT(quick_restarts_leave_epochs_for_the_next_restore),
                                       SCRIPT(restore_stays_while_its_file_changes),
                                       SCRIPT(idle_mounts_outlive_all_members),
                                       SCRIPT(idle_mount_learns_of_a_member_that_is_not_running_yet),
                                       cmocka_unit_test(every_step_was_taken)};
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    if (argc > 2)
        traced_seed = strtoull(argv[2], NULL, 10);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
