/* Gives replicas data that they cannot load, because of a bug in the loader, a read error or a newer state version. A
 * replica must keep the data from which it can start, and must never go on with a part of its state. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/runtime/ensemble/ensemble.h"
#include "replica/runtime/ensemble/start.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/state/internal.h"
#include "replica/state/load/loader.h"
#include "replica/state/load/record_read.h"
#include "tests/sim/roles.h"
#include "tests/sim/server_internal.h"
#include "tests/sim/wrap.h"
#include "tests/sim/zab_facts.h"

WRAP(record_read_node);
WRAP(tree_adopt);

enum { REPLICAS = 3, SNAPSHOT_EVERY = 5, CONTENT_BYTES = 8 * KIB, RETRY_MS = 61000 };

/* What the loader refuses of the znode "spoilt". Only a whole load looks at a znode's place in the tree. */
static enum { REFUSES_NOTHING, REFUSES_RECORD, REFUSES_PLACE } bug;

int __wrap_record_read_node(struct bytes from, struct node **node, uint64_t *parent, size_t *head_len)
{
    const int code = __real_record_read_node(from, node, parent, head_len);
    if (code != ERR_OK || bug != REFUSES_RECORD || !bytes_are(node_name(*node), "spoilt"))
        return code;
    node_free(*node);
    return ERR_CORRUPT;
}

bool __wrap_tree_adopt(struct state *state, struct node *node, struct node *parent, uint64_t name_hash)
{
    return (bug != REFUSES_PLACE || !bytes_are(node_name(node), "spoilt")) &&
           __real_tree_adopt(state, node, parent, name_hash);
}

static void expect_pass(void (*script)(struct cluster *))
{
    const struct cluster_options options = {
        .seed = 1, .servers = REPLICAS, .calm = true, .snapshot_every = SNAPSHOT_EVERY, .script = script};
    struct outcome outcome;
    bug = REFUSES_NOTHING;
    cluster_run(&options, &outcome);
    if (outcome.failed)
        fail_msg("at %d ms: %s", (int)(outcome.at_us / MS), outcome.text);
}

static void restart_all(struct cluster *cluster, const char *name)
{
    operator_stop(cluster, "1 2 3");
    operator_start(cluster, "1 2 3", "1 2 3", PLAIN);
    expect_ensemble(cluster, "1 2 3", name);
}

static void write_content(struct cluster *cluster)
{
    static const char content[CONTENT_BYTES] = "busy";
    const struct edit put = {.kind = EDIT_PUT, .data = {content, sizeof content}};
    const struct op_write write = {
        .at = {ROOT_ID, bytes_of_text("busy")}, .version = NO_VERSION_CHECK, .edits = &put, .count = 1};
    operator_propose(cluster, &(struct request){.kind = OP_WRITE, .write = write}, TICK_MS);
}

static void fill_segments(struct cluster *cluster)
{
    for (unsigned i = 0; i < 8 * SEGMENT_BYTES / CONTENT_BYTES; i++)
        write_content(cluster);
}

/* Returns the zxid of "spoilt". The log has lost its beginning before that. */
static uint64_t start_and_spoil(struct cluster *cluster)
{
    cluster->timing = (struct zab_timing){0};
    restart_all(cluster, NULL);
    for (unsigned i = 0; i < REPLICAS; i++)
        store_keep_snapshots(cluster->servers[i]->replica->store, LOG_SNAPSHOTS_KEPT); /* Some would keep only one. */
    operator_write(cluster, "busy");
    fill_segments(cluster);
    expect_that(cluster, store_base_zxid(cluster->servers[0]->replica->store) > 0, "the log is purged");
    return operator_write(cluster, "spoilt");
}

