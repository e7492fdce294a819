/* Lets each call of a replica's disk fail in turn, while that replica takes a step on which safety rests. The disk
 * returns an I/O error, is full for a while, or loses its power. The invariants of contract.h must hold all along, and
 * the replica must catch up afterwards.
 *
 * `sim_test_disk_faults NAME` runs one test. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/sim/roles.h"
#include "tests/sim/server_internal.h"

enum {
    STEP_MS = 1500, /* The step is over by then. */
    LOOK_MS = 100,
    SNAPSHOT_ENTRIES = 4,
    LARGE_BYTES = SEGMENT_BYTES / 3,
};

enum disk_fault { IO_ERROR, NO_SPACE, POWER_OFF, DISK_FAULTS };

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
        server_fail_disk(server, failing_call, fault == IO_ERROR ? 1 : UINT64_MAX / 2,
                         fault == IO_ERROR ? EIO : ENOSPC);
    cluster_pass(cluster, STEP_MS);
    is_beyond_step = server->life != 0 && simdisk_calls(server->disk) < calls + failing_call;
    server_heal_disk(server);
    for (unsigned i = 0; i < cluster->server_count; i++)
        if (cluster->servers[i]->life == 0)
            server_start(cluster->servers[i]);
    expect_ensemble(cluster, THREE_MEMBERS, "kept");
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

#define CASE(function, entries)                                                                                        \
    .name = #function, .test_func = fail_each_call, .initial_state = &(struct step)                                    \
    {                                                                                                                  \
        function, entries                                                                                              \
    }

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        {CASE(prepare_installation, SNAPSHOT_ENTRIES)},
        {CASE(prepare_truncation, UINT32_MAX)},
        {CASE(prepare_leading, UINT32_MAX)},
        {CASE(prepare_following, UINT32_MAX)},
        {CASE(prepare_naming, UINT32_MAX)},
        {CASE(prepare_snapshot, SNAPSHOT_ENTRIES)},
        {CASE(prepare_worker_sync, UINT32_MAX)},
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
