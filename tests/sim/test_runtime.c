/* Scripts the moments at which a replica's runtime could keep what is out of date: a snapshot replaces the tree, a full
 * disk withdraws proposals, or a mount has left a link that still seems to be up.
 *
 * `sim_test_runtime NAME` runs one test, and `sim_test_runtime NAME trace` traces that test. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "fs/client/client_internal.h"
#include "replica/runtime/ensemble/start.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/state/apply/apply.h"
#include "tests/sim/mount.h"
#include "tests/sim/operator.h"
#include "tests/sim/server_internal.h"
#include "tests/sim/wrap.h"

WRAP(start_release_state);
WRAP(view_install);

enum { REPLICAS = 3, SEEDS = 3, LOOK_MS = 10, NO_ANSWER = -1, CONTENT_BYTES = 8 * KIB };

static const struct request noop = {.kind = OP_NOOP};
static const uint8_t team_key[PRINCIPAL_KEY_BYTES] = {7, 7, 7};
static bool traces;
static bool keeps_late_readers; /* The replicas behave as those of release 1.5.0 do. */
static bool rejects_missed;     /* No view can be loaded together with the changes that it has missed. */
static unsigned failed_steps;

void __wrap_start_release_state(struct replica *replica)
{
    if (!keeps_late_readers || !replica->ensemble.install.loader)
        __real_start_release_state(replica);
}

int __wrap_view_install(struct state *view, struct bytes records, struct view_step *step)
{
    int code = __real_view_install(view, records, step);
    if (code == ERR_OK && rejects_missed && step->missed_end)
        code = ERR_CORRUPT;
    failed_steps += code != ERR_OK;
    return code;
}

/* Returns the counts of the last seed. */
static struct cluster_counts expect_pass(void (*script)(struct cluster *))
{
    struct outcome outcome;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const struct cluster_options options = {
            .seed = seed, .servers = REPLICAS, .calm = true, .snapshot_every = 5, .trace = traces, .script = script};
        failed_steps = 0;
        cluster_run(&options, &outcome);
        if (outcome.failed)
            fail_msg("seed %d, at %d ms: %s", (int)seed, (int)(outcome.at_us / MS), outcome.text);
    }
    return outcome.counts;
}

static void start_replicas(struct cluster *cluster, const char *machines)
{
    cluster->timing = (struct zab_timing){0};
    cluster->intake_bytes = 0;
    operator_start(cluster, machines, machines, PLAIN);
    expect_ensemble(cluster, machines, NULL);
}

static struct mount *start_mount(struct cluster *cluster, unsigned machine)
{
    operator_mount(cluster, machine);
    return cluster->mounts[cluster->mount_count - 1];
}

static struct client_info info_of(struct mount *mount)
{
    struct client_info info;
    mount_info(mount, &info);
    return info;
}

/* --- requests --- */

static void note_result(void *arg, const struct result *result)
{
    *(int *)arg = result->code;
}

/* The client keeps `code` until it answers, which may be after the script has returned. */
static void submit(struct mount *mount, const struct request *request, int *code)
{
    *code = NO_ANSWER;
    mount_submit(mount, request, false, note_result, code);
}

static int await_answer(struct cluster *cluster, const int *code)
{
    for (unsigned waited = 0; waited < 2 * SETTLE_MS && *code == NO_ANSWER; waited += LOOK_MS)
        cluster_pass(cluster, LOOK_MS);
    return *code;
}

static void expect_success(struct mount *mount, const struct request *request, const char *what)
{
    static int code;
    submit(mount, request, &code);
    expect_that(mount->cluster, await_answer(mount->cluster, &code) == ERR_OK, what);
}

static void grant_reading(struct mount *admin)
{
    const struct op_grant grant = {
        .name = bytes_of_text("team"), .at = {.id = ROOT_ID}, .key = {team_key, sizeof team_key}};
    expect_success(admin, &(struct request){.kind = OP_GRANT, .grant = grant}, "a key is granted");
    cluster_pass(admin->cluster, TICK_MS);
}

