/* Cases that random runs rarely reach, such as a candidate that is late, slow or nearly deaf. Each test tells one core,
 * message by message, what its two peers say. So no change of the timing can lead a test past its case. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/zab/history.h"

enum { WORSE = 1, SELF = 2, BETTER = 3, TERM = 2, SLOW_MS = 2000 };
#define LAST ZXID(1, 5)

static struct zab *zab;
static struct zab_update update;
static uint64_t now_ms;
static uint32_t peers_sync_ms;

static void step(struct zab_event event)
{
    event.now_ms = now_ms;
    zab_step(zab, &event, &update);
}

static void pass_time(uint64_t ms)
{
    for (; ms > 0; ms--, now_ms++)
        step((struct zab_event){.kind = ZAB_TICK});
}

static void hear(uint32_t peer, struct zab_message message)
{
    message.voter = true;
    message.sync_ms = peers_sync_ms;
    step((struct zab_event){.kind = ZAB_RECEIVE, .peer = peer, .message = &message});
}

static struct zab_message last_sent(enum zab_message_kind kind)
{
    struct zab_message last = {0};
    for (size_t i = 0; i < update.count; i++)
        if (update.list[i].kind == ZAB_SEND && update.list[i].message.kind == kind)
            last = update.list[i].message;
    return last;
}

static struct zab_message vote_for(uint32_t candidate, uint64_t zxid)
{
    return (struct zab_message){
        .kind = ZAB_VOTE, .role = ZAB_LOOKING, .round = last_sent(ZAB_VOTE).round, .vote = {candidate, 1, zxid}};
}

/* With epoch 0, the core has no history. */
static void start_in_epoch(uint32_t epoch, bool is_voter)
{
    const struct zab_options options = {.id = SELF,
                                        .members = (uint32_t[]){WORSE, SELF, BETTER},
                                        .member_count = 3,
                                        .epochs = {.accepted = epoch, .current = epoch, .voter = is_voter},
                                        .runs = &(struct zab_run){1, 1, ZXID_COUNTER(LAST)},
                                        .run_count = epoch ? 1 : 0};
    peers_sync_ms = 0;
    zab = zab_new(&options, now_ms);
    step((struct zab_event){.kind = ZAB_LINK_UP, .peer = WORSE});
    step((struct zab_event){.kind = ZAB_LINK_UP, .peer = BETTER});
    pass_time(1);
}

static int start_core(void **unused)
{
    (void)unused;
    start_in_epoch(1, true);
    return 0;
}

static int free_core(void **unused)
{
    (void)unused;
    zab_free(zab);
    zab_update_free(&update);
    return 0;
}

/* One peer's vote decides the election, while the other peer says nothing. */
static void elect(uint32_t voter, uint32_t candidate, uint64_t zxid)
{
    hear(voter, vote_for(candidate, zxid));
    pass_time(ZAB_VOTE_MS + 1);
    assert_int_equal(zab_leader(zab), candidate);
}

static void promise(uint32_t peer, uint64_t zxid)
{
    hear(peer, (struct zab_message){.kind = ZAB_FOLLOWER_INFO, .epoch = 1, .zxid = zxid});
    hear(peer, (struct zab_message){.kind = ZAB_ACK_EPOCH, .epoch = 1, .zxid = zxid, .fresh = true});
}

static void establish(uint64_t acknowledged)
{
    elect(WORSE, SELF, LAST);
    for (uint32_t peer = WORSE; peer <= BETTER; peer += BETTER - WORSE) {
        promise(peer, LAST);
        hear(peer, (struct zab_message){.kind = ZAB_ACK_NEW_LEADER, .epoch = TERM, .zxid = acknowledged});
    }
    assert_int_equal(zab_phase(zab), ZAB_BROADCAST);
}

static void follow(void)
{
    static const enum zab_message_kind kinds[] = {ZAB_NEW_EPOCH, ZAB_SYNC, ZAB_NEW_LEADER, ZAB_UP_TO_DATE};
    if (!zab_voter(zab))
        hear(WORSE, vote_for(BETTER, LAST));
    elect(BETTER, BETTER, LAST);
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        hear(BETTER, (struct zab_message){.kind = kinds[i], .epoch = TERM, .round = 1, .sync = ZAB_DIFF, .zxid = LAST});
    assert_int_equal(zab_phase(zab), ZAB_BROADCAST);
}

/* --- a better candidate comes late --- */

static void a_follower_leaves_a_candidate_that_votes_for_another(void **unused)
{
    (void)unused;
    elect(WORSE, WORSE, LAST + 1);
    hear(WORSE, vote_for(WORSE, LAST + 1));
    assert_int_equal(zab_role(zab), ZAB_FOLLOWING);
    hear(WORSE, vote_for(BETTER, LAST + 1));
    assert_int_equal(zab_role(zab), ZAB_LOOKING);
}

