/* Each test fails without a rule of replica/zab on which safety depends, and which no scenario needs. The mutants of
 * tests/search/mutants have shown those rules. The core is replica 2 of the voters 1 to 3, and replica 4 observes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/zab/history.h"

enum { FOLLOWER = 1, SELF = 2, OTHER = 3, LEADER = 3, OBSERVER = 4, STRANGER = 9, TERM = 2, ATTEMPT = 1 };
#define LAST  ZXID(1, 5)
#define FIRST ZXID(TERM, 1) /* the first entry of the term */

#define MESSAGE(type, ...) ((struct zab_message){.kind = ZAB_##type, .voter = true, __VA_ARGS__})
#define EVENT(type, ...)   ((struct zab_event){.kind = ZAB_##type, __VA_ARGS__})

static struct zab *core;
static struct zab_update actions; /* of the last step */
static struct zab_message own_vote;
static uint64_t clock_now_ms;

/* --- steps --- */

static void report(struct zab_event event)
{
    event.now_ms = clock_now_ms;
    actions.count = 0;
    zab_step(core, &event, &actions);
    for (const struct zab_action *action = actions.list; action < actions.list + actions.count; action++)
        if (action->kind == ZAB_SEND && action->message.kind == ZAB_VOTE)
            own_vote = action->message;
}

static void receive(uint32_t peer, struct zab_message message)
{
    report(EVENT(RECEIVE, .peer = peer, .message = &message));
}

static struct zab_message without_vote(struct zab_message message)
{
    message.voter = false;
    return message;
}

static const struct zab_action *find_action(enum zab_action_kind kind)
{
    for (size_t i = 0; i < actions.count; i++)
        if (actions.list[i].kind == kind)
            return &actions.list[i];
    return NULL;
}

static bool has_sent(uint32_t peer, enum zab_message_kind kind)
{
    for (size_t i = 0; i < actions.count; i++)
        if (actions.list[i].kind == ZAB_SEND && actions.list[i].peer == peer && actions.list[i].message.kind == kind)
            return true;
    return false;
}

#define expect_ignored(peer, message) (receive(peer, message), assert_int_equal(actions.count, 0))
#define expect_refused(peer, message) (receive(peer, message), assert_non_null(find_action(ZAB_DROP)))

static void wait_for_votes(void)
{
    for (const uint64_t until_ms = clock_now_ms + ZAB_VOTE_MS + 1; clock_now_ms < until_ms; clock_now_ms++)
        report(EVENT(TICK, .peer = 0));
}

/* --- starts --- */

static struct zab_options usual_options(void)
{
    static const uint32_t voters[] = {FOLLOWER, SELF, OTHER};
    static const struct zab_run log = {1, 1, ZXID_COUNTER(LAST)};
    return (struct zab_options){.id = SELF,
                                .members = voters,
                                .member_count = 3,
                                .epochs = {.accepted = 1, .current = 1, .voter = true},
                                .runs = &log,
                                .run_count = 1};
}

static struct zab_options empty_options(void)
{
    return (struct zab_options){.id = SELF, .members = usual_options().members, .member_count = 3};
}

/* The whole history is a snapshot. */
static struct zab_options purged_options(void)
{
    struct zab_options options = usual_options();
    options.base = options.purged = LAST;
    options.run_count = 0;
    return options;
}

static void create(struct zab_options options)
{
    zab_free(core);
    core = zab_new(&options, clock_now_ms);
}

/* The tag of each peer's directory is the peer's id. */
static void start(struct zab_options options)
{
    create(options);
    for (uint32_t peer = FOLLOWER; peer <= OBSERVER; peer++)
        if (peer != SELF)
            report(EVENT(LINK_UP, .peer = peer, .token = peer));
    report(EVENT(TICK, .peer = 0));
}

static int free_all(void **unused)
{
    (void)unused;
    zab_free(core);
    core = NULL;
    zab_update_free(&actions);
    return 0;
}

static struct zab_message vote(uint32_t candidate)
{
    const uint64_t last = zab_last(core);
    return MESSAGE(VOTE, .role = ZAB_LOOKING, .round = own_vote.round, .vote = {candidate, ZXID_EPOCH(last), last});
}

