/* Scripts entries, changes of members and tasks that a replica must refuse. scripts.h says how to run one case. */
#include <errno.h>
#include <stdio.h>

#include "proto/base/memory.h"
#include "replica/runtime/ensemble/ensemble.h"
#include "replica/runtime/ensemble/members_last_copy.h"
#include "replica/runtime/ensemble/start.h"
#include "replica/runtime/leader/members_internal.h"
#include "replica/runtime/loop/pipeline.h"
#include "tests/sim/roles.h"
#include "tests/sim/scripts.h"
#include "tests/sim/server_internal.h"
#include "tests/sim/wrap.h"

static const char members[] = THREE_MEMBERS;

/* --- Zab gives up --- */

static const struct zab_action *given_action;
static unsigned last_copies, loop_stops;

/* The simulator takes a ZAB_FATAL from zab_step for a violation, so this other call delivers a script's actions. */
WRAP(zab_snapshot_begun);
void __wrap_zab_snapshot_begun(struct zab *zab, uint32_t peer, uint64_t zxid, struct zab_update *update)
{
    if (given_action == NULL) {
        __real_zab_snapshot_begun(zab, peer, zxid, update);
        return;
    }
    update->list = mem_reserve(update->list, &update->capacity, 1, sizeof *update->list);
    update->list[update->count++] = *given_action;
}

static void carry_out(struct server *server, struct zab_action action)
{
    struct process *before = process_enter(&server->process);
    given_action = &action;
    ensemble_snapshot_begun(server->replica, 0, 0);
    given_action = NULL;
    process_leave(before);
}

/* The real function would write outside the simulated disk. */
WRAP(members_keep_last_copy);
void __wrap_members_keep_last_copy(const struct replica *replica)
{
    (void)replica;
    last_copies++;
}

WRAP(uv_stop);
void __wrap_uv_stop(uv_loop_t *loop)
{
    loop_stops++;
    __real_uv_stop(loop);
}

static void give_up(struct server *server, int code)
{
    last_copies = loop_stops = 0;
    carry_out(server, (struct zab_action){.kind = ZAB_FATAL, .code = code});
    expect_that(server->cluster, loop_stops == 1, "the loop is stopped");
    expect_ended(server->cluster, server->index + 1, code);
}

static void a_contradicted_replica_saves_its_writes_and_ends(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    give_up(roles.follower, ERR_CORRUPT);
    expect_that(cluster, last_copies == 1, "the contradicted writes are saved");
    give_up(roles.other, ERR_INVALID);
    expect_that(cluster, last_copies == 0, "another cause saves nothing");
}

/* --- entries that the log does not take --- */

/* The caller frees the buffer. */
static struct buffer encoded_entry(const struct entry *entry)
{
    struct buffer request = {0}, encoded = {0};
    assert_int_equal(encode_request(&entry->request, &request), ERR_OK);
    assert_int_equal(encode_entry(entry, (struct bytes){request.at, request.len}, &encoded), ERR_OK);
    buffer_free(&request);
    return encoded;
}

/* Zab hears of the full disk only after the actions in hand, and then forgets their entries. */
static void a_full_log_takes_no_entry(struct cluster *cluster)
{
    struct server *server = start_ensemble(cluster).follower;
    struct replica *replica = server->replica;
    const struct entry entry = {.zxid = store_last_zxid(replica->store) + 1, .request.kind = OP_NOOP};
    struct buffer encoded = encoded_entry(&entry);
    struct process *before = process_enter(&server->process);
    pipeline_disk_full(replica, "the script says so");
    expect_that(cluster, !pipeline_append(replica, entry.zxid, (struct bytes){encoded.at, encoded.len}),
                "the entry is refused");
    process_leave(before);
    buffer_free(&encoded);
    expect_ensemble(cluster, members, NULL);
}

static void a_request_that_is_too_large_takes_no_zxid(struct cluster *cluster)
{
    static const uint8_t request[LIMIT_REQUEST_BYTES + 1];
    struct server *leader = start_ensemble(cluster).leader;
    const uint64_t last = zab_last(leader->replica->ensemble.zab);
    struct process *before = process_enter(&leader->process);
    const int code = pipeline_propose(leader->replica, &(struct entry){0}, (struct bytes){request, sizeof request});
    process_leave(before);
    expect_that(cluster, code == ERR_TOO_BIG && zab_last(leader->replica->ensemble.zab) == last,
                "the request is refused");
}