static void a_candidate_gives_up_when_its_voter_finds_a_better_one(void **unused)
{
    (void)unused;
    elect(WORSE, SELF, LAST);
    hear(WORSE, vote_for(SELF, LAST));
    assert_int_equal(zab_role(zab), ZAB_LEADING);
    hear(WORSE, vote_for(BETTER, LAST));
    assert_int_equal(zab_role(zab), ZAB_LOOKING);
}

/* --- the best candidate cannot lead --- */

/* The replica that has resigned does not stand, so each further election would end in the same way. Its promise must
 * not count, because its longer log may be committed. */
static void a_resigned_leader_with_the_longest_log_ends_no_discovery(void **unused)
{
    (void)unused;
    struct zab_message abstention = vote_for(0, 0);
    abstention.stands_back = true;
    hear(BETTER, abstention);
    elect(WORSE, SELF, LAST);
    promise(BETTER, LAST + 1);
    assert_int_equal(zab_phase(zab), ZAB_DISCOVERY);
    promise(WORSE, LAST);
    assert_int_equal(zab_phase(zab), ZAB_SYNCHRONISATION);
}

static void expect_election_without_the_best(void)
{
    hear(WORSE, vote_for(WORSE, LAST));
    hear(BETTER, vote_for(BETTER, LAST));
    elect(WORSE, SELF, LAST);
    hear(BETTER, vote_for(BETTER, LAST));
    assert_int_equal(zab_role(zab), ZAB_LEADING);
}

static void a_candidate_that_fell_silent_is_not_elected_again(void **unused)
{
    (void)unused;
    elect(BETTER, BETTER, LAST);
    pass_time(ZAB_SILENCE_MS + 1);
    step((struct zab_event){.kind = ZAB_LINK_UP, .peer = BETTER});
    expect_election_without_the_best();
}

static void a_candidate_behind_a_slow_link_is_not_elected(void **unused)
{
    (void)unused;
    zab_set_slow_link(zab, BETTER, true);
    expect_election_without_the_best();
}

static void such_a_candidate_is_elected_if_the_quorum_needs_it(void **unused)
{
    (void)unused;
    zab_set_slow_link(zab, BETTER, true);
    step((struct zab_event){.kind = ZAB_LINK_DOWN, .peer = WORSE});
    elect(BETTER, BETTER, LAST);
}

/* --- all disks are slow --- */

/* The voters have not synced yet, so they seem fast to each candidate in turn. */
static void only_the_first_candidate_gives_way_for_its_disk(void **unused)
{
    (void)unused;
    hear(BETTER, vote_for(SELF, LAST));
    elect(WORSE, SELF, LAST);
    assert_false(zab_is_worth_waiting_for(zab, SLOW_MS, SLOW_MS));
    pass_time(SLOW_MS);
    elect(WORSE, SELF, LAST);
    assert_true(zab_is_worth_waiting_for(zab, SLOW_MS, SLOW_MS));
}

static void answer_pings(void)
{
    for (int i = 0; i < 3; i++) {
        const struct zab_message pong = {.kind = ZAB_PONG, .epoch = TERM, .round = last_sent(ZAB_PING).round};
        hear(WORSE, pong);
        hear(BETTER, pong);
        pass_time(ZAB_PING_MS);
    }
}

static void a_slow_leader_resigns_only_for_followers_that_sync_faster(void **unused)
{
    (void)unused;
    peers_sync_ms = SLOW_MS;
    establish(LAST);
    zab_set_progress(zab, &(struct zab_progress){.delay_ms = SLOW_MS, .sync_ms = SLOW_MS});
    answer_pings();
    assert_int_equal(zab_role(zab), ZAB_LEADING);
    peers_sync_ms = 1;
    answer_pings();
    assert_int_equal(zab_role(zab), ZAB_LOOKING);
}

/* --- the own disk stalls --- */

#define FIRST ZXID(TERM, 1)

static void stall(void)
{
    zab_set_progress(zab, &(struct zab_progress){.sync_ms = SLOW_MS, .syncing_ms = SLOW_MS, .tolerates_stall = true});
}

static void a_stalled_leader_commits_nothing_beyond_its_history(void **unused)
{
    (void)unused;
    establish(ZXID(TERM, 9));
    stall();
    pass_time(1);
    assert_int_equal(zab_committed(zab), LAST);
}

