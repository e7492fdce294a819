/* The rules of Zab that guard a founding, and a change of the voters. */
#include "tests/support/zab_guards.h"

/* --- founding --- */

static struct zab_message founding(struct zab_message message)
{
    message.fresh = true;
    return without_vote(message);
}

static void a_replica_with_a_history_founds_nothing(void **unused)
{
    (void)unused;
    start(usual_options());
    report(EVENT(LINK_DOWN, .peer = OBSERVER));
    receive(FOLLOWER, founding(vote(SELF)));
    receive(OTHER, founding(vote(SELF)));
    assert_int_equal(zab_role(core), ZAB_LOOKING);
    become_follower(voteless_options());
    receive(LEADER, MESSAGE(NEW_EPOCH, .epoch = TERM, .round = ATTEMPT, .fresh = true));
    assert_false(zab_voter(core));
}

static void all_founders_must_be_empty(void **unused)
{
    (void)unused;
    start(empty_options());
    report(EVENT(LINK_DOWN, .peer = OBSERVER));
    receive(FOLLOWER, founding(vote(SELF)));
    receive(OTHER, without_vote(vote(SELF)));
    assert_int_equal(zab_role(core), ZAB_LOOKING);
    receive(OTHER, founding(vote(SELF)));
    assert_int_equal(zab_role(core), ZAB_LEADING);
    receive(OTHER, INFO);
    assert_int_equal(zab_role(core), ZAB_LOOKING);
}

static void a_joining_replica_founds_nothing(void **unused)
{
    struct zab_options options = empty_options();
    (void)unused;
    options.joins = true;
    start(options);
    assert_false(own_vote.fresh);
    options.members = (const uint32_t[]){SELF};
    options.member_count = 1;
    create(options);
    wait_for_votes();
    assert_int_equal(zab_role(core), ZAB_LOOKING);
}

/* --- lists and peers --- */

static const struct zab_list other_voters = {{{SELF, 0}, {OTHER, 0}, {OBSERVER, 0}}, 3};

static struct zab_options changing_options(uint64_t zxid)
{
    struct zab_options options = usual_options();
    options.next = other_voters;
    options.next_zxid = zxid;
    return options;
}

static void a_change_ends_only_with_its_entry_or_its_commit(void **unused)
{
    (void)unused;
    accept_epoch(changing_options(LAST - 1));
    receive(LEADER, SYNC(TRUNC, LAST - 1));
    receive(LEADER, ENTRIES(LAST - 2, LAST - 1, LAST - 1, 1));
    receive(LEADER, MESSAGE(PING, .epoch = TERM, .last = LAST - 2));
    assert_false(zab_list_settled(core));
    accept_epoch(changing_options(LAST));
    receive(LEADER, SYNC(TRUNC, LAST - 1));
    assert_true(zab_list_settled(core));
}

/* With the core, FOLLOWER is a majority of only the old list, and OBSERVER of only the new one. OTHER is in both. */
static void each_phase_of_a_term_needs_both_lists(void **unused)
{
    (void)unused;
    for (uint32_t peer = FOLLOWER; peer <= OBSERVER; peer += OBSERVER - FOLLOWER) {
        start(changing_options(LAST));
        receive(OTHER, vote(SELF));
        wait_for_votes();
        expect_ignored(peer, INFO);
        receive(OTHER, INFO);
        expect_ignored(peer, PROMISE);
        receive(OTHER, PROMISE);
        expect_ignored(peer, IN_SYNC);
        receive(OTHER, IN_SYNC);
        assert_int_equal(zab_phase(core), ZAB_BROADCAST);
    }
}

static void a_question_in_a_change_needs_both_lists(void **unused)
{
    (void)unused;
    for (uint32_t peer = FOLLOWER; peer <= OBSERVER; peer += OBSERVER - FOLLOWER) {
        lead();
        synchronise(OTHER);
        synchronise(OBSERVER);
        write_entry(&other_voters);
        assert_false(zab_is_quorum_with(core, peer));
        const uint64_t ping = ask_barrier();
        expect_ignored(peer, MESSAGE(PONG, .epoch = TERM, .round = ping));
        receive(OTHER, MESSAGE(PONG, .epoch = TERM, .round = ping));
        assert_non_null(find_action(ZAB_BARRIER_DONE));
    }
}

static void only_the_same_voters_confirm_a_change(void **unused)
{
    (void)unused;
    create(changing_options(LAST - 1));
    zab_set_list(core, LAST, &other_voters);
    assert_true(zab_list_settled(core));
    create(changing_options(LAST - 1));
    zab_set_list(core, LAST, &(struct zab_list){{{SELF, 0}, {OTHER, 0}, {STRANGER, 0}}, 3});
    assert_false(zab_list_settled(core));
    create(changing_options(LAST - 1));
    zab_set_list(core, LAST, &(struct zab_list){{{SELF, 0}, {OTHER, 0}, {OBSERVER, STRANGER}}, 3});
    assert_false(zab_list_settled(core));
    zab_set_list(core, LAST, &other_voters);
    assert_false(zab_list_settled(core));
    create(purged_options());
    zab_set_list(core, LAST, &other_voters);
    assert_true(zab_list_settled(core));
}

static void only_a_linked_peer_of_a_started_core_is_heard(void **unused)
{
    const struct zab_message late = MESSAGE(VOTE, .role = ZAB_LOOKING, .round = 7);
    (void)unused;
    create(usual_options());
    report(EVENT(LINK_UP, .peer = FOLLOWER));
    expect_ignored(FOLLOWER, late);
    report(EVENT(TICK, .peer = 0));
    expect_ignored(OTHER, late);
    expect_ignored(STRANGER, late);
}

static void a_peer_that_is_forgotten_takes_no_other_along(void **unused)
{
    struct zab_peer_status peers[OBSERVER];
    (void)unused;
    start(usual_options());
    report(EVENT(LINK_UP, .peer = STRANGER));
    report(EVENT(LINK_DOWN, .peer = OBSERVER));
    assert_int_equal(zab_peers(core, peers, 1), 1);
    assert_int_equal(zab_peers(core, peers, OBSERVER), 3);
    assert_int_equal(peers[2].id, STRANGER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replica_with_a_history_founds_nothing),
        cmocka_unit_test(all_founders_must_be_empty),
        cmocka_unit_test(a_joining_replica_founds_nothing),
        cmocka_unit_test(a_change_ends_only_with_its_entry_or_its_commit),
        cmocka_unit_test(each_phase_of_a_term_needs_both_lists),
        cmocka_unit_test(a_question_in_a_change_needs_both_lists),
        cmocka_unit_test(only_the_same_voters_confirm_a_change),
        cmocka_unit_test(only_a_linked_peer_of_a_started_core_is_heard),
        cmocka_unit_test(a_peer_that_is_forgotten_takes_no_other_along),
    };
    return cmocka_run_group_tests(tests, NULL, free_all);
}
