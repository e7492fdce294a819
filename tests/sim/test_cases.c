/* Scripts the faults of replicas and mounts that random runs have found. The seeds choose only delays and
 * servers.
 *
 * `sim_test_cases NAME` runs one test, and `sim_test_cases NAME trace` traces that test. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "fs/client/client_internal.h"
#include "replica/state/apply/apply.h"
#include "tests/sim/operator.h"
#include "tests/sim/server_internal.h"
#include "tests/sim/view_internal.h"

enum { REPLICAS = 5, SEEDS = 3, LARGE_BYTES = LIMIT_DATA_BYTES - KIB };

static const char members[] = "1 2 3 4 5";
static bool traces;

static struct outcome run_seed(struct cluster_options options, uint64_t seed)
{
    struct outcome outcome;
    options.seed = seed;
    options.servers = REPLICAS;
    options.trace = traces;
    cluster_run(&options, &outcome);
    return outcome;
}

static void expect_pass_with(struct cluster_options options)
{
    for (int seed = 1; seed <= SEEDS; seed++) {
        const struct outcome outcome = run_seed(options, (uint64_t)seed);
        if (outcome.failed)
            fail_msg("seed %d, at %d ms: %s", seed, (int)(outcome.at_us / MS), outcome.text);
    }
}

static struct cluster_options options_of(void (*script)(struct cluster *))
{
    return (struct cluster_options){.slow = SLOW_MOUNT, .script = script};
}

static void expect_pass(void (*script)(struct cluster *))
{
    expect_pass_with(options_of(script));
}

static void start_ensemble(struct cluster *cluster)
{
    operator_start(cluster, members, members, PLAIN);
    expect_ensemble(cluster, members, NULL);
}

/* The request is valid until the next call. */
static struct request new_file(size_t len)
{
    static uint8_t content[LARGE_BYTES];
    static char name[16];
    static unsigned count;
    snprintf(name, sizeof name, "f%06u", count++);
    return (struct request){.kind = OP_CREATE,
                            .create = {.at = {ROOT_ID, bytes_of_text(name)},
                                       .kind = KIND_FILE,
                                       .data = {memset(content, (int)count, len), len}}};
}

/* --- a restarted follower --- */

static void restart_before_the_commit(struct cluster *cluster)
{
    enum { SYNC_MS = 4000 };
    start_ensemble(cluster);
    struct server *restarted = NULL;
    for (unsigned i = 0; i < REPLICAS && !cluster->outcome->failed; i++) {
        if (replica_leads(cluster->servers[i]->replica))
            continue;
        if (restarted)
            server_slow_disk(restarted, SYNC_MS * MS);
        restarted = cluster->servers[i];
    }
    if (!restarted)
        return;
    const uint64_t zxid = operator_write(cluster, "uncommitted");
    server_crash(restarted, PROCESS_KILLED);
    server_start(restarted);
    cluster_pass(cluster, SYNC_MS / 2);
    const struct replica *replica = restarted->life != 0 ? restarted->replica : NULL;
    expect_that(cluster, replica != NULL, "the leader lets the follower run");
    expect_that(cluster,
                replica && replica->serving && state_zxid(replica->state) == zxid &&
                    zab_committed(replica->ensemble.zab) < zxid,
                "the follower serves with an entry that is not committed");
    expect_ensemble(cluster, members, "uncommitted");
}

static void a_digest_with_an_uncommitted_entry_stops_no_follower(void **unused)
{
    (void)unused;
    expect_pass(restart_before_the_commit);
}

/* --- thin links to a mount --- */

static struct client_info info_of(struct mount *mount)
{
    struct client_info info;
    mount_info(mount, &info);
    return info;
}

static struct mount *start_mount(struct cluster *cluster)
{
    char servers[REPLICAS * 24];
    size_t len = 0;
    for (unsigned id = 1; id <= REPLICAS; id++)
        len += (size_t)snprintf(servers + len, sizeof servers - len, "," SERVER_HOST ":%u", CLIENT_PORTS + id);
    start_ensemble(cluster);
    struct mount *mount = mount_add_idle(cluster, servers + 1);
    cluster_pass(cluster, 2000);
    assert_int_equal(info_of(mount).state, CLIENT_CONNECTED);
    return mount;
}

static void write_file(struct cluster *cluster, size_t len)
{
    const struct request request = new_file(len);
    operator_propose(cluster, &request, 1000);
}

/* The changes come twice as fast as the link carries them. The heartbeats overtake the changes, and are answered in
 * time. */