/* Logs a write of this letter, which fails if the file is absent. Returns the zxid. */
static uint64_t fill_file(struct cluster *cluster, const char *name, char letter)
{
    static char content[CONTENT_BYTES];
    const struct edit put = {.kind = EDIT_PUT, .data = {memset(content, letter, sizeof content), sizeof content}};
    const struct request request = {
        .kind = OP_WRITE,
        .write = {.at = {ROOT_ID, bytes_of_text(name)}, .version = NO_VERSION_CHECK, .edits = &put, .count = 1}};
    return operator_propose(cluster, &request, TICK_MS);
}

/* Returns 0 if the mount lacks the content. */
static char first_letter(const struct mount *mount, const char *name)
{
    char letter = 0;
    int code;
    const struct node *file = state_find(mount_tree(mount), (struct where){ROOT_ID, bytes_of_text(name)}, &code);
    if (file && !data_is_absent(node_data(file)))
        data_read(node_data(file), 0, &letter, 1);
    return letter;
}

/* --- a snapshot --- */

static struct server *start_with_follower(struct cluster *cluster)
{
    start_replicas(cluster, "1 2 3");
    operator_write(cluster, "config");
    operator_write(cluster, "busy");
    fill_file(cluster, "config", 'o');
    return cluster->servers[replica_leads(cluster->servers[0]->replica) ? 1 : 0];
}

static void cut_off(const struct server *server, bool is_cut)
{
    operator_cut(server->cluster, (char[]){(char)('1' + server->index), '\0'}, is_cut);
}

/* The others purge their logs, and then the follower is joined again by slow links. */
static void rejoin_by_snapshot(struct server *follower)
{
    struct cluster *cluster = follower->cluster;
    for (unsigned i = 0; i < 8 * SEGMENT_BYTES / CONTENT_BYTES; i++)
        fill_file(cluster, "busy", 'b');
    for (unsigned i = 0; i < REPLICAS; i++)
        if (i != follower->index)
            network_delay(cluster, i, follower->index,
                          (struct lateness){.rate = 25000, .until_us = cluster->now_us + (uint64_t)1000 * MS});
    cut_off(follower, false);
    for (unsigned waited = 0; waited < SETTLE_MS && !follower->replica->ensemble.install.loader; waited += LOOK_MS)
        cluster_pass(cluster, LOOK_MS);
    expect_that(cluster, follower->replica->ensemble.install.loader != NULL, "a snapshot comes");
}

static void read_during_installation(struct cluster *cluster)
{
    struct server *follower = start_with_follower(cluster);
    struct mount *mount = start_mount(cluster, follower->index + 1);
    cut_off(follower, true);
    const uint64_t changed = fill_file(cluster, "config", 'n');
    rejoin_by_snapshot(follower);
    fill_file(cluster, "busy", 'c'); /* This entry follows the snapshot. */
    for (unsigned waited = 0; waited < SETTLE_MS && first_letter(mount, "config") != 'n'; waited++) {
        expect_that(cluster, keeps_late_readers || state_zxid(mount_tree(mount)) < changed,
                    "the mount's content is as new as its position");
        cluster_pass(cluster, 1);
    }
    expect_that(cluster, first_letter(mount, "config") == 'n', "the mount shows the change");
    cluster_pass(cluster, 1000);
    expect_success(mount, &noop, "the mount writes");
}

static void a_snapshot_ends_the_views_that_began_during_its_installation(void **unused)
{
    (void)unused;
    assert_int_equal(expect_pass(read_during_installation).overtaken_readers, 1);
    assert_int_equal(failed_steps, 0);
}

static void a_mount_whose_load_fails_drops_its_held_content(void **unused)
{
    (void)unused;
    keeps_late_readers = true;
    expect_pass(read_during_installation);
    assert_in_range(failed_steps, 1, 2);
}

static void reconnect_after_a_change(struct cluster *cluster)
{
    struct server *follower = start_with_follower(cluster);
    struct mount *mount = start_mount(cluster, follower->index + 1);
    network_lose(cluster, mount->process.end, follower->index);
    fill_file(cluster, "config", 'n');
    cluster_pass(cluster, SETTLE_MS);
    expect_that(cluster, first_letter(mount, "config") == 'n', "the mount shows the change");
}

