/* A bug makes the loader refuse the snapshots of all replicas. The replicas must keep the data from which they can
 * start. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/state/internal.h"
#include "replica/state/load/record_read.h"
#include "tests/sim/operator.h"
#include "tests/sim/server_internal.h"
#include "tests/sim/wrap.h"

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

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_refused_record_keeps_the_log_until_a_snapshot_loads),
        cmocka_unit_test(a_start_that_falls_back_keeps_the_older_snapshot),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