static void follow_and_stall_in_two_entries(void)
{
    follow();
    hear(BETTER,
         (struct zab_message){
             .kind = ZAB_ENTRIES, .epoch = TERM, .previous = LAST, .first = FIRST, .last = FIRST + 1, .count = 2});
    assert_int_equal(zab_last(zab), FIRST + 1);
    stall();
}

/* The leader says that the others have both entries, and which entry has made its list of voters. */
static uint64_t committed_after_ping(uint64_t list_zxid)
{
    hear(BETTER, (struct zab_message){.kind = ZAB_PING, .epoch = TERM, .zxid = FIRST + 1, .last = list_zxid});
    return zab_committed(zab);
}

static void a_stalled_follower_applies_what_the_others_have(void **unused)
{
    (void)unused;
    follow_and_stall_in_two_entries();
    assert_int_equal(committed_after_ping(0), FIRST + 1);
}

/* An entry may give the replica its vote. After a crash, the replica would then vote without that entry. */
static void a_stalled_follower_without_a_vote_waits_for_its_disk(void **unused)
{
    (void)unused;
    start_in_epoch(1, false);
    follow_and_stall_in_two_entries();
    assert_int_equal(committed_after_ping(0), LAST);
}

static void a_stalled_follower_waits_until_a_new_list_is_on_its_disk(void **unused)
{
    (void)unused;
    follow_and_stall_in_two_entries();
    zab_set_list(zab, FIRST, &(struct zab_list){.voters = {{.id = SELF}, {.id = BETTER}}, .count = 2});
    assert_int_equal(committed_after_ping(0), LAST);
    assert_int_equal(committed_after_ping(FIRST), LAST);
    assert_true(zab_list_settled(zab));
    step((struct zab_event){.kind = ZAB_DURABLE, .zxid = FIRST});
    assert_int_equal(committed_after_ping(FIRST), FIRST + 1);
}

/* --- rare messages and events --- */

static void a_follower_forgets_a_barrier(void **unused)
{
    (void)unused;
    follow();
    update.count = 0;
    step((struct zab_event){.kind = ZAB_BARRIER, .token = 1});
    assert_int_equal(update.count, 0);
}

/* The follower has committed its history. It loses its leader, joins that leader again, and is offered this epoch. */
static void rejoin(uint32_t epoch)
{
    follow();
    step((struct zab_event){.kind = ZAB_LINK_UP, .peer = BETTER});
    hear(BETTER, (struct zab_message){.kind = ZAB_VOTE, .role = ZAB_LEADING, .vote = {BETTER, epoch, 0}});
    pass_time(ZAB_VOTE_MS + 1);
    assert_int_equal(zab_role(zab), ZAB_FOLLOWING);
    hear(BETTER, (struct zab_message){.kind = ZAB_NEW_EPOCH, .epoch = epoch, .round = 2});
    update.count = 0;
}

static void an_epoch_below_the_promised_one_is_not_followed(void **unused)
{
    (void)unused;
    rejoin(TERM - 1);
    assert_int_equal(zab_role(zab), ZAB_LOOKING);
}

static void a_new_replica_does_not_follow_epoch_zero(void **unused)
{
    (void)unused;
    start_in_epoch(0, true);
    elect(BETTER, BETTER, LAST);
    hear(BETTER, (struct zab_message){.kind = ZAB_NEW_EPOCH, .epoch = 0, .round = 1});
    assert_int_equal(zab_role(zab), ZAB_LOOKING);
}

static void a_follower_ends_rather_than_cut_a_committed_entry(void **unused)
{
    (void)unused;
    rejoin(TERM);
    hear(BETTER,
         (struct zab_message){.kind = ZAB_SYNC, .epoch = TERM, .round = 2, .sync = ZAB_TRUNC, .zxid = LAST - 1});
    pass_time(SLOW_MS);
    assert_true(update.count == 1 && update.list[0].kind == ZAB_FATAL && update.list[0].code == ERR_CORRUPT);
    assert_int_equal(zab_last(zab), LAST);
    assert_int_equal(zab_deadline(zab), UINT64_MAX);
}

static void a_sync_from_another_zxid_resets_the_link(void **unused)
{
    (void)unused;
    rejoin(TERM);
    hear(BETTER, (struct zab_message){.kind = ZAB_SYNC, .epoch = TERM, .round = 2, .sync = ZAB_DIFF, .zxid = LAST + 1});
    assert_true(update.count > 0 && update.list[0].kind == ZAB_DROP);
}

static void a_snapshot_of_an_earlier_attempt_begins_an_election(void **unused)
{
    (void)unused;
    rejoin(TERM);
    for (uint64_t zxid = LAST + 1; zxid <= LAST + 2; zxid++) { /* The second snapshot ends during the election. */
        step((struct zab_event){.kind = ZAB_SNAPSHOT_DONE, .zxid = zxid});
        assert_int_equal(zab_role(zab), ZAB_LOOKING);
        assert_int_equal(last_sent(ZAB_VOTE).vote.zxid, zxid);
    }
}