static void a_mount_whose_load_fails_twice_asks_for_no_missed_changes(void **unused)
{
    (void)unused;
    rejects_missed = true;
    expect_pass(reconnect_after_a_change);
    assert_int_equal(failed_steps, 2);
}

static void note_answer(void *arg, const struct client_answer *answer)
{
    *(int *)arg = answer->code;
}

static bool may_query(struct mount *mount)
{
    static int code;
    code = NO_ANSWER;
    struct process *before = process_enter(&mount->process);
    client_query(mount->client, &(struct query){.kind = QUERY_NODES, .at = {.id = ROOT_ID}}, note_answer, &code);
    process_leave(before);
    return await_answer(mount->cluster, &code) == ERR_OK;
}

static struct mount *start_querier(struct cluster *cluster, const char *address, const uint8_t *key)
{
    struct mount *mount = mount_add_idle(cluster, address);
    mount->asks_only = true;
    mount_restart_idle(mount, address, key ? principal_key_name(key) : KEY_OF_MOUNT);
    expect_that(cluster, may_query(mount), "a valid key may query");
    return mount;
}

static void replace_key_behind_snapshot(struct cluster *cluster)
{
    static const uint8_t new_key[PRINCIPAL_KEY_BYTES] = {8, 8, 8};
    const struct bytes name = bytes_of_text("team");
    struct server *follower = start_with_follower(cluster);
    const char *address = follower->index == 0 ? SERVER_HOST ":101" : SERVER_HOST ":102";
    struct mount *admin = start_mount(cluster, REPLICAS);
    grant_reading(admin);
    struct mount *former = start_querier(cluster, address, team_key), *other = start_querier(cluster, address, NULL);
    const uint32_t link = network_link(cluster, other->process.end, follower->index);
    cut_off(follower, true);
    expect_success(admin,
                   &(struct request){.kind = OP_REKEY, .rekey = {.name = name, .key = {new_key, sizeof new_key}}},
                   "a second key is added");
    expect_success(admin, &(struct request){.kind = OP_REKEY, .rekey = {.name = name}}, "the first key is revoked");
    rejoin_by_snapshot(follower);
    expect_ensemble(cluster, "1 2 3", NULL);
    expect_that(cluster, !may_query(former), "the revoked key is refused");
    expect_that(cluster, may_query(other) && network_link(cluster, other->process.end, follower->index) == link,
                "a valid key keeps its link");
}

static void a_snapshot_ends_the_links_of_keys_that_it_revokes(void **unused)
{
    (void)unused;
    expect_pass(replace_key_behind_snapshot);
}

/* --- a full disk of a single replica --- */

static uint64_t failing_call;

static void fill_disk_briefly(struct server *server, uint64_t for_ms)
{
    server_fail_disk(server, failing_call, UINT64_MAX / 2, ENOSPC);
    cluster_pass(server->cluster, for_ms);
    server_heal_disk(server);
}

static void fill_disk_between_two_syncs(struct cluster *cluster)
{
    enum { SYNC_MS = 100 };
    static const uint8_t content[SEGMENT_BYTES * 3 / 4]; /* It needs the log's next segment. */
    static int first, second;
    const struct request large = {
        .kind = OP_CREATE,
        .create = {.at = {ROOT_ID, bytes_of_text("large")}, .kind = KIND_FILE, .data = {content, sizeof content}}};
    struct server *leader = cluster->servers[0];
    leader->snapshot_every = UINT32_MAX;
    start_replicas(cluster, "1");
    struct mount *one = start_mount(cluster, 1), *other = start_mount(cluster, 1);
    fill_file(cluster, "absent", 'a');
    server_slow_disk(leader, (uint64_t)SYNC_MS * MS);
    expect_success(one, &noop, "the worker thread takes the syncs over");
    submit(one, &noop, &first);
    cluster_pass(cluster, SYNC_MS / 4);
    server_fill_disk(leader);
    submit(other, &large, &second);
    cluster_pass(cluster, (uint64_t)3 * SYNC_MS);
    server_heal_disk(leader);
    expect_that(cluster, await_answer(cluster, &first) == ERR_OK && await_answer(cluster, &second) == ERR_OK,
                "the writes that met the full disk succeed");
    expect_success(one, &noop, "the first mount goes on writing");
    expect_success(other, &noop, "the second mount goes on writing");
}

