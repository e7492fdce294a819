/* Scripts a log that could take the space of the next snapshot. scripts.h says how to run one case. */
#include "replica/runtime/history/disk_room.h"
#include "replica/runtime/loop/pipeline.h"
#include "tests/sim/roles.h"
#include "tests/sim/scripts.h"
#include "tests/sim/server_internal.h"
#include "tests/sim/wrap.h"

WRAP(snapshot_writer_begin);

enum {
    CONTENT_BYTES = 8 * KIB,
    FILES = 6, /* A snapshot is larger than a segment, and so does not fit into what the segments leave over. */
    DISK_BYTES = 2 * (FILES + 1) * CONTENT_BYTES + 4 * SEGMENT_BYTES, /* the least that the manual asks for */
    WRITES = 2 * DISK_BYTES / CONTENT_BYTES,
    RETRY_MS = 60000,
    APPLY_MS = 11, /* A turn then applies one entry, so the log grows faster than a snapshot could free it. */
};

static unsigned failing_snapshots;
static int snapshot_error;

int __wrap_snapshot_writer_begin(struct store *store, uint64_t zxid, struct snapshot_writer **writer)
{
    if (failing_snapshots == 0)
        return __real_snapshot_writer_begin(store, zxid, writer);
    failing_snapshots--;
    return snapshot_error;
}

static struct request write_of(const char *name)
{
    static const uint8_t content[CONTENT_BYTES];
    static const struct edit put = {.kind = EDIT_PUT, .data = {content, sizeof content}};
    return (struct request){
        .kind = OP_WRITE,
        .write = {.at = {ROOT_ID, bytes_of_text(name)}, .version = NO_VERSION_CHECK, .edits = &put, .count = 1}};
}

static void fill_file(struct cluster *cluster, const char *name)
{
    const struct request request = write_of(name);
    operator_propose(cluster, &request, TICK_MS);
}

static void fill_tree(struct cluster *cluster)
{
    for (char name[] = "a"; name[0] < 'a' + FILES; name[0]++) {
        operator_write(cluster, name);
        fill_file(cluster, name);
    }
}

/* Only a lack of space causes snapshots. */
static void allow_long_logs(struct cluster *cluster)
{
    failing_snapshots = 0;
    snapshot_error = ERR_IO;
    for (unsigned i = 0; i < cluster->server_count; i++)
        cluster->servers[i]->snapshot_every = UINT32_MAX;
}

static struct server *start_alone(struct cluster *cluster)
{
    allow_long_logs(cluster);
    operator_start(cluster, "1", "1", PLAIN);
    expect_ensemble(cluster, "1", NULL);
    fill_tree(cluster);
    simdisk_set_capacity(cluster->servers[0]->disk, DISK_BYTES);
    return cluster->servers[0];
}

static void write_until_full(struct server *server)
{
    const struct request request = write_of("a");
    int code = ERR_OK;
    for (unsigned i = 0; i < WRITES && code == ERR_OK; i++) {
        struct process *before = process_enter(&server->process);
        code = pipeline_propose_own(server->replica, &request);
        process_leave(before);
        cluster_pass(server->cluster, TICK_MS);
    }
    expect_that(server->cluster, code == ERR_NO_SPACE, "the log fills the disk");
}

static void expect_space(struct server *server, uint64_t after_ms)
{
    cluster_pass(server->cluster, after_ms);
    expect_that(server->cluster, !server->replica->full, "the replica has space again");
}

static void outlast_failing_snapshots(struct server *server)
{
    failing_snapshots = UINT32_MAX;
    snapshot_error = ERR_IO;
    write_until_full(server);
    cluster_pass(server->cluster, SETTLE_MS);
    failing_snapshots = 0;
    expect_space(server, RETRY_MS);
}

static void the_log_leaves_space_while_snapshots_fail(struct cluster *cluster)
{
    outlast_failing_snapshots(start_alone(cluster));
}

/* After a snapshot that did not fit, the log may take all space. That ends with the next snapshot that fits. */
static void the_log_leaves_space_again_when_a_snapshot_has_fitted(struct cluster *cluster)
{
    struct server *server = start_alone(cluster);
    struct checkpoint *checkpoint = &server->replica->history.checkpoint;
    failing_snapshots = UINT32_MAX;
    snapshot_error = ERR_NO_SPACE;
    checkpoint->every_entries = 1;
    cluster_pass(cluster, SETTLE_MS);
    expect_that(cluster, checkpoint->has_lacked_space, "a snapshot has not fitted");
    failing_snapshots = 0;
    cluster_pass(cluster, RETRY_MS);
    expect_that(cluster, !checkpoint->has_lacked_space, "the next snapshot has fitted");
    checkpoint->every_entries = UINT32_MAX;
    outlast_failing_snapshots(server);
}

static void a_full_disk_ends_the_pause_after_a_failed_snapshot(struct cluster *cluster)
{
    struct server *server = start_alone(cluster);
    failing_snapshots = 1;
    write_until_full(server);
    expect_space(server, SETTLE_MS);
}