static bool was_asked(enum zab_action_kind kind)
{
    for (size_t i = 0; i < update.count; i++)
        if (update.list[i].kind == kind)
            return true;
    return false;
}

static void announce_snapshot(uint32_t peer, uint64_t zxid)
{
    hear(peer, (struct zab_message){.kind = ZAB_SYNC, .epoch = TERM, .round = 2, .sync = ZAB_SNAP, .zxid = zxid});
}

static bool installs_snapshot(uint32_t peer, uint64_t zxid)
{
    update.count = 0;
    step((struct zab_event){.kind = ZAB_SNAPSHOT_RECEIVED, .peer = peer, .zxid = zxid});
    return was_asked(ZAB_INSTALL_SNAPSHOT);
}

static void only_the_leaders_announced_snapshot_is_installed(void **unused)
{
    (void)unused;
    rejoin(TERM);
    announce_snapshot(WORSE, LAST + 1);
    assert_false(was_asked(ZAB_EXPECT_SNAPSHOT));
    assert_false(installs_snapshot(WORSE, LAST + 1));
    assert_false(installs_snapshot(BETTER, LAST + 1));

    announce_snapshot(BETTER, LAST + 1);
    assert_true(was_asked(ZAB_EXPECT_SNAPSHOT));
    assert_false(installs_snapshot(WORSE, LAST + 1));
    assert_false(installs_snapshot(BETTER, LAST + 2));
    assert_true(installs_snapshot(BETTER, LAST + 1));
}

static void the_snapshot_of_a_former_leader_is_not_installed(void **unused)
{
    (void)unused;
    rejoin(TERM);
    announce_snapshot(BETTER, LAST + 1);
    step((struct zab_event){.kind = ZAB_WITHDRAWN, .zxid = LAST});
    assert_int_equal(zab_role(zab), ZAB_LOOKING);
    assert_false(installs_snapshot(BETTER, LAST + 1));
}

/* The link can end in the send of SYNC, and the runtime begins the feed after that. */
static void the_end_of_a_link_ends_its_feed(void **unused)
{
    (void)unused;
    establish(LAST);
    update.count = 0;
    step((struct zab_event){.kind = ZAB_LINK_DOWN, .peer = WORSE});
    assert_int_equal(zab_role(zab), ZAB_LEADING);
    assert_true(was_asked(ZAB_UNFEED));
}

static void a_disk_that_hangs_gets_no_more_beacons(void **unused)
{
    (void)unused;
    assert_true(zab_is_worth_waiting_for(zab, 0, LIMIT_DISK_WAIT_MS - 1));
    assert_false(zab_is_worth_waiting_for(zab, 0, LIMIT_DISK_WAIT_MS));
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, start_core, free_core)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_follower_leaves_a_candidate_that_votes_for_another),
        CASE(a_candidate_gives_up_when_its_voter_finds_a_better_one),
        CASE(a_resigned_leader_with_the_longest_log_ends_no_discovery),
        CASE(a_candidate_that_fell_silent_is_not_elected_again),
        CASE(a_candidate_behind_a_slow_link_is_not_elected),
        CASE(such_a_candidate_is_elected_if_the_quorum_needs_it),
        CASE(only_the_first_candidate_gives_way_for_its_disk),
        CASE(a_slow_leader_resigns_only_for_followers_that_sync_faster),
        CASE(a_stalled_leader_commits_nothing_beyond_its_history),
        CASE(a_stalled_follower_applies_what_the_others_have),
        cmocka_unit_test_teardown(a_stalled_follower_without_a_vote_waits_for_its_disk, free_core),
        CASE(a_stalled_follower_waits_until_a_new_list_is_on_its_disk),
        CASE(a_follower_forgets_a_barrier),
        CASE(an_epoch_below_the_promised_one_is_not_followed),
        cmocka_unit_test_teardown(a_new_replica_does_not_follow_epoch_zero, free_core),
        CASE(a_follower_ends_rather_than_cut_a_committed_entry),
        CASE(a_sync_from_another_zxid_resets_the_link),
        CASE(a_snapshot_of_an_earlier_attempt_begins_an_election),
        CASE(only_the_leaders_announced_snapshot_is_installed),
        CASE(the_snapshot_of_a_former_leader_is_not_installed),
        CASE(the_end_of_a_link_ends_its_feed),
        CASE(a_disk_that_hangs_gets_no_more_beacons),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
