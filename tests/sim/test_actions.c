/* Shows that the runtime and Zab keep one view of the disk and the links. Each script plays one case on the product's
 * replicas. The seeds choose only delays.
 *
 * `sim_test_actions NAME` runs one test, and `sim_test_actions NAME trace` traces that test. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/runtime/ensemble/ensemble.h"
#include "replica/runtime/loop/pipeline.h"
#include "tests/sim/operator.h"
#include "tests/sim/server_internal.h"
#include "tests/sim/wrap.h"

enum { REPLICAS = 3, SEEDS = 3 };

static const char members[] = "1 2 3";
static bool traces;

struct script {
    void (*play)(struct cluster *cluster);
    enum slow_scene scene;
};

static void play(void **state)
{
    const struct script *script = *state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const struct cluster_options options = {
            .seed = seed, .servers = REPLICAS, .slow = script->scene, .trace = traces, .script = script->play};
        struct outcome outcome;
        cluster_run(&options, &outcome);
        if (outcome.failed)
            fail_msg("seed %d, at %d ms: %s", (int)seed, (int)(outcome.at_us / MS), outcome.text);
    }
}

struct roles {
    struct server *leader, *follower, *other;
};

static struct roles start_ensemble(struct cluster *cluster)
{
    unsigned leader = 0;
    operator_start(cluster, members, members, PLAIN);
    expect_ensemble(cluster, members, NULL);
    assert_false(cluster->outcome->failed);
    while (!replica_leads(cluster->servers[leader]->replica))
        leader++;
    return (struct roles){cluster->servers[leader], cluster->servers[(leader + 1) % REPLICAS],
                          cluster->servers[(leader + 2) % REPLICAS]};
}

static void cut_off(const struct server *server, bool cut)
{
    const char machine[] = {(char)('1' + server->index), '\0'};
    operator_cut(server->cluster, machine, cut);
}

/* --- a late snapshot --- */

/* The follower gets what a former leader had sent before a later write. */
static void a_late_snapshot_replaces_nothing(struct cluster *cluster)
{
    static uint8_t chunk[STREAM_CHUNK_BYTES];
    const struct roles roles = start_ensemble(cluster);
    struct replica *sender = roles.other->replica;
    struct snapshot_cursor *cursor = snapshot_begin(sender->state);
    const struct zab_message sync = {.kind = ZAB_SYNC, .sync = ZAB_SNAP, .epoch = 1, .zxid = snapshot_zxid(cursor)};
    operator_write(cluster, "acknowledged");
    const uint64_t life = roles.follower->life;

    struct process *before = process_enter(&roles.other->process);
    peers_send(sender, roles.follower->id, &(struct peer_message){.kind = PEER_ZAB, .zab = sync});
    for (size_t len; (len = snapshot_read(cursor, chunk, sizeof chunk)) > 0;)
        peers_send(sender, roles.follower->id,
                   &(struct peer_message){.kind = PEER_SNAPSHOT_CHUNK, .chunk = {chunk, len}});
    peers_send(sender, roles.follower->id, &(struct peer_message){.kind = PEER_SNAPSHOT_END});
    snapshot_end(cursor);
    process_leave(before);

    cluster_pass(cluster, 1000);
    expect_that(cluster, roles.follower->life == life, "the follower runs on");
    expect_ensemble(cluster, members, "acknowledged");
}

/* --- a full disk --- */

/* The founding replaces each replica's Zab. Replica 1 is as pactd starts it after an epoch did not fit. */
static void a_new_zab_knows_of_the_full_disk(struct cluster *cluster)
{
    struct server *full = cluster->servers[0];
    operator_start(cluster, members, members, PLAIN);
    cluster_pass(cluster, 500);
    expect_that(cluster, !full->replica->serving, "the ensemble is not founded yet");
    struct process *before = process_enter(&full->process);
    pipeline_lacks_epoch_space(full->replica);
    process_leave(before);

    while (full->life != 0 && full->replica->full && !cluster->outcome->failed) {
        expect_that(cluster, zab_last(full->replica->ensemble.zab) == store_last_zxid(full->replica->store),
                    "Zab counts only the entries that the log has");
        cluster_pass(cluster, 10);
    }
    operator_write(cluster, "kept");
    expect_ensemble(cluster, members, "kept");
}