static void expect_unloadable(struct cluster *cluster, uint64_t spoilt, bool is_unloadable)
{
    for (unsigned i = 0; i < REPLICAS && !cluster->outcome->failed; i++) {
        const struct replica *replica = cluster->servers[i]->replica;
        expect_that(cluster, replica->history.checkpoint.is_unloadable == is_unloadable,
                    "the replica knows of its snapshot");
        expect_that(cluster, (store_base_zxid(replica->store) < spoilt) == is_unloadable,
                    "the log is kept exactly while no snapshot loads");
        expect_that(cluster, (store_snapshot_zxid(replica->store) < spoilt) == is_unloadable,
                    "the store counts only on a snapshot that loads");
    }
}

static void outlast_the_bug(struct cluster *cluster, uint64_t spoilt)
{
    fill_segments(cluster);
    cluster_pass(cluster, RETRY_MS);
    operator_write(cluster, "last");
    expect_unloadable(cluster, spoilt, true);
    restart_all(cluster, "last");
    bug = REFUSES_NOTHING;
    cluster_pass(cluster, RETRY_MS);
    fill_segments(cluster);
    expect_unloadable(cluster, spoilt, false);
}

static void refuse_a_record(struct cluster *cluster)
{
    bug = REFUSES_RECORD;
    outlast_the_bug(cluster, start_and_spoil(cluster));
}

static void a_refused_record_keeps_the_log_until_a_snapshot_loads(void **unused)
{
    (void)unused;
    expect_pass(refuse_a_record);
}

static bool have_snapshots_since(const struct cluster *cluster, uint64_t zxid)
{
    for (unsigned i = 0; i < REPLICAS; i++)
        if (store_snapshot_zxid(cluster->servers[i]->replica->store) < zxid)
            return false;
    return true;
}

static void refuse_a_place(struct cluster *cluster)
{
    const uint64_t spoilt = start_and_spoil(cluster);
    for (unsigned i = 0; i <= SNAPSHOT_EVERY && !have_snapshots_since(cluster, spoilt); i++)
        write_content(cluster);
    expect_that(cluster, have_snapshots_since(cluster, spoilt), "each replica has a snapshot with that znode");
    bug = REFUSES_PLACE;
    restart_all(cluster, "spoilt");
    outlast_the_bug(cluster, spoilt);
}

static void a_start_that_falls_back_keeps_the_older_snapshot(void **unused)
{
    (void)unused;
    expect_pass(refuse_a_place);
}

/* --- a start that cannot load everything --- */

static enum { READS_ALL, SNAPSHOT_FAILS, LOG_FAILS, LOG_ENDS } next_read; /* The fault happens once. */

WRAP(snapshot_reader_next);
int __wrap_snapshot_reader_next(struct snapshot_reader *reader, void *to, size_t cap, size_t *len)
{
    if (next_read != SNAPSHOT_FAILS)
        return __real_snapshot_reader_next(reader, to, cap, len);
    next_read = READS_ALL;
    return ERR_IO;
}

WRAP(log_reader_next);
int __wrap_log_reader_next(struct log_reader *reader, uint64_t *zxid, struct bytes *entry)
{
    if (next_read != LOG_FAILS && next_read != LOG_ENDS)
        return __real_log_reader_next(reader, zxid, entry);
    const int code = next_read == LOG_FAILS ? ERR_IO : ERR_OK;
    next_read = READS_ALL;
    *zxid = 0;
    return code;
}

static void expect_no_start(struct server *server, int code)
{
    restart(server, PROCESS_KILLED);
    expect_that(server->cluster, server->life == 0, "the replica does not start");
    expect_ended(server->cluster, server->index + 1, code);
}

/* The newest snapshot has "spoilt", an older one does not, and the log has the later znode "last". */
static struct server *prepare_start(struct cluster *cluster)
{
    const uint64_t spoilt = start_and_spoil(cluster);
    struct server *server = cluster->servers[1];
    for (unsigned i = 0; i <= SNAPSHOT_EVERY && store_snapshot_zxid(server->replica->store) < spoilt; i++)
        write_content(cluster);
    server->replica->history.checkpoint.every_entries = UINT32_MAX;
    const uint64_t last = operator_write(cluster, "last"), snapshot = store_snapshot_zxid(server->replica->store);
    expect_that(cluster, spoilt <= snapshot && snapshot < last, "a start needs both the snapshot and the log");
    return server;
}