/* The store calls the disk at the latest when a segment is full. */
static void a_proposal_fails_with_its_append(struct cluster *cluster)
{
    static const uint8_t content[SEGMENT_BYTES / 3];
    const struct edit edit = {.kind = EDIT_PUT, .data = {content, sizeof content}};
    const struct request write = {.kind = OP_WRITE, .write = {.at = {.id = ROOT_ID}, .edits = &edit, .count = 1}};
    struct server *leader = start_ensemble(cluster).leader;
    struct replica *replica = leader->replica;
    server_fail_disk(leader, 1, UINT64_MAX / 2, EIO);
    struct process *before = process_enter(&leader->process);
    while (replica->failure == ERR_OK && !cluster->outcome->failed) {
        const int code = pipeline_propose_own(replica, &write);
        expect_that(cluster, code == replica->failure, "the proposer learns of the failure");
    }
    process_leave(before);
    expect_ended(cluster, leader->index + 1, ERR_IO);
}

static void a_disk_error_ends_the_wait_for_space(struct cluster *cluster)
{
    struct server *server = start_ensemble(cluster).follower;
    struct process *before = process_enter(&server->process);
    pipeline_lacks_epoch_space(server->replica);
    ensemble_run(server->replica);
    server_fail_disk(server, 1, 1, EIO);
    expect_that(cluster, !pipeline_retry(server->replica, UINT64_MAX), "the disk has no space yet");
    process_leave(before);
    expect_ended(cluster, server->index + 1, ERR_IO);
}

static void regain_space(struct server *server)
{
    struct process *before = process_enter(&server->process);
    pipeline_disk_full(server->replica, "the script says so");
    expect_that(server->cluster, pipeline_retry(server->replica, UINT64_MAX), "the disk has space again");
    process_leave(before);
}

/* The zxids of the withdrawn results may go to entries that change the tree. */
static void only_a_leader_takes_over_after_a_full_disk(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    struct replica *leader = roles.leader->replica;
    regain_space(roles.follower);
    expect_that(cluster, !roles.follower->replica->leader.taking_over, "the follower does not take over");
    leader->leader.results = (struct result_run){state_zxid(leader->state), state_zxid(leader->state) + 1};
    regain_space(roles.leader);
    expect_that(cluster, leader->leader.taking_over && leader->leader.results.last == 0,
                "the leader takes over, and forgets its results");
}

/* --- changes of members that must not happen --- */

static void expect_no_change(struct server *leader, uint64_t session, struct op_set_members change, int code)
{
    struct replica *replica = leader->replica;
    const uint64_t last = store_last_zxid(replica->store);
    struct request answer;
    struct process *before = process_enter(&leader->process);
    members_change(replica, session, &(struct request){.kind = OP_SET_MEMBERS, .set_members = change}, &answer);
    process_leave(before);
    assert_int_equal(answer.set_members.code, code);
    expect_that(leader->cluster, store_last_zxid(replica->store) == last && zab_list_settled(replica->ensemble.zab),
                "the list stays");
}

static void a_refused_or_needless_change_logs_no_list(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    struct replica *replica = roles.leader->replica;
    const uint64_t session = operator_mount(cluster, roles.leader->index + 1);
    const struct op_set_members removal = {.change = MEMBER_REMOVE, .id = roles.other->id};
    char place[MEMBER_PLACE_BYTES];
    assert_true(snprintf(place, sizeof place, SERVER_HOST ":%u:%u", removal.id, CLIENT_PORTS + removal.id) > 0);
    expect_no_change(roles.leader, session + 1, removal, ERR_NOT_PERMITTED);
    expect_no_change(roles.leader, session, (struct op_set_members){.change = MEMBER_REMOVE, .id = 4}, ERR_NO_NODE);
    expect_no_change(roles.leader, session,
                     (struct op_set_members){.change = MEMBER_REPLACE, .id = removal.id, .place = bytes_of_text(place)},
                     ERR_OK);

    struct process *before = process_enter(&roles.leader->process);
    pipeline_disk_full(replica, "the script says so");
    process_leave(before);
    expect_no_change(roles.leader, session, removal, ERR_NO_SPACE);

    membership_find(&replica->ensemble.roster->given, replica->id)->place.peer_port = 0;
    expect_no_change(roles.leader, session, removal, ERR_NOT_SUPPORTED);
}