static void a_full_disk_keeps_the_numbers_of_durable_entries(void **unused)
{
    (void)unused;
    assert_int_equal(expect_pass(fill_disk_between_two_syncs).full_leaders, 1);
}

static void a_full_disk_keeps_the_closes_that_are_durable(void **unused)
{
    struct session_table table = {0};
    struct live_session *durable = session_table_add(&table, &(struct session_info){.id = 1});
    struct live_session *withdrawn = session_table_add(&table, &(struct session_info){.id = 2});
    (void)unused;
    session_table_close(durable, 10);
    session_table_close(withdrawn, 11);
    session_table_cut(&table, 10);
    assert_false(session_table_serves(durable));
    assert_true(session_table_serves(withdrawn));
    session_table_free(&table);
}

static void fill_disk_at_an_expiry(struct cluster *cluster)
{
    enum { TIMEOUT_MS = 1000 };
    struct server *leader = cluster->servers[0];
    start_replicas(cluster, "1");
    operator_propose(cluster, &(struct request){.kind = OP_CREATE_SESSION, .create_session.timeout_ms = TIMEOUT_MS},
                     TIMEOUT_MS / 2);
    expect_that(cluster, leader->replica->session_table.sessions != NULL, "there is a session");
    fill_disk_briefly(leader, TIMEOUT_MS);
    cluster_pass(cluster, SETTLE_MS);
    expect_that(cluster, leader->life != 0 && !leader->replica->session_table.sessions, "the session has expired");
}

static void a_withdrawn_expiry_is_proposed_again(void **unused)
{
    (void)unused;
    failing_call = 1;
    assert_int_equal(expect_pass(fill_disk_at_an_expiry).full_disks, 1);
}

static void fill_disk_at_the_founding(struct cluster *cluster)
{
    struct server *leader = cluster->servers[0];
    operator_start(cluster, "1", "1", PLAIN);
    fill_disk_briefly(leader, FULL_RETRY_MS);
    if (leader->life == 0) /* A replica that cannot save its epoch ends. */
        operator_start(cluster, "1", "1", PLAIN);
    start_mount(cluster, 1);
    expect_that(cluster, state_version(leader->replica->state) == STATE_VERSION, "the state version is the newest");
}

static void withdrawn_first_entries_are_proposed_again(void **unused)
{
    uint64_t full_disks = 0;
    (void)unused;
    for (failing_call = 1; failing_call <= 24; failing_call++)
        full_disks += expect_pass(fill_disk_at_the_founding).full_disks;
    assert_true(full_disks > 0);
}

/* --- an attachment that its mount has left --- */

static void move_unnoticed(struct mount *mount, const struct server *from, const struct server *to)
{
    struct cluster *cluster = mount->cluster;
    network_config(cluster)->silence_us = (uint64_t)10 * SETTLE_MS * MS;
    network_cut(cluster, mount->process.end, to->index, true);
    cluster_pass(cluster, 2000);
    network_cut(cluster, mount->process.end, to->index, false);
    network_cut(cluster, mount->process.end, from->index, true);
    network_lose(cluster, mount->process.end, from->index);
    cluster_pass(cluster, 2000);
    const struct live_session *session = session_table_find(&from->replica->session_table, info_of(mount).session);
    expect_that(cluster, info_of(mount).replica == to->id && session && session->attachment,
                "the mount has moved, and its former replica has not noticed");
}

