/* Lets each call of a replica's disk fail in turn, while that replica takes a step on which safety rests. The disk
 * returns an I/O error, is full for a while or for one call, or loses its power. The invariants of contract.h must hold
 * all along, and the replica must catch up afterwards.
 *
 * Some scripts play a single failure. scripts.h says how to run one test. */
#include <errno.h>

#include "replica/runtime/ensemble/ensemble.h"
#include "replica/runtime/leader/leader_query.h"
#include "replica/runtime/loop/pipeline.h"
#include "tests/sim/roles.h"
#include "tests/sim/scripts.h"
#include "tests/sim/server_internal.h"

enum {
    STEP_MS = 1500, /* The step is over by then. */
    LOOK_MS = 100,
    SNAPSHOT_ENTRIES = 4,
    LARGE_BYTES = SEGMENT_BYTES / 3,
};

enum disk_fault { IO_ERROR, NO_SPACE, NO_SPACE_ONCE, POWER_OFF, DISK_FAULTS };

struct step {
    /* Returns the replica that is about to take the step. The znode "kept" is committed. */
    struct server *(*prepare)(struct cluster *cluster, struct roles roles);
    uint32_t snapshot_every;
};

/* The present run. */
static const struct step *step;
static enum disk_fault fault;
static uint64_t failing_call; /* counts from the step's beginning */
static bool is_beyond_step;   /* The step has needed fewer calls. */

/* --- the steps --- */

static void write_large(struct cluster *cluster, uint64_t pause_ms)
{
    static const uint8_t content[LARGE_BYTES];
    const struct edit edit = {.kind = EDIT_PUT, .data = {content, sizeof content}};
    const struct request write = {
        .kind = OP_WRITE,
        .write = {.at = {ROOT_ID, bytes_of_text("kept")}, .version = NO_VERSION_CHECK, .edits = &edit, .count = 1}};
    operator_propose(cluster, &write, pause_ms);
}

static struct server *prepare_installation(struct cluster *cluster, struct roles roles)
{
    const uint64_t last = items_last(server_log(roles.follower));
    cut_off(roles.follower, true);
    while (server_log(roles.leader)->floor <= last && !cluster->outcome->failed)
        write_large(cluster, LOOK_MS);
    cut_off(roles.follower, false);
    return roles.follower;
}

/* The former leader starts with an entry that no other replica has, and so loads its state again after the cut. */
static struct server *prepare_truncation(struct cluster *cluster, struct roles roles)
{
    cut_off(roles.leader, true);
    operator_write(cluster, "lost");
    restart(roles.leader, PROCESS_KILLED);
    operator_write(cluster, "later");
    cut_off(roles.leader, false);
    return roles.leader;
}

/* Both followers are needed for the next term. One of them leads it. */
static struct roles lose_leader(struct cluster *cluster, struct roles roles)
{
    cut_off(roles.other, true);
    operator_propose(cluster, &(struct request){.kind = OP_NOOP}, LOOK_MS / 2);
    server_crash(roles.leader, POWER_LOST);
    cut_off(roles.other, false);
    return roles;
}

static struct server *prepare_leading(struct cluster *cluster, struct roles roles)
{
    return lose_leader(cluster, roles).follower;
}

static struct server *prepare_following(struct cluster *cluster, struct roles roles)
{
    return lose_leader(cluster, roles).other;
}

static struct server *prepare_naming(struct cluster *cluster, struct roles roles)
{
    (void)cluster;
    server_crash(roles.follower, POWER_LOST);
    server_wipe(roles.follower);
    server_start(roles.follower);
    return roles.follower;
}

static struct server *prepare_snapshot(struct cluster *cluster, struct roles roles)
{
    for (unsigned i = 0; i < SNAPSHOT_ENTRIES; i++)
        operator_propose(cluster, &(struct request){.kind = OP_NOOP}, 0);
    return roles.leader;
}

/* The follower's worker thread syncs entries that cross the end of a segment. */
static struct server *prepare_worker_sync(struct cluster *cluster, struct roles roles)
{
    roles.follower->replica->log_sync.by_worker_ms = UINT64_MAX;
    for (unsigned i = 0; i < SEGMENT_BYTES / LARGE_BYTES + 1; i++)
        write_large(cluster, 0);
    return roles.follower;
}

/* The follower gets more entries at once than the store takes between two syncs. */
static struct server *prepare_burst(struct cluster *cluster, struct roles roles)
{
    for (unsigned i = 0; i < 3 * SEGMENT_BYTES / LARGE_BYTES; i++)
        write_large(cluster, 0);
    return roles.follower;
}

/* --- the runs --- */

static void play(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    operator_write(cluster, "kept");
    struct server *server = step->prepare(cluster, roles);
    const uint64_t calls = simdisk_calls(server->disk);
    if (fault == POWER_OFF)
        server_cut_power_at_call(server, failing_call);
    else
        server_fail_disk(server, failing_call, fault == NO_SPACE ? UINT64_MAX / 2 : 1,
                         fault == IO_ERROR ? EIO : ENOSPC);
    cluster_pass(cluster, STEP_MS);
    is_beyond_step = server->life != 0 && simdisk_calls(server->disk) < calls + failing_call;
    server_heal_disk(server);
    for (unsigned i = 0; i < cluster->server_count; i++)
        if (cluster->servers[i]->life == 0)
            server_start(cluster->servers[i]);
    expect_ensemble(cluster, THREE_MEMBERS, "kept");
    restart(server, POWER_LOST);
    expect_that(cluster, server->life != 0, "the replica starts from its disk");
}