static void confirm_anew(struct server *server)
{
    struct process *before = process_enter(&server->process);
    server->replica->leader.confirmed_zxid = 0;
    members_confirm(server->replica);
    process_leave(before);
}

static void only_a_logged_entry_of_the_leader_confirms_a_list(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    operator_add_observer(cluster, "4");
    confirm_anew(roles.follower);
    expect_that(cluster, roles.follower->replica->leader.confirmed_zxid == 0, "a follower confirms nothing");
    struct process *before = process_enter(&roles.leader->process);
    pipeline_disk_full(roles.leader->replica, "the script says so");
    process_leave(before);
    confirm_anew(roles.leader);
    expect_that(cluster, roles.leader->replica->leader.confirmed_zxid == 0, "a full leader confirms nothing");
}

/* The first list cannot name the directory of an absent founder. If that list counted as a name, the founder could vote
 * with an empty directory. */
static void the_first_list_names_no_absent_founder(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    struct membership list;
    uint64_t zxid;
    server_hold(roles.other, true);
    server_crash(roles.other, PROCESS_KILLED);
    cluster_pass(cluster, SETTLE_MS);
    operator_add_observer(cluster, "4");
    assert_true(members_now(roles.leader->replica, &list, &zxid));
    expect_that(cluster, membership_find(&list, roles.other->id)->any, "the absent founder has no name");
    expect_that(cluster, members_name_self(roles.follower->replica), "the present follower has its name");
    server_start(roles.other);
    expect_ensemble(cluster, members, NULL);
    expect_that(cluster, !members_name_self(roles.other->replica), "the list does not name the founder that is back");
}

/* Returns an entry with the present list, but without this replica. */
static struct entry own_removal(const struct replica *replica, uint64_t zxid)
{
    static char text[LIMIT_ENSEMBLE_BYTES];
    struct membership list;
    uint64_t list_zxid;
    members_now(replica, &list, &list_zxid);
    assert_true(membership_remove(&list, replica->id));
    return (struct entry){
        .zxid = zxid, .request = {.kind = OP_SET_MEMBERS, .set_members.list = {text, membership_write(&list, text)}}};
}

/* Only an overriding list turns the members after the first LIMIT_REPLICAS into observers. */
static void expect_given_list(struct server *server)
{
    struct membership *given = &server->replica->ensemble.roster->given, now;
    const struct membership saved = *given;
    uint64_t zxid;
    while (given->count <= LIMIT_REPLICAS)
        membership_put(given, &(struct listed){.id = (uint32_t)given->count + 1, .vote = MEMBER_VOTES});
    members_now(server->replica, &now, &zxid);
    *given = saved;
    expect_that(server->cluster, membership_votes(&now) == LIMIT_REPLICAS + 1, "the given list is taken as it is");
}

/* --adopt overrides the logged list, and the lists of earlier terms that a leader sends later. */
static void an_overriding_list_yields_only_to_a_list_of_the_present_term(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    const char removed[] = {(char)('0' + roles.other->id), '\0'};
    expect_given_list(roles.leader);
    operator_change(cluster, MEMBER_REMOVE, removed);
    struct replica *replica = roles.leader->replica;
    struct zab *zab = replica->ensemble.zab;
    struct zab_list voters;
    uint64_t zxid = 1;
    struct process *before = process_enter(&roles.leader->process);
    pipeline_propose_own(replica, &(struct request){.kind = OP_NOOP});
    replica->ensemble.roster->overrides = true;
    membership_put(&replica->ensemble.roster->given,
                   &(struct listed){.id = roles.other->id, .vote = MEMBER_VOTES, .any = true});
    expect_that(cluster, members_logged(replica, &zxid).len == 0 && zxid == 0, "no list counts as logged");
    members_voters(replica, &voters);
    expect_that(cluster, voters.count == 2, "the removed founder has no vote");
    struct entry entry = own_removal(replica, (uint64_t)(zab_epoch(zab) - 1) << 32 | 1);
    members_appended(replica, &entry);
    expect_that(cluster, zab_list_settled(zab) && zab_listed(zab), "the list of an earlier term has no effect");
    entry.zxid = zab_last(zab);
    members_appended(replica, &entry);
    expect_that(cluster, !zab_list_settled(zab), "the list of this term begins a change");
    process_leave(before);
    server_crash(roles.leader, PROCESS_KILLED);
}

