/* Shows that a replica waits while its state is not committed, or its history is not decided. scripts.h says how to
 * run one case. */
#include "replica/runtime/ensemble/members_switch.h"
#include "replica/runtime/ensemble/start.h"
#include "replica/runtime/leader/leader_query.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/runtime/mounts/attach.h"
#include "replica/runtime/zookeeper/zk_internal.h"
#include "tests/sim/roles.h"
#include "tests/sim/scripts.h"
#include "tests/sim/server_internal.h"
#include "tests/sim/wrap.h"
#include "tests/sim/zab_facts.h"

static const char members[] = THREE_MEMBERS;

/* --- a stall --- */

/* A crash could take the entries that only the others have synced. The invariant Backed judges this case. */
static void a_stalled_replica_saves_no_snapshot(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    struct replica *replica = roles.follower->replica;
    server_slow_disk(roles.follower, (uint64_t)SLOWER_MS / 2 * MS); /* The worker thread takes the syncs over. */
    operator_write(cluster, "kept");
    server_slow_disk(roles.follower, 2000 * (uint64_t)MS);
    const uint64_t zxid = operator_write(cluster, "applied");
    expect_that(cluster, state_zxid(replica->state) == zxid && store_durable_zxid(replica->store) < zxid,
                "the follower is ahead of its disk");
    replica->history.checkpoint.every_entries = 1;
    server_slow_disk(roles.follower, 0);
    expect_ensemble(cluster, members, "applied");
    expect_that(cluster, store_snapshot_zxid(replica->store) == zxid, "the snapshot follows the sync");
}

/* --- a state that is ahead of the commit point --- */

enum { STALL_MS = 4000 };

static bool shows_all; /* Zab's commit point of the term is ahead of all that the replica may apply. */

WRAP(zab_shown);
uint64_t __wrap_zab_shown(const struct zab *zab)
{
    return shows_all ? UINT64_MAX : __real_zab_shown(zab);
}

/* The follower starts again with an entry that the stalled disks of the others keep from its commit. */
static struct roles start_ahead(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    server_slow_disk(roles.leader, (uint64_t)SLOWER_MS / 2 * MS); /* The worker thread takes the syncs over. */
    operator_write(cluster, "committed");
    server_slow_disk(roles.leader, (uint64_t)STALL_MS * MS);
    server_slow_disk(roles.other, (uint64_t)STALL_MS * MS);
    const uint64_t zxid = operator_write(cluster, "uncommitted");
    server_crash(roles.follower, PROCESS_KILLED);
    server_start(roles.follower);
    cluster_pass(cluster, STALL_MS / 4);

    const struct replica *replica = roles.follower->replica;
    expect_that(cluster, replica->serving && state_zxid(replica->state) == zxid && !replica_is_committed(replica),
                "the follower serves with an entry that is not committed");
    return roles;
}

/* The script gives the leader's answer itself, for a mount that has no link. */
static void an_attach_is_answered_once_and_only_after_the_commit(struct cluster *cluster)
{
    struct server *server = start_ahead(cluster).follower;
    struct replica *replica = server->replica;
    struct attachment attachment = {.state = FRESH};
    struct process *before = process_enter(&server->process);
    attach_request(replica, &attachment, &(struct message_attach){.view = true});
    assert_int_equal(attachment.state, ASKING);
    leader_query_answer *answer = replica->leader.queries.list->prev->answer;
    leader_queries_forget(replica, &attachment);
    answer(replica, &attachment, 0, state_zxid(replica->state));
    expect_that(cluster, attachment.state == ASKING, "the mount waits for the commit");
    attachment.state = ATTACHED;
    answer(replica, &attachment, 0, pipeline_applied(replica));
    expect_that(cluster, attachment.state == ATTACHED, "the mount gets no second answer");
    process_leave(before);
}

