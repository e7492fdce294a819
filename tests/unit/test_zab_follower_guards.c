/* The rules of Zab that keep a follower safe. */
#include "tests/support/zab_guards.h"

static void a_stalled_follower_applies_only_what_is_committed_and_here(void **unused)
{
    (void)unused;
    follow(usual_options());
    receive(LEADER, ENTRIES(LAST, FIRST, FIRST + 1, 2));
    stall_disk();
    receive(LEADER, MESSAGE(PING, .epoch = TERM, .zxid = FIRST));
    assert_int_equal(zab_committed(core), FIRST);
    receive(LEADER, MESSAGE(PING, .epoch = TERM, .zxid = FIRST + 2));
    assert_int_equal(zab_committed(core), FIRST + 1);
}

static void no_epoch_below_the_promise_is_followed(void **unused)
{
    struct zab_options options = usual_options();
    (void)unused;
    options.epochs.accepted = TERM + 1;
    become_follower(options);
    receive(LEADER, NEW_EPOCH);
    assert_int_equal(zab_role(core), ZAB_LOOKING);
}

static void a_truncation_cuts_the_entries_that_are_not_synced(void **unused)
{
    (void)unused;
    follow(usual_options());
    receive(LEADER, ENTRIES(LAST, FIRST, FIRST, 1));
    report(EVENT(LINK_UP, .peer = LEADER, .token = LEADER));
    receive(FOLLOWER, vote(LEADER));
    receive(LEADER, vote(LEADER));
    wait_for_votes();
    receive(LEADER, MESSAGE(NEW_EPOCH, .epoch = TERM + 1, .round = ATTEMPT + 1));
    receive(LEADER, MESSAGE(SYNC, .epoch = TERM + 1, .round = ATTEMPT + 1, .sync = ZAB_TRUNC, .zxid = LAST));
    assert_non_null(find_action(ZAB_TRUNCATE));
    assert_int_equal(zab_last(core), LAST);
}

static void a_snapshot_is_installed_once(void **unused)
{
    (void)unused;
    accept_epoch(usual_options());
    receive(LEADER, SYNC(SNAP, LAST + 4));
    report(EVENT(SNAPSHOT_DONE, .zxid = LAST + 4));
    report(EVENT(SNAPSHOT_RECEIVED, .peer = LEADER, .zxid = LAST + 4));
    assert_null(find_action(ZAB_INSTALL_SNAPSHOT));
}

static void one_epoch_is_accepted_for_each_attempt(void **unused)
{
    (void)unused;
    become_follower(usual_options());
    expect_ignored(FOLLOWER, NEW_EPOCH);
    expect_ignored(LEADER, MESSAGE(NEW_EPOCH, .epoch = TERM, .round = ATTEMPT - 1));
    expect_ignored(LEADER, MESSAGE(SYNC, .round = ATTEMPT, .sync = ZAB_TRUNC, .zxid = LAST - 1));
    receive(LEADER, NEW_EPOCH);
    expect_ignored(LEADER, MESSAGE(NEW_EPOCH, .epoch = TERM + 1, .round = ATTEMPT));
}

static void only_one_sync_of_this_attempt_counts(void **unused)
{
    (void)unused;
    accept_epoch(usual_options());
    expect_ignored(LEADER, MESSAGE(SYNC, .epoch = TERM, .round = ATTEMPT - 1, .sync = ZAB_TRUNC, .zxid = LAST - 1));
    expect_ignored(LEADER, MESSAGE(SYNC, .epoch = TERM - 1, .round = ATTEMPT, .sync = ZAB_TRUNC, .zxid = LAST - 1));
    receive(LEADER, SYNC(DIFF, LAST));
    expect_ignored(LEADER, SYNC(TRUNC, LAST - 1));
    accept_epoch(usual_options());
    receive(LEADER, SYNC(SNAP, LAST + 4));
    expect_ignored(LEADER, SYNC(TRUNC, LAST - 1));
}

static void a_sync_must_fit_the_history(void **unused)
{
    const struct zab_message unfit[] = {SYNC(DIFF, LAST - 1), SYNC(TRUNC, LAST), SYNC(SNAP, LAST)};
    (void)unused;
    for (size_t i = 0; i < sizeof unfit / sizeof *unfit; i++) {
        accept_epoch(usual_options());
        expect_refused(LEADER, unfit[i]);
    }
}

static void nothing_is_taken_before_the_sync(void **unused)
{
    (void)unused;
    accept_epoch(usual_options());
    stall_disk();
    receive(LEADER, MESSAGE(PING, .epoch = TERM, .zxid = LAST));
    assert_int_equal(zab_committed(core), 0);
    expect_ignored(LEADER, ENTRIES(LAST, FIRST, FIRST, 1));
    expect_ignored(LEADER, UP_TO_DATE);
    expect_ignored(LEADER, NEW_LEADER(LAST));
    expect_ignored(LEADER, SYNC(DIFF, LAST));
}

static void a_leader_is_acknowledged_only_with_its_history(void **unused)
{
    (void)unused;
    accept_epoch(usual_options());
    receive(LEADER, SYNC(DIFF, LAST));
    expect_ignored(LEADER, NEW_LEADER(LAST + 4));
    expect_ignored(LEADER, NEW_LEADER(LAST));
    accept_epoch(usual_options());
    receive(LEADER, SYNC(SNAP, LAST + 4));
    expect_ignored(LEADER, NEW_LEADER(LAST));
}