static void a_list_that_the_log_refuses_changes_no_voters(struct cluster *cluster)
{
    struct server *server = start_ensemble(cluster).follower;
    operator_add_observer(cluster, "4");
    struct replica *replica = server->replica;
    const struct entry entry = own_removal(replica, store_last_zxid(replica->store) + 1);
    struct buffer encoded = encoded_entry(&entry);
    const struct bytes list[] = {{encoded.at, encoded.len}};
    const struct peer_entries entries = {.list = list, .count = 1};
    replica->full = true;
    replica->ensemble.entries_in_hand = &entries;
    carry_out(server, (struct zab_action){.kind = ZAB_APPEND});
    replica->ensemble.entries_in_hand = NULL;
    buffer_free(&encoded);
    expect_that(cluster, zab_list_settled(replica->ensemble.zab), "no change has begun");
    server_crash(server, PROCESS_KILLED);
}

/* --- roles --- */

static void a_follower_does_no_work_of_a_leader(struct cluster *cluster)
{
    struct server *server = start_ensemble(cluster).follower;
    struct replica *replica = server->replica;
    replica->leader.led_ms = 0;
    carry_out(server, (struct zab_action){.kind = ZAB_ROLE, .role = ZAB_FOLLOWING});
    cluster_pass(cluster, 1000);
    expect_that(cluster, replica->leader.led_ms == 0, "the follower has not begun to lead");
}

static void a_snapshot_ends_with_its_term(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    install_expect(roles.follower->replica, roles.leader->id, UINT64_MAX);
    carry_out(roles.follower, (struct zab_action){.kind = ZAB_ROLE, .role = ZAB_LOOKING});
    expect_that(cluster, roles.follower->replica->ensemble.install.peer == 0, "no snapshot is expected");
    server_crash(roles.follower, PROCESS_KILLED);
}

/* The invariant Mirror judges the mount. */
static void a_second_start_ends_the_feeds_and_sends_the_mounts_away(struct cluster *cluster)
{
    struct server *leader = start_ensemble(cluster).leader;
    struct replica *replica = leader->replica;
    struct member **peers = replica->ensemble.members;
    char text[LIMIT_TEXT_BYTES];
    operator_mount(cluster, leader->index + 1);
    expect_that(cluster, peers[0]->stream.sink && peers[1]->stream.sink, "both followers are fed");
    struct process *before = process_enter(&leader->process);
    expect_that(cluster, start_again(replica, text, sizeof text) == ERR_OK, "the replica starts again");
    process_leave(before);
    expect_that(cluster, !peers[0]->stream.sink && !peers[1]->stream.sink, "no follower is fed");
    server_crash(leader, PROCESS_KILLED);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        {CASE(a_contradicted_replica_saves_its_writes_and_ends, SLOW_NOTHING)},
        {CASE(a_full_log_takes_no_entry, SLOW_NOTHING)},
        {CASE(a_request_that_is_too_large_takes_no_zxid, SLOW_NOTHING)},
        {CASE(a_proposal_fails_with_its_append, SLOW_NOTHING)},
        {CASE(a_disk_error_ends_the_wait_for_space, SLOW_NOTHING)},
        {CASE(only_a_leader_takes_over_after_a_full_disk, SLOW_NOTHING)},
        {CASE(a_refused_or_needless_change_logs_no_list, SLOW_NOTHING)},
        {CASE(only_a_logged_entry_of_the_leader_confirms_a_list, SLOW_NOTHING)},
        {CASE(the_first_list_names_no_absent_founder, SLOW_NOTHING)},
        {CASE(an_overriding_list_yields_only_to_a_list_of_the_present_term, SLOW_NOTHING)},
        {CASE(a_list_that_the_log_refuses_changes_no_voters, SLOW_NOTHING)},
        {CASE(a_follower_does_no_work_of_a_leader, SLOW_NOTHING)},
        {CASE(a_snapshot_ends_with_its_term, SLOW_NOTHING)},
        {CASE(a_second_start_ends_the_feeds_and_sends_the_mounts_away, SLOW_NOTHING)},
    };
    scripts_choose(argc, argv);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