/* --- a link that ends in a send --- */

static struct server *overflowing; /* The queue of the link to this replica has no room for the next SYNC. */

static bool is_sync(const void *message, size_t len)
{
    struct peer_message decoded;
    struct arena *arena = arena_new();
    const bool is_decoded = decode_peer_message((struct bytes){message, len}, arena, &decoded) == ERR_OK;
    arena_free(arena);
    return is_decoded && decoded.kind == PEER_ZAB && decoded.zab.kind == ZAB_SYNC;
}

/* A real link reports its end from within the send that overflows its queue. */
WRAP(mesh_send);
int __wrap_mesh_send(struct mesh *mesh, uint32_t peer, const void *message, size_t len, uint64_t now_ms)
{
    if (overflowing == NULL || peer != overflowing->id || !is_sync(message, len))
        return __real_mesh_send(mesh, peer, message, len, now_ms);
    struct replica *replica = server_running()->replica;
    mesh_drop(mesh, peer, now_ms);
    peers_lose(replica, peers_find(replica, peer));
    cut_off(overflowing, true);
    overflowing = NULL;
    return ERR_UNREACHABLE;
}

/* The link returns when the replica leads no more. A feed that was left over would send entries then. */
static void a_feed_ends_although_its_link_ended_first(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    overflowing = roles.follower;
    server_crash(roles.follower, PROCESS_KILLED);
    server_start(roles.follower);
    cluster_pass(cluster, 2000);
    expect_that(cluster, overflowing == NULL, "the leader's SYNC has overflowed the link");
    operator_write(cluster, "kept");

    cut_off(roles.other, true);
    cluster_pass(cluster, 2000);
    expect_that(cluster, !roles.leader->replica->serving, "the leader has stepped down");
    cut_off(roles.follower, false);
    cut_off(roles.other, false);
    expect_ensemble(cluster, members, "kept");
}

/* --- digests --- */

/* A follower that has older clients sends its status to all members, beside the status for the comparison. */
static void no_status_has_the_digest_of_another_zxid(struct cluster *cluster)
{
    enum { SYNC_MS = 4000 };
    const struct roles roles = start_ensemble(cluster);
    server_slow_disk(roles.leader, (uint64_t)SLOWER_MS / 2 * MS); /* The worker thread takes the syncs over. */
    operator_write(cluster, "committed");
    server_slow_disk(roles.leader, SYNC_MS * MS);
    server_slow_disk(roles.other, SYNC_MS * MS);
    const uint64_t zxid = operator_write(cluster, "uncommitted");
    server_crash(roles.follower, PROCESS_KILLED);
    server_start(roles.follower);
    cluster_pass(cluster, SYNC_MS / 4);

    struct replica *replica = roles.follower->replica;
    const uint64_t life = roles.follower->life;
    expect_that(cluster, replica->serving && state_zxid(replica->state) == zxid && !replica_is_committed(replica),
                "the follower serves with an entry that is not committed");
    replica->ensemble.reported_clients = true;
    cluster_pass(cluster, SYNC_MS / 4);
    expect_that(cluster, roles.follower->life == life, "the leader lets the follower run");
    server_slow_disk(roles.leader, 0);
    server_slow_disk(roles.other, 0);
    expect_ensemble(cluster, members, "uncommitted");
}

#define CASE(function, scene)                                                                                          \
    .name = #function, .test_func = play, .initial_state = &(struct script)                                            \
    {                                                                                                                  \
        function, scene                                                                                                \
    }

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        {CASE(a_late_snapshot_replaces_nothing, SLOW_NOTHING)},
        {CASE(a_new_zab_knows_of_the_full_disk, SLOW_NOTHING)},
        {CASE(a_feed_ends_although_its_link_ended_first, SLOW_NOTHING)},
        {CASE(no_status_has_the_digest_of_another_zxid, SLOW_MOUNT)},
    };
    traces = argc > 2;
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