static void an_uncommitted_state_answers_no_sync(struct cluster *cluster)
{
    struct server *server = start_ahead(cluster).follower;
    struct replica *replica = server->replica;
    struct zk *zk = replica->zookeeper.server;
    const uint64_t ticket = zk->reached + 1;
    shows_all = true;
    expect_that(cluster, !replica_is_committed(replica) && pipeline_applied(replica) < state_zxid(replica->state),
                "the entry counts as neither committed nor applied");
    shows_all = false;
    zk->levels[zk->level_count++] = (struct level){ticket, pipeline_applied(replica)};
    struct process *before = process_enter(&server->process);
    zk_run(replica);
    process_leave(before);
    expect_that(cluster, !zk->host.is_level(zk, ticket), "the sync waits");
}

/* A follower whose disk was full sends its status to all members, beside the status for the comparison. */
static void no_status_has_the_digest_of_another_zxid(struct cluster *cluster)
{
    const struct roles roles = start_ahead(cluster);
    struct replica *replica = roles.follower->replica;
    const uint64_t life = roles.follower->life;
    replica->ensemble.reported_full = true;
    cluster_pass(cluster, STALL_MS / 4);
    expect_that(cluster, roles.follower->life == life, "the leader lets the follower run");
    server_slow_disk(roles.leader, 0);
    server_slow_disk(roles.other, 0);
    expect_ensemble(cluster, members, "uncommitted");
}

/* --- a switch from ZooKeeper --- */

static bool is_pending;       /* The replicas' states count as brought from ZooKeeper. */
static bool awaits_roll_call; /* No replica knows yet which state is new enough to lead. */

WRAP(switch_is_pending);
bool __wrap_switch_is_pending(const struct replica *replica)
{
    return is_pending || __real_switch_is_pending(replica);
}

WRAP(switch_least_to_lead);
uint64_t __wrap_switch_least_to_lead(const struct replica *replica)
{
    return awaits_roll_call ? UINT64_MAX : __real_switch_least_to_lead(replica);
}

static void no_replica_leads_before_the_roll_call(struct cluster *cluster)
{
    awaits_roll_call = true;
    operator_start(cluster, "1", "1", PLAIN);
    expect_waiting(cluster, "1");
    awaits_roll_call = false;
}

static void a_pending_voter_founds_no_ensemble(struct cluster *cluster)
{
    struct server *server = start_ensemble(cluster).follower;
    operator_stop(cluster, members);
    server_start(server);
    struct process *before = process_enter(&server->process);
    is_pending = true;
    start_zab_again(server->replica);
    is_pending = false;
    process_leave(before);
    expect_that(cluster, zab_facts(server->replica->ensemble.zab).joins, "the replica only joins");
}

/* --- a stamp that only the leader knows --- */

static struct server *stampless; /* This replica finds no stamp of an entry. */

WRAP(stream_stamp_ns);
int64_t __wrap_stream_stamp_ns(struct replica *replica, uint64_t zxid)
{
    return stampless == server_running() ? 0 : __real_stream_stamp_ns(replica, zxid);
}

static void an_unknown_stamp_cuts_no_entry(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    operator_write(cluster, "kept");
    const uint64_t truncations = cluster->outcome->counts.truncations;
    stampless = roles.follower;
    restart(roles.follower, PROCESS_KILLED);
    expect_ensemble(cluster, members, "kept");
    stampless = NULL;
    expect_that(cluster, cluster->outcome->counts.truncations == truncations, "the follower has kept its log");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        {CASE(a_stalled_replica_saves_no_snapshot, SLOW_MOUNT)},
        {CASE(no_status_has_the_digest_of_another_zxid, SLOW_MOUNT)},
        {CASE(an_uncommitted_state_answers_no_sync, SLOW_MOUNT)},
        {CASE(a_pending_voter_founds_no_ensemble, SLOW_NOTHING)},
        {CASE(an_unknown_stamp_cuts_no_entry, SLOW_NOTHING)},
        {CASE(no_replica_leads_before_the_roll_call, SLOW_NOTHING)},
        {CASE(an_attach_is_answered_once_and_only_after_the_commit, SLOW_MOUNT)},
    };
    scripts_choose(argc, argv);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