/* --- the core leads --- */

#define INFO      MESSAGE(FOLLOWER_INFO, .epoch = 1, .round = ATTEMPT, .zxid = LAST)
#define PROMISE   MESSAGE(ACK_EPOCH, .epoch = 1, .round = ATTEMPT, .zxid = LAST, .fresh = true)
#define IN_SYNC   MESSAGE(ACK_NEW_LEADER, .epoch = TERM, .zxid = LAST)
#define ACK(last) MESSAGE(ACK, .epoch = TERM, .zxid = (last))

static void become_candidate(struct zab_options options)
{
    start(options);
    receive(FOLLOWER, vote(SELF));
    wait_for_votes();
    assert_int_equal(zab_role(core), ZAB_LEADING);
}

static void begin_to_synchronise(uint32_t peer)
{
    receive(peer, INFO);
    receive(peer, PROMISE);
    assert_true(has_sent(peer, ZAB_NEW_LEADER));
}

static void synchronise(uint32_t peer)
{
    begin_to_synchronise(peer);
    receive(peer, IN_SYNC);
    assert_true(has_sent(peer, ZAB_UP_TO_DATE));
}

static void lead(void)
{
    become_candidate(usual_options());
    synchronise(FOLLOWER);
}

static int try_to_propose(void)
{
    uint64_t zxid;
    int64_t stamp_ns;
    return zab_propose(core, (struct zab_clocks){0}, &zxid, &stamp_ns);
}

/* With `voters`, the entry makes those the list. */
static void write_entry(const struct zab_list *voters)
{
    assert_int_equal(try_to_propose(), ERR_OK);
    if (voters != NULL)
        zab_set_list(core, zab_last(core), voters);
    report(EVENT(DURABLE, .zxid = zab_last(core)));
}

/* Returns the number of the barrier's ping. */
static uint64_t ask_barrier(void)
{
    report(EVENT(BARRIER, .token = 1));
    assert_true(has_sent(FOLLOWER, ZAB_PING));
    return find_action(ZAB_SEND)->message.round;
}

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

/* --- the core follows --- */

#define NEW_EPOCH       MESSAGE(NEW_EPOCH, .epoch = TERM, .round = ATTEMPT)
#define SYNC(how, to)   MESSAGE(SYNC, .epoch = TERM, .round = ATTEMPT, .sync = ZAB_##how, .zxid = (to))
#define NEW_LEADER(end) MESSAGE(NEW_LEADER, .epoch = TERM, .zxid = (end))
#define UP_TO_DATE      MESSAGE(UP_TO_DATE, .epoch = TERM)
#define ENTRIES(after, from, to, n)                                                                                    \
    MESSAGE(ENTRIES, .epoch = TERM, .previous = (after), .first = (from), .last = (to), .count = (n))

static void become_follower(struct zab_options options)
{
    start(options);
    receive(FOLLOWER, vote(LEADER));
    receive(LEADER, vote(LEADER));
    wait_for_votes();
    assert_int_equal(zab_leader(core), LEADER);
}

static void accept_epoch(struct zab_options options)
{
    become_follower(options);
    receive(LEADER, NEW_EPOCH);
    assert_true(has_sent(LEADER, ZAB_ACK_EPOCH));
}

static void follow(struct zab_options options)
{
    accept_epoch(options);
    receive(LEADER, SYNC(DIFF, LAST));
    receive(LEADER, NEW_LEADER(LAST));
    receive(LEADER, UP_TO_DATE);
    assert_int_equal(zab_phase(core), ZAB_BROADCAST);
}

static struct zab_options voteless_options(void)
{
    struct zab_options options = usual_options();
    options.epochs.voter = false;
    return options;
}

static void stall_disk(void)
{
    zab_set_progress(core,
                     &(struct zab_progress){.sync_ms = SLOWER_MS, .syncing_ms = SLOWER_MS, .tolerates_stall = true});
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
        cmocka_unit_test(only_voters_choose_and_promise_an_epoch),
        cmocka_unit_test(a_promise_must_answer_the_invitation),
        cmocka_unit_test(answers_without_a_promise_do_not_prolong_the_discovery),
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
