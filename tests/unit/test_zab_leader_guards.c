/* The rules of Zab that keep a leader safe. */
#include "tests/support/zab_guards.h"

static void only_voters_choose_and_promise_an_epoch(void **unused)
{
    (void)unused;
    become_candidate(usual_options());
    expect_ignored(OTHER, without_vote(MESSAGE(FOLLOWER_INFO, .epoch = 7, .round = ATTEMPT)));
    assert_int_equal(zab_epoch(core), 1);
    receive(FOLLOWER, INFO);
    assert_int_equal(zab_epoch(core), 8);
    expect_ignored(OTHER, without_vote(PROMISE));
    assert_int_equal(zab_phase(core), ZAB_DISCOVERY);
}

static void a_promise_must_answer_the_invitation(void **unused)
{
    (void)unused;
    become_candidate(usual_options());
    receive(FOLLOWER, INFO);
    expect_ignored(FOLLOWER, MESSAGE(ACK_EPOCH, .epoch = 1, .round = ATTEMPT - 1, .zxid = LAST, .fresh = true));
    expect_ignored(FOLLOWER, MESSAGE(ACK_EPOCH, .epoch = 1, .round = ATTEMPT + 1, .zxid = LAST, .fresh = true));
    receive(FOLLOWER, PROMISE);
    expect_ignored(FOLLOWER, PROMISE);
    receive(OTHER, INFO);
    expect_refused(OTHER, MESSAGE(ACK_EPOCH, .epoch = 1, .round = ATTEMPT, .zxid = ZXID(TERM + 1, 1)));
}

/* The peer has accepted this epoch before, and asks again and again. Only a new epoch can get its promise. */
static void answers_without_a_promise_do_not_prolong_the_discovery(void **unused)
{
    (void)unused;
    become_candidate(usual_options());
    receive(FOLLOWER, INFO);
    const uint64_t until_ms = clock_now_ms + 2 * (uint64_t)ZAB_PHASE_MS;
    for (uint64_t attempt = ATTEMPT + 1; clock_now_ms < until_ms && zab_role(core) == ZAB_LEADING; attempt++) {
        receive(FOLLOWER, MESSAGE(FOLLOWER_INFO, .epoch = TERM, .round = attempt, .zxid = LAST));
        receive(FOLLOWER, MESSAGE(ACK_EPOCH, .epoch = 1, .round = attempt, .zxid = LAST));
        wait_for_votes();
    }
    assert_int_equal(zab_role(core), ZAB_LOOKING);
}

/* A leader that counted the old request would give up at the repeated vote. The follower's new request would then come
 * too late again, and so on for ever. */
static void a_peer_that_votes_again_asks_for_no_epoch(void **unused)
{
    (void)unused;
    start(usual_options());
    receive(FOLLOWER, INFO);
    receive(FOLLOWER, vote(SELF));
    wait_for_votes();
    assert_int_equal(zab_role(core), ZAB_LEADING);
    receive(FOLLOWER, vote(SELF));
    assert_int_equal(zab_role(core), ZAB_LEADING);
    synchronise(FOLLOWER);
}

static void epochs_do_not_wrap_around(void **unused)
{
    struct zab_options options = usual_options();
    (void)unused;
    become_candidate(options);
    expect_refused(OTHER, MESSAGE(FOLLOWER_INFO, .epoch = UINT32_MAX));
    options.epochs.accepted = UINT32_MAX - 1;
    become_candidate(options);
    receive(FOLLOWER, INFO);
    assert_non_null(find_action(ZAB_FATAL));
}

static void a_follower_that_begins_anew_ends_its_feed(void **unused)
{
    (void)unused;
    lead();
    begin_to_synchronise(OTHER);
    receive(OTHER, MESSAGE(ACK_EPOCH, .epoch = 1, .round = ATTEMPT + 1, .zxid = LAST - 1));
    assert_non_null(find_action(ZAB_UNFEED));
    receive(OTHER, INFO);
    assert_non_null(find_action(ZAB_UNFEED));
}