static void fail_each_call(void **state)
{
    step = *state;
    for (fault = 0; fault < DISK_FAULTS; fault++) {
        is_beyond_step = false;
        for (failing_call = 1; !is_beyond_step; failing_call++) {
            const struct cluster_options options = {
                .seed = 1, .servers = 3, .calm = true, .snapshot_every = step->snapshot_every, .script = play};
            struct outcome outcome;
            cluster_run(&options, &outcome);
            if (outcome.failed)
                fail_msg("fault %d at call %d, at %d ms: %s", fault, (int)failing_call, (int)(outcome.at_us / MS),
                         outcome.text);
        }
        assert_true(failing_call > 2);
    }
}

#define STEP(function, entries)                                                                                        \
    .name = #function, .test_func = fail_each_call, .initial_state = &(struct step)                                    \
    {                                                                                                                  \
        function, entries                                                                                              \
    }

/* --- single failures --- */

/* Enters a replica that is an ensemble by itself, and has an entry that is not synced. */
static struct replica *enter_with_entry(struct cluster *cluster, struct process **before)
{
    struct server *server = cluster->servers[0];
    operator_start(cluster, "1", "1", PLAIN);
    operator_write(cluster, "kept");
    *before = process_enter(&server->process);
    assert_int_equal(pipeline_propose_own(server->replica, &(struct request){.kind = OP_NOOP}), ERR_OK);
    return server->replica;
}

static void a_failed_store_begins_no_sync(struct cluster *cluster)
{
    struct process *before;
    struct replica *replica = enter_with_entry(cluster, &before);
    server_fail_disk(cluster->servers[0], 1, 1, EIO);
    assert_int_equal(store_set_epochs(replica->store, store_epochs(replica->store)), ERR_IO);
    replica->log_sync.by_worker_ms = UINT64_MAX;
    pipeline_sync_soon(replica);
    process_leave(before);
    expect_that(cluster, replica->failure == ERR_IO, "the replica fails at once");
}

/* The failed sync has withdrawn entries of which Zab still knows. */
static void a_truncation_ends_at_a_failed_sync(struct cluster *cluster)
{
    struct process *before;
    struct replica *replica = enter_with_entry(cluster, &before);
    const uint64_t last = store_last_zxid(replica->store);
    replica->log_sync.by_worker_ms = UINT64_MAX;
    server_fail_disk(cluster->servers[0], 1, 1, ENOSPC);
    pipeline_sync_soon(replica);
    pipeline_cut(replica, last);
    process_leave(before);
    expect_that(cluster, replica->failure == ERR_NO_SPACE, "the replica fails");
}

/* After a failed truncation, the entries in memory are not those that Zab has committed. */
static void a_failed_replica_applies_and_asks_nothing(struct cluster *cluster)
{
    struct process *before;
    struct replica *replica = enter_with_entry(cluster, &before);
    const uint64_t token = replica->leader.queries.last_token;
    pipeline_sync(replica);
    ensemble_run(replica);
    leader_query_sessions(replica, replica->id, &(struct peer_heartbeats){0});
    replica_give_up(replica, ERR_IO, "the script says so");
    replica->turn(replica);
    process_leave(before);
    expect_that(cluster, pipeline_lags(replica), "the committed entry is not applied");
    expect_that(cluster, replica->leader.queries.last_token == token, "no question is asked");
}

static void tick(struct server *server)
{
    for (size_t i = 0; i < LOOP_TIMERS; i++)
        if (server->loop.timers[i].run && server->loop.timers[i].repeat_ms == TICK_MS)
            server->loop.timers[i].run(server->loop.timers[i].handle);
}

static void a_tick_ends_with_a_failed_turn(struct cluster *cluster)
{
    struct process *before;
    struct replica *replica = enter_with_entry(cluster, &before);
    replica->session_table.expiry_ms = 0; /* A scan for expired sessions is due. */
    server_fail_disk(cluster->servers[0], 1, 1, EIO);
    tick(cluster->servers[0]);
    process_leave(before);
    expect_that(cluster, replica->failure == ERR_IO && replica->session_table.expiry_ms == 0,
                "the failed replica ends no session");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        {STEP(prepare_installation, SNAPSHOT_ENTRIES)},
        {STEP(prepare_truncation, UINT32_MAX)},
        {STEP(prepare_leading, UINT32_MAX)},
        {STEP(prepare_following, UINT32_MAX)},
        {STEP(prepare_naming, UINT32_MAX)},
        {STEP(prepare_snapshot, SNAPSHOT_ENTRIES)},
        {STEP(prepare_worker_sync, UINT32_MAX)},
        {STEP(prepare_burst, UINT32_MAX)},
        {CASE(a_failed_store_begins_no_sync, SLOW_NOTHING)},
        {CASE(a_truncation_ends_at_a_failed_sync, SLOW_NOTHING)},
        {CASE(a_failed_replica_applies_and_asks_nothing, SLOW_NOTHING)},
        {CASE(a_tick_ends_with_a_failed_turn, SLOW_NOTHING)},
    };
    scripts_choose(argc, argv);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