static void a_follower_catches_up_with_more_log_than_its_disk_holds(struct cluster *cluster)
{
    allow_long_logs(cluster);
    const struct roles roles = start_ensemble(cluster);
    fill_tree(cluster);
    simdisk_set_capacity(roles.follower->disk, DISK_BYTES);
    cut_off(roles.follower, true);
    for (unsigned i = 0; i < WRITES; i++)
        fill_file(cluster, "a");
    operator_write(cluster, "last");
    cluster->apply_us = (uint64_t)APPLY_MS * MS;
    cut_off(roles.follower, false);
    cluster_pass(cluster, RETRY_MS);
    expect_ensemble(cluster, THREE_MEMBERS, "last");
}

/* A real snapshot can be somewhat larger than its estimate. */
static void the_log_leaves_more_than_the_estimate(struct cluster *cluster)
{
    struct server *server = start_alone(cluster);
    const uint64_t estimate = disk_room_snapshot_bytes(server->replica);
    failing_snapshots = UINT32_MAX;
    simdisk_set_capacity(server->disk, simdisk_used(server->disk) + estimate + KIB + 3 * (uint64_t)SEGMENT_BYTES);
    write_until_full(server);
    expect_that(cluster, store_room_bytes(server->replica->store) >= estimate + CONTENT_BYTES, "a margin is left");
}

/* A reserve that no snapshot would use must not make the replica full. */
static void the_log_takes_the_space_of_a_snapshot_that_would_free_nothing(struct cluster *cluster)
{
    struct server *server = start_alone(cluster);
    struct store *store = server->replica->store;
    const uint64_t snapshot_bytes = disk_room_snapshot_bytes(server->replica);
    const uint64_t segment = store_segment_number(store);
    while (store_segment_number(store) < segment + 3 && !cluster->outcome->failed)
        fill_file(cluster, "a");
    cluster_pass(cluster, SETTLE_MS);
    struct process *before = process_enter(&server->process);
    store_make_room(store, UINT64_MAX);
    process_leave(before);
    expect_that(cluster, !store_snapshot_frees_log(store, store_last_zxid(store)), "a snapshot would free nothing");
    simdisk_set_capacity(server->disk, simdisk_used(server->disk) + snapshot_bytes + KIB);
    const uint64_t next = store_segment_number(store) + 1;
    while (store_segment_number(store) < next && !server->replica->full && !cluster->outcome->failed)
        fill_file(cluster, "a");
    expect_space(server, 0);
}

/* The burst fills several segments in one turn, so no early snapshot can prevent the pause. */
static void a_leader_that_a_burst_has_filled_serves_again(struct cluster *cluster)
{
    allow_long_logs(cluster);
    const struct roles roles = start_ensemble(cluster);
    fill_tree(cluster);
    simdisk_set_capacity(roles.leader->disk, DISK_BYTES);
    const struct request request = write_of("a");
    int code = ERR_OK;
    struct process *before = process_enter(&roles.leader->process);
    for (unsigned i = 0; i < WRITES && code == ERR_OK; i++)
        code = pipeline_propose_own(roles.leader->replica, &request);
    process_leave(before);
    expect_that(cluster, code == ERR_NO_SPACE, "the burst fills the disk");
    expect_space(roles.leader, SETTLE_MS);
    operator_write(cluster, "last");
    expect_ensemble(cluster, THREE_MEMBERS, "last");
}

static void the_estimate_covers_a_small_snapshot(struct cluster *cluster)
{
    const struct server *leader = start_ensemble(cluster).leader;
    static uint8_t slice[64 * KIB];
    uint64_t bytes = 0;
    struct snapshot_cursor *cursor = snapshot_begin(leader->replica->state);
    for (size_t len; (len = snapshot_read(cursor, slice, sizeof slice)) > 0;)
        bytes += len;
    snapshot_end(cursor);
    expect_that(cluster, bytes <= disk_room_snapshot_bytes(leader->replica), "the estimate is not too small");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        {CASE(the_log_leaves_space_while_snapshots_fail, SLOW_NOTHING)},
        {CASE(the_log_leaves_space_again_when_a_snapshot_has_fitted, SLOW_NOTHING)},
        {CASE(a_full_disk_ends_the_pause_after_a_failed_snapshot, SLOW_NOTHING)},
        {CASE(a_follower_catches_up_with_more_log_than_its_disk_holds, SLOW_NOTHING)},
        {CASE(the_log_leaves_more_than_the_estimate, SLOW_NOTHING)},
        {CASE(the_log_takes_the_space_of_a_snapshot_that_would_free_nothing, SLOW_NOTHING)},
        {CASE(a_leader_that_a_burst_has_filled_serves_again, SLOW_NOTHING)},
        {CASE(the_estimate_covers_a_small_snapshot, SLOW_NOTHING)},
    };
    scripts_choose(argc, argv);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