static void fail_reads(struct cluster *cluster)
{
    struct server *server = prepare_start(cluster);
    next_read = SNAPSHOT_FAILS;
    expect_no_start(server, ERR_IO);
    next_read = LOG_FAILS;
    expect_no_start(server, ERR_IO);
    restart_all(cluster, "last");
}

static void a_read_error_ends_the_start(void **unused)
{
    (void)unused;
    expect_pass(fail_reads);
}

static void end_log_early(struct cluster *cluster)
{
    struct server *server = prepare_start(cluster);
    bug = REFUSES_PLACE;
    next_read = LOG_ENDS;
    expect_no_start(server, ERR_CORRUPT);
}

/* The replica has acknowledged all that its newest snapshot holds. */
static void a_start_that_falls_back_must_reach_the_newest_snapshot(void **unused)
{
    (void)unused;
    expect_pass(end_log_early);
}

/* --recover loads the state a second time, after its wait for the other members. */
static void fail_second_load(struct cluster *cluster)
{
    prepare_start(cluster);
    operator_stop(cluster, THREE_MEMBERS);
    operator_start(cluster, "2", THREE_MEMBERS, RECOVER);
    next_read = SNAPSHOT_FAILS;
    expect_ended(cluster, 2, ERR_IO);
}

static void a_read_error_ends_a_recovery(void **unused)
{
    (void)unused;
    expect_pass(fail_second_load);
}

/* --- a newer state version --- */

static bool is_older_release; /* The replicas that start lack the newest state version. */
static uint64_t applied_zxid; /* of the last entry that note_applying has seen */

WRAP(start_load);
int __wrap_start_load(struct replica *replica, char *text, size_t text_len)
{
    if (is_older_release)
        replica->state_version_max = STATE_VERSION - 1;
    return __real_start_load(replica, text, text_len);
}

static void note_applying(struct replica *replica, const struct entry *entry)
{
    (void)replica;
    applied_zxid = entry->zxid;
}

/* No ensemble runs below the newest version, so the follower forgets that version, and the leader logs it again. */
static void meet_newer_version(struct cluster *cluster)
{
    const struct request raise = {.kind = OP_SET_STATE_VERSION, .state_version = STATE_VERSION};
    for (unsigned i = 0; i < REPLICAS; i++)
        cluster->servers[i]->snapshot_every = UINT32_MAX;
    const struct roles roles = start_ensemble(cluster);
    is_older_release = true;
    roles.follower->replica->state_version_max = STATE_VERSION - 1;
    roles.follower->replica->applying = note_applying;
    applied_zxid = 0;
    struct process *before = process_enter(&roles.leader->process);
    pipeline_propose_own(roles.leader->replica, &raise);
    process_leave(before);
    const uint64_t zxid = operator_write(cluster, "newer");
    expect_ended(cluster, roles.follower->index + 1, ERR_BAD_FORMAT);
    expect_that(cluster, applied_zxid == 0, "the follower has applied no entry of the newer version");
    expect_no_start(roles.follower, ERR_BAD_FORMAT);

    roles.other->replica->history.checkpoint.every_entries = 1;
    cluster_pass(cluster, 1000);
    expect_that(cluster, store_snapshot_zxid(roles.other->replica->store) == zxid, "a snapshot has that version");
    expect_no_start(roles.other, ERR_BAD_FORMAT);
    is_older_release = false;
    restart_all(cluster, "newer");
}

static void an_older_release_neither_applies_nor_loads_a_newer_version(void **unused)
{
    (void)unused;
    expect_pass(meet_newer_version);
}

static void meet_unknown_version(struct cluster *cluster)
{
    struct server *leader = start_ensemble(cluster).leader;
    struct process *before = process_enter(&leader->process);
    pipeline_propose_own(leader->replica,
                         &(struct request){.kind = OP_SET_STATE_VERSION, .state_version = STATE_VERSION + 1});
    pipeline_sync(leader->replica);
    process_leave(before);
    expect_no_start(leader, ERR_BAD_FORMAT);
}