/* The leader postpones a write that it would refuse, because the followers may have applied more than it has. */
static void postpone_request_of_moved_mount(struct cluster *cluster)
{
    enum { LATENCY_MS = 100 };
    static const uint8_t content[KIB];
    static int code;
    const struct request refused = {
        .kind = OP_CREATE,
        .create = {.at = {ROOT_ID, bytes_of_text("refused")}, .kind = KIND_FILE, .data = {content, sizeof content}}};
    const struct server *follower = start_with_follower(cluster), *leader = follower;
    char addresses[64];
    for (unsigned i = 0; i < REPLICAS; i++)
        if (replica_leads(cluster->servers[i]->replica))
            leader = cluster->servers[i];
    grant_reading(start_mount(cluster, REPLICAS));
    snprintf(addresses, sizeof addresses, SERVER_HOST ":%u," SERVER_HOST ":%u", CLIENT_PORTS + leader->id,
             CLIENT_PORTS + follower->id);
    struct mount *mount = mount_add_idle(cluster, addresses);
    mount_restart_idle(mount, addresses, principal_key_name(team_key));
    move_unnoticed(mount, leader, follower);
    for (unsigned i = 0; i < REPLICAS; i++)
        if (i != leader->index)
            network_delay(
                cluster, i, leader->index,
                (struct lateness){.latency_us = (uint64_t)LATENCY_MS * MS, .rate = MIB, .until_us = UINT64_MAX});
    submit(mount, &refused, &code);
    cluster_pass(cluster, LATENCY_MS / 2);
    fill_file(cluster, "config", 'n');
    expect_that(cluster, await_answer(cluster, &code) == ERR_ACCESS, "the postponed request is answered");
}

static void a_leader_asks_a_mount_again_that_has_moved_unnoticed(void **unused)
{
    (void)unused;
    assert_int_equal(expect_pass(postpone_request_of_moved_mount).postponed, 1);
}

/* --- an entry that the state skips --- */

/* A leader of release 1.5.0 can log a number twice after its disk was full. */
static void log_with_used_number(struct mount *sender, uint64_t ended)
{
    struct cluster *cluster = sender->cluster;
    struct server *leader = cluster->servers[0];
    const struct request request = {.kind = OP_CREDENTIAL,
                                    .credential = {.action = CREDENTIAL_END_SESSION, .session = ended}};
    const struct entry place = {.session = info_of(sender).session, .number = 1};
    struct buffer encoded = {0};
    assert_int_equal(encode_request(&request, &encoded), ERR_OK);
    struct process *before = process_enter(&leader->process);
    assert_int_equal(pipeline_propose(leader->replica, &place, (struct bytes){encoded.at, encoded.len}), ERR_OK);
    process_leave(before);
    buffer_free(&encoded);
    cluster_pass(cluster, 1000);
}

static void repeat_the_end_of_a_session(struct cluster *cluster)
{
    start_replicas(cluster, "1");
    struct mount *sender = start_mount(cluster, 1), *other = start_mount(cluster, 1);
    const uint64_t session = info_of(other).session;
    expect_success(sender, &noop, "the first number is used");
    cluster->may_repeat_numbers = true;
    log_with_used_number(sender, session);
    expect_session(cluster, session);
    if (!cluster->outcome->failed)
        log_with_used_number(sender, session + 1); /* There is no such session. */
    expect_success(sender, &noop, "the replica goes on");
}

static void a_skipped_entry_ends_no_session(void **unused)
{
    (void)unused;
    expect_pass(repeat_the_end_of_a_session);
}

static int reset_wrappers(void **unused)
{
    (void)unused;
    keeps_late_readers = rejects_missed = false;
    return 0;
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_snapshot_ends_the_views_that_began_during_its_installation),
        cmocka_unit_test_teardown(a_mount_whose_load_fails_drops_its_held_content, reset_wrappers),
        cmocka_unit_test_teardown(a_mount_whose_load_fails_twice_asks_for_no_missed_changes, reset_wrappers),
        cmocka_unit_test(a_snapshot_ends_the_links_of_keys_that_it_revokes),
        cmocka_unit_test(a_full_disk_keeps_the_numbers_of_durable_entries),
        cmocka_unit_test(a_full_disk_keeps_the_closes_that_are_durable),
        cmocka_unit_test(a_withdrawn_expiry_is_proposed_again),
        cmocka_unit_test(withdrawn_first_entries_are_proposed_again),
        cmocka_unit_test(a_leader_asks_a_mount_again_that_has_moved_unnoticed),
        cmocka_unit_test(a_skipped_entry_ends_no_session),
    };
    traces = argc > 2;
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