static void a_term_begins_only_with_its_whole_history_on_a_quorum(void **unused)
{
    (void)unused;
    become_candidate(usual_options());
    begin_to_synchronise(FOLLOWER);
    expect_ignored(FOLLOWER, MESSAGE(ACK_NEW_LEADER, .epoch = TERM, .zxid = LAST - 1));
    expect_ignored(FOLLOWER, MESSAGE(ACK_NEW_LEADER, .epoch = TERM - 1, .zxid = LAST));
    assert_int_equal(try_to_propose(), ERR_NO_QUORUM);
    report(EVENT(BARRIER, .token = 1));
    assert_int_equal(actions.count, 0);
    receive(FOLLOWER, IN_SYNC);
    expect_ignored(FOLLOWER, IN_SYNC);
}

static size_t count_snapshot_actions(uint32_t peer, uint64_t zxid)
{
    actions.count = 0;
    zab_snapshot_begun(core, peer, zxid, &actions);
    return actions.count;
}

static void a_snapshot_is_announced_once_and_before_its_acknowledgement(void **unused)
{
    (void)unused;
    become_candidate(purged_options());
    synchronise(FOLLOWER);
    for (uint32_t peer = OTHER; peer <= OBSERVER; peer++) {
        receive(peer, INFO);
        receive(peer, MESSAGE(ACK_EPOCH, .epoch = 1, .round = ATTEMPT, .zxid = ZXID(1, 2)));
    }
    expect_ignored(OTHER, IN_SYNC);
    assert_int_equal(count_snapshot_actions(OTHER, LAST), 2);
    assert_int_equal(count_snapshot_actions(OTHER, LAST), 0);
    count_snapshot_actions(OBSERVER, ZXID(1, 1));
    assert_non_null(find_action(ZAB_DROP));
}

static void only_a_synchronised_follower_of_this_term_commits(void **unused)
{
    (void)unused;
    lead();
    receive(FOLLOWER, ACK(FIRST)); /* The leader has no such entry yet. */
    begin_to_synchronise(OTHER);
    write_entry(NULL);
    receive(OTHER, ACK(FIRST));
    receive(FOLLOWER, MESSAGE(ACK, .epoch = TERM - 1, .zxid = FIRST));
    receive(FOLLOWER, MESSAGE(PONG, .epoch = TERM - 1, .zxid = FIRST));
    assert_int_equal(zab_committed(core), LAST);
    receive(FOLLOWER, ACK(FIRST));
    assert_int_equal(zab_committed(core), FIRST);
}

static void the_commit_point_stays_when_a_follower_leaves(void **unused)
{
    (void)unused;
    lead();
    synchronise(OTHER);
    write_entry(NULL);
    receive(FOLLOWER, ACK(FIRST));
    report(EVENT(LINK_DOWN, .peer = FOLLOWER));
    write_entry(NULL);
    assert_int_equal(zab_shown(core), FIRST);
}

static void only_a_synchronised_voter_is_a_quorum_with_the_leader(void **unused)
{
    (void)unused;
    lead();
    begin_to_synchronise(OTHER);
    synchronise(OBSERVER);
    assert_true(zab_is_quorum_with(core, FOLLOWER));
    assert_false(zab_is_quorum_with(core, OTHER));
    assert_false(zab_is_quorum_with(core, OBSERVER));
    assert_false(zab_is_quorum_with(core, STRANGER));
}

static void a_barrier_needs_the_pong_of_a_voter_of_this_term(void **unused)
{
    (void)unused;
    lead();
    const uint64_t ping = ask_barrier();
    expect_ignored(FOLLOWER, MESSAGE(PONG, .epoch = TERM, .round = ping + 1));
    expect_ignored(OTHER, MESSAGE(PONG, .epoch = TERM, .round = ping));
    receive(OTHER, without_vote(INFO));
    receive(OTHER, without_vote(PROMISE));
    expect_ignored(OTHER, without_vote(MESSAGE(PONG, .epoch = TERM, .round = ping)));
    receive(FOLLOWER, MESSAGE(PONG, .epoch = TERM, .round = ping));
    assert_non_null(find_action(ZAB_BARRIER_DONE));
}

static void expect_barrier_done(size_t index, uint64_t token, uint64_t zxid)
{
    assert_true(index < actions.count && actions.list[index].kind == ZAB_BARRIER_DONE);
    assert_int_equal(actions.list[index].token, token);
    assert_int_equal(actions.list[index].zxid, zxid);
}