static void only_the_announced_snapshot_puts_a_follower_in_step(void **unused)
{
    (void)unused;
    accept_epoch(usual_options());
    report(EVENT(SNAPSHOT_RECEIVED, .peer = LEADER));
    assert_int_equal(actions.count, 0);
    receive(LEADER, SYNC(SNAP, LAST + 4));
    report(EVENT(SNAPSHOT_DONE, .zxid = LAST + 3));
    assert_int_equal(zab_role(core), ZAB_LOOKING);
    accept_epoch(usual_options());
    receive(LEADER, SYNC(SNAP, LAST + 4));
    report(EVENT(LINK_DOWN, .peer = LEADER));
    report(EVENT(SNAPSHOT_DONE, .zxid = LAST + 4));
    assert_int_equal(own_vote.zxid, LAST + 4);
}

static void a_follower_begins_to_serve_once_and_proposes_nothing(void **unused)
{
    (void)unused;
    follow(usual_options());
    expect_ignored(LEADER, UP_TO_DATE);
    assert_int_equal(try_to_propose(), ERR_NO_QUORUM);
}

static void entries_must_continue_the_history(void **unused)
{
    const struct zab_message unfit[] = {
        ENTRIES(LAST, LAST + 1, LAST + 2, 1), ENTRIES(LAST, LAST + 1, FIRST, (uint32_t)(FIRST - LAST)),
        ENTRIES(LAST, LAST + 2, LAST + 2, 1), ENTRIES(LAST, ZXID(TERM + 1, 1), ZXID(TERM + 1, 1), 1),
        ENTRIES(LAST - 2, FIRST, FIRST, 1)};
    (void)unused;
    for (size_t i = 0; i < sizeof unfit / sizeof *unfit; i++) {
        follow(usual_options());
        expect_refused(LEADER, unfit[i]);
    }
}

static void entries_may_overlap_only_with_the_same_entries(void **unused)
{
    (void)unused;
    follow(usual_options());
    expect_ignored(LEADER, ENTRIES(LAST - 2, LAST - 1, LAST - 1, 1));
    receive(LEADER, ENTRIES(LAST - 2, LAST - 1, LAST + 1, 3));
    assert_int_equal(find_action(ZAB_APPEND)->skip, 2);
    receive(LEADER, ENTRIES(LAST + 1, FIRST, FIRST, 1));
    expect_refused(LEADER, ENTRIES(LAST + 1, LAST + 2, LAST + 2, 1));
    follow(usual_options());
    receive(LEADER, ENTRIES(LAST, FIRST, FIRST, 1));
    expect_refused(LEADER, ENTRIES(LAST - 1, LAST, LAST + 1, 2));
    follow(purged_options());
    expect_ignored(LEADER, ENTRIES(LAST - 2, LAST - 1, LAST - 1, 1));
    receive(LEADER, ENTRIES(LAST, FIRST, FIRST, 1));
    expect_refused(LEADER, ENTRIES(LAST - 2, LAST - 1, LAST + 1, 3));
}

static void a_sync_of_the_disk_counts_only_within_the_history(void **unused)
{
    (void)unused;
    follow(usual_options());
    report(EVENT(DURABLE, .zxid = LAST + 4));
    report(EVENT(DURABLE, .zxid = LAST - 1));
    assert_int_equal(actions.count, 0);
    assert_int_equal(zab_durable(core), LAST);
}

static void a_full_disk_lowers_the_commit_point_and_never_raises_it(void **unused)
{
    (void)unused;
    follow(usual_options());
    report(EVENT(WITHDRAWN, .zxid = LAST));
    assert_int_equal(zab_committed(core), 0);
    follow(usual_options());
    receive(LEADER, ENTRIES(LAST, FIRST, FIRST, 1));
    stall_disk();
    receive(LEADER, MESSAGE(PING, .epoch = TERM, .zxid = FIRST));
    assert_int_equal(zab_committed(core), FIRST);
    report(EVENT(WITHDRAWN, .zxid = LAST));
    assert_int_equal(zab_committed(core), LAST);
}

static void a_vote_that_comes_after_the_term_acknowledges_nothing(void **unused)
{
    (void)unused;
    follow(voteless_options());
    report(EVENT(LINK_DOWN, .peer = LEADER));
    report(EVENT(NAMED, .peer = 0));
    assert_true(own_vote.voter);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stalled_follower_applies_only_what_is_committed_and_here),
        cmocka_unit_test(no_epoch_below_the_promise_is_followed),
        cmocka_unit_test(a_truncation_cuts_the_entries_that_are_not_synced),
        cmocka_unit_test(a_snapshot_is_installed_once),
        cmocka_unit_test(one_epoch_is_accepted_for_each_attempt),
        cmocka_unit_test(only_one_sync_of_this_attempt_counts),
        cmocka_unit_test(a_sync_must_fit_the_history),
        cmocka_unit_test(nothing_is_taken_before_the_sync),
        cmocka_unit_test(a_leader_is_acknowledged_only_with_its_history),
        cmocka_unit_test(only_the_announced_snapshot_puts_a_follower_in_step),
        cmocka_unit_test(a_follower_begins_to_serve_once_and_proposes_nothing),
        cmocka_unit_test(entries_must_continue_the_history),
        cmocka_unit_test(entries_may_overlap_only_with_the_same_entries),
        cmocka_unit_test(a_sync_of_the_disk_counts_only_within_the_history),
        cmocka_unit_test(a_full_disk_lowers_the_commit_point_and_never_raises_it),
        cmocka_unit_test(a_vote_that_comes_after_the_term_acknowledges_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, free_all);
}