/* The state would only refuse that entry, and would apply the later ones by the old rules. */
static void a_start_skips_no_entry_of_a_future_release(void **unused)
{
    (void)unused;
    expect_pass(meet_unknown_version);
}

/* --- the leader's snapshot --- */

static enum { FEEDS_ALL, FEED_FAILS, FEED_IS_LOST } feeding; /* A lost feed shows only at the snapshot's end. */

WRAP(loader_feed);
int __wrap_loader_feed(struct snapshot_loader *loader, const void *at, size_t len)
{
    if (feeding == FEEDS_ALL || loader != server_running()->replica->ensemble.install.loader)
        return __real_loader_feed(loader, at, len);
    return feeding == FEED_FAILS ? ERR_CORRUPT : ERR_OK;
}

static void refuse_installation(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    const uint64_t kept = operator_write(cluster, "busy"), life = roles.follower->life;
    cut_off(roles.follower, true);
    fill_segments(cluster);
    operator_write(cluster, "last");
    cut_off(roles.follower, false);
    cluster_pass(cluster, 3000);
    assert_int_equal(roles.follower->life, life);
    const struct replica *replica = roles.follower->replica;
    expect_that(cluster, replica->ensemble.install_failure.health == INSTALL_PAUSED, "the follower pauses");
    expect_that(cluster, zab_facts(replica->ensemble.zab).full, "Zab knows of the pause");
    expect_that(cluster, state_zxid(replica->state) == kept && zab_last(replica->ensemble.zab) == kept,
                "the follower keeps its state and its history");
    feeding = FEEDS_ALL;
    expect_ensemble(cluster, THREE_MEMBERS, "last");
}

static void a_follower_keeps_its_state_until_a_snapshot_loads(void **unused)
{
    (void)unused;
    feeding = FEED_FAILS;
    expect_pass(refuse_installation);
    feeding = FEED_IS_LOST;
    expect_pass(refuse_installation);
}

/* Only a leader can append on a script's word, so the leader gets the snapshot here. */
static void refuse_first_chunk(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    struct replica *replica = roles.leader->replica;
    char text[LIMIT_TEXT_BYTES];
    struct process *before = process_enter(&roles.leader->process);
    install_expect(replica, roles.follower->id, UINT64_MAX);
    install_chunk(replica, (struct bytes){0});
    replica->log_sync.by_worker_ms = UINT64_MAX;
    pipeline_propose_own(replica, &(struct request){.kind = OP_NOOP});
    feeding = FEED_FAILS;
    install_chunk(replica, bytes_of_text("damaged"));
    feeding = FEEDS_ALL;
    expect_that(cluster, replica->ensemble.install_failure.health == INSTALL_PAUSED, "the pause begins at once");
    expect_that(cluster, store_durable_zxid(replica->store) == store_last_zxid(replica->store),
                "the log has no entry that Zab is told to forget");
    expect_that(cluster, start_again(replica, text, sizeof text) == ERR_OK && zab_facts(replica->ensemble.zab).full,
                "a new Zab knows of the pause");
    process_leave(before);
    server_crash(roles.leader, PROCESS_KILLED);
}

static void a_pause_begins_with_a_durable_log(void **unused)
{
    (void)unused;
    expect_pass(refuse_first_chunk);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_refused_record_keeps_the_log_until_a_snapshot_loads),
        cmocka_unit_test(a_start_that_falls_back_keeps_the_older_snapshot),
        cmocka_unit_test(a_read_error_ends_the_start),
        cmocka_unit_test(a_start_that_falls_back_must_reach_the_newest_snapshot),
        cmocka_unit_test(a_read_error_ends_a_recovery),
        cmocka_unit_test(an_older_release_neither_applies_nor_loads_a_newer_version),
        cmocka_unit_test(a_start_skips_no_entry_of_a_future_release),
        cmocka_unit_test(a_follower_keeps_its_state_until_a_snapshot_loads),
        cmocka_unit_test(a_pause_begins_with_a_durable_log),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