static void each_barrier_gets_its_own_answer_after_a_later_ping(void **unused)
{
    (void)unused;
    lead();
    const uint64_t ping = ask_barrier();
    for (uint64_t token = 2; token <= 3; token++) {
        write_entry(NULL);
        receive(FOLLOWER, ACK(zab_last(core)));
        report(EVENT(BARRIER, .token = token));
    }
    receive(FOLLOWER, MESSAGE(PONG, .epoch = TERM, .round = ping));
    expect_barrier_done(0, 1, LAST);
    assert_int_equal(actions.list[1].kind, ZAB_SEND);
    receive(FOLLOWER, MESSAGE(PONG, .epoch = TERM, .round = ping + 1));
    expect_barrier_done(0, 2, FIRST);
    expect_barrier_done(1, 3, FIRST + 1);
}

static void a_change_needs_a_majority_of_each_list(void **unused)
{
    static const struct {
        struct zab_list voters;
        bool is_acknowledged;
    } changes[] = {{{{{SELF, 0}, {OTHER, 0}, {OBSERVER, 0}}, 3}, true},
                   {{{{FOLLOWER, 0}, {OTHER, 0}, {OBSERVER, 0}}, 3}, true},
                   {{{{SELF, 0}}, 1}, false},
                   {{{{SELF, 0}, {OTHER, STRANGER}}, 2}, true}};
    (void)unused;
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        lead();
        write_entry(&changes[i].voters);
        if (changes[i].is_acknowledged)
            receive(FOLLOWER, ACK(FIRST));
        assert_int_equal(zab_committed(core), LAST);
    }
}

static void a_voter_counts_with_the_directory_that_the_list_names(void **unused)
{
    struct zab_options options = usual_options();
    (void)unused;
    options.list = (struct zab_list){{{FOLLOWER, FOLLOWER}, {SELF, 0}, {OTHER, STRANGER}}, 3};
    become_candidate(options);
    expect_ignored(OTHER, INFO);
    synchronise(FOLLOWER);
    options.list = (struct zab_list){{{FOLLOWER, 0}, {SELF, STRANGER}, {OTHER, OTHER}}, 3};
    create(options);
    assert_false(zab_listed(core));
    options.tag = STRANGER;
    create(options);
    assert_true(zab_listed(core));
}

static void a_stalled_leader_does_not_count_its_own_disk(void **unused)
{
    (void)unused;
    lead();
    stall_disk();
    assert_int_equal(try_to_propose(), ERR_OK);
    receive(FOLLOWER, ACK(FIRST));
    assert_int_equal(zab_committed(core), LAST);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_voters_choose_and_promise_an_epoch),
        cmocka_unit_test(a_promise_must_answer_the_invitation),
        cmocka_unit_test(answers_without_a_promise_do_not_prolong_the_discovery),
        cmocka_unit_test(a_peer_that_votes_again_asks_for_no_epoch),
        cmocka_unit_test(epochs_do_not_wrap_around),
        cmocka_unit_test(a_follower_that_begins_anew_ends_its_feed),
        cmocka_unit_test(a_term_begins_only_with_its_whole_history_on_a_quorum),
        cmocka_unit_test(a_snapshot_is_announced_once_and_before_its_acknowledgement),
        cmocka_unit_test(only_a_synchronised_follower_of_this_term_commits),
        cmocka_unit_test(the_commit_point_stays_when_a_follower_leaves),
        cmocka_unit_test(only_a_synchronised_voter_is_a_quorum_with_the_leader),
        cmocka_unit_test(a_barrier_needs_the_pong_of_a_voter_of_this_term),
        cmocka_unit_test(each_barrier_gets_its_own_answer_after_a_later_ping),
        cmocka_unit_test(a_change_needs_a_majority_of_each_list),
        cmocka_unit_test(a_voter_counts_with_the_directory_that_the_list_names),
        cmocka_unit_test(a_stalled_leader_does_not_count_its_own_disk),
    };
    return cmocka_run_group_tests(tests, NULL, free_all);
}