static void outrun_link(struct mount *mount, size_t change_bytes)
{
    enum { RATE = 30000, FOR_MS = 16000 };
    const uint64_t pause_ms = change_bytes * 1000 / RATE / 2;
    struct cluster *cluster = mount->cluster;
    const struct client_info before = info_of(mount);
    uint64_t zxid = 0;
    network_narrow(cluster, before.replica - 1, mount->process.end, RATE);
    for (uint64_t ms = 0; ms < FOR_MS; ms += pause_ms) {
        const struct request file = new_file(change_bytes);
        const struct request write = {
            .kind = OP_WRITE,
            .write = {.at = {ROOT_ID, bytes_of_text("busy")},
                      .version = NO_VERSION_CHECK,
                      .edits =
                          (struct edit[]){{.kind = EDIT_TRUNCATE}, {.kind = EDIT_APPEND, .data = file.create.data}},
                      .count = 2}};
        zxid = operator_propose(cluster, &write, pause_ms);
    }
    cluster_pass(cluster, 1000);
    expect_that(cluster, info_of(mount).replica != before.replica, "the mount has left the thin link");
    expect_that(cluster, state_zxid(mount_tree(mount)) >= zxid, "the mount has caught up");
    expect_session(cluster, before.session);
}

static void send_small_changes(struct cluster *cluster)
{
    struct mount *mount = start_mount(cluster);
    operator_write(cluster, "busy");
    outrun_link(mount, 3000);
}

static void a_mount_leaves_a_link_that_delays_small_changes(void **unused)
{
    (void)unused;
    expect_pass(send_small_changes);
}

/* A move does not fetch the large file again, so that file is no reason to stay. */
static void send_large_changes(struct cluster *cluster)
{
    struct mount *mount = start_mount(cluster);
    operator_write(cluster, "busy");
    write_file(cluster, LARGE_BYTES);
    expect_that(cluster, state_view_bytes(mount_tree(mount)) >= LARGE_BYTES, "the mount has the large file");
    outrun_link(mount, 30000);
}

static void a_mount_with_a_large_file_leaves_a_link_that_delays_large_changes(void **unused)
{
    (void)unused;
    expect_pass(send_large_changes);
}

/* The thin part is at the host, so no server is better. Each trial fetches the large change again. */
static void try_servers_in_vain(struct cluster *cluster)
{
    struct mount *mount = start_mount(cluster);
    const uint64_t session = info_of(mount).session;
    for (unsigned i = 0; i < REPLICAS; i++)
        network_narrow(cluster, i, mount->process.end, 8000);
    write_file(cluster, 200000);
    cluster_pass(cluster, 40000);
    expect_that(cluster, mount->client->trials == REPLICAS / 2, "the mount has tried a majority of the servers");
    expect_session(cluster, session);
}

static void a_session_outlasts_the_trials_of_servers(void **unused)
{
    (void)unused;
    expect_pass(try_servers_in_vain);
}

/* --- the simulator's own invariant Cost --- */

/* A worker without a tree attaches, and is sent one file of a directory that is too large to come with its content. */
static void send_file_to_new_worker(struct cluster *cluster, bool is_open)
{
    struct mount *mount = mount_add_idle(cluster, SERVER_HOST ":101");
    struct view_check *view = mount->view;
    struct result result;
    mount->content_at_open = true;
    for (uint64_t zxid = 1; zxid <= 10; zxid++)
        state_apply(view->mirror, &(struct entry){.zxid = zxid, .request = new_file(LARGE_BYTES)}, &result, NULL);
    view->asks[1] = (struct view_ask){.kind = SUBSCRIBE_CONTENT, .id = result.id, .valid = is_open};
    cost_receives(view, &(struct message){.kind = MESSAGE_ATTACHED});
    view->received = LARGE_BYTES;
    cost_settle(view);
}

static void send_open_file(struct cluster *cluster)
{
    send_file_to_new_worker(cluster, true);
}

static void send_closed_file(struct cluster *cluster)
{
    send_file_to_new_worker(cluster, false);
}

static void only_an_open_file_may_be_sent_to_a_new_worker(void **unused)
{
    (void)unused;
    expect_pass(send_open_file);
    const struct outcome outcome = run_seed(options_of(send_closed_file), 1);
    assert_string_equal(outcome.checker, "Cost");
}

/* --- a restarted leader --- */

static uint64_t failing_call;

/* Replica 2 leads with a tree that is not yet committed, and needs replica 3, which is behind. */
static void fail_one_call_of_the_leader(struct cluster *cluster)
{
    struct server *leader = cluster->servers[1];
    start_ensemble(cluster);
    operator_stop(cluster, "3");
    expect_ensemble(cluster, "1 2 4 5", NULL);
    operator_write(cluster, "missed");
    expect_ensemble(cluster, "1 2 4 5", "missed");
    operator_stop(cluster, "1 2 4 5");
    operator_start(cluster, "1 2", members, PLAIN);
    cluster_pass(cluster, 1000);
    server_fail_disk(leader, failing_call, 1, EIO);
    operator_start(cluster, "3", members, PLAIN);
    cluster_pass(cluster, SETTLE_MS);
    if (leader->life == 0) /* A failed write ends a replica. */
        operator_start(cluster, "2", members, PLAIN);
    expect_ensemble(cluster, "1 2 3", "missed");
}

static void a_restarted_leader_outlasts_a_failed_read_of_its_log(void **unused)
{
    (void)unused;
    for (failing_call = 0; failing_call < 16; failing_call++)
        expect_pass(fail_one_call_of_the_leader);
}

/* --- an uneven disk --- */

/* The leader's syncs are slow and quick in turn, with a pause after each slow one. Returns whether the leader stays. */
static bool leads_with_uneven_disk(struct cluster *cluster, uint64_t slow_ms, uint64_t pause_ms)
{
    enum { QUICK_MS = 5, TOTAL_SLOW_MS = 2 * LIMIT_DISK_WAIT_MS };
    struct server *leader = cluster->servers[0];
    for (unsigned i = 0; i < REPLICAS; i++)
        if (replica_leads(cluster->servers[i]->replica))
            leader = cluster->servers[i];
    /* This sync makes the worker thread take over from the loop. */
    server_slow_disk(leader, (uint64_t)SLOWER_MS / 2 * MS);
    for (uint64_t turn = 0; turn < 2 * (uint64_t)TOTAL_SLOW_MS / slow_ms && replica_leads(leader->replica); turn++) {
        const struct request request = new_file(1);
        operator_propose(cluster, &request, turn % 2 == 1 ? slow_ms + pause_ms : SLOWER_MS);
        server_slow_disk(leader, (turn % 2 == 0 ? slow_ms : QUICK_MS) * MS);
    }
    server_slow_disk(leader, 0);
    return replica_leads(leader->replica);
}

static void overload_the_leaders_disk(struct cluster *cluster)
{
    start_ensemble(cluster);
    if (cluster->outcome->failed)
        return;
    expect_that(cluster, leads_with_uneven_disk(cluster, 4000, 1500), "the leader outlasts separate stalls");
    expect_that(cluster, !leads_with_uneven_disk(cluster, 500, 30), "the leader with an overloaded disk resigns");
}

static void quick_syncs_do_not_hide_an_overloaded_disk(void **unused)
{
    (void)unused;
    expect_pass(overload_the_leaders_disk);
}

static void stall_the_leader_in_quick_succession(struct cluster *cluster)
{
    start_ensemble(cluster);
    if (!cluster->outcome->failed)
        expect_that(cluster, !leads_with_uneven_disk(cluster, 4000, 500), "the leader resigns");
    expect_ensemble(cluster, members, NULL);
}

static void stalls_less_than_a_second_apart_add_up(void **unused)
{
    (void)unused;
    expect_pass(stall_the_leader_in_quick_succession);
}

/* The scene has four stalls. Three of the shorter stalls are just within the limit, and so are two of the longer. */
static void a_leader_keeps_its_clients_if_its_disk_recovers_in_time(void **unused)
{
    (void)unused;
    expect_pass_with((struct cluster_options){.slow = SLOW_STALLS, .stall_ms = 3100});
    expect_pass_with((struct cluster_options){.slow = SLOW_STALLS, .stall_ms = 4700});
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_digest_with_an_uncommitted_entry_stops_no_follower),
        cmocka_unit_test(a_mount_leaves_a_link_that_delays_small_changes),
        cmocka_unit_test(a_mount_with_a_large_file_leaves_a_link_that_delays_large_changes),
        cmocka_unit_test(a_session_outlasts_the_trials_of_servers),
        cmocka_unit_test(only_an_open_file_may_be_sent_to_a_new_worker),
        cmocka_unit_test(a_restarted_leader_outlasts_a_failed_read_of_its_log),
        cmocka_unit_test(quick_syncs_do_not_hide_an_overloaded_disk),
        cmocka_unit_test(stalls_less_than_a_second_apart_add_up),
        cmocka_unit_test(a_leader_keeps_its_clients_if_its_disk_recovers_in_time),
    };
    traces = argc > 2;
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
