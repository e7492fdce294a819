/* Gives the disks of some runs a size. Their replicas keep all history, so they must drop it to go on. The smallest
 * disks cannot hold the tree for long, so their replicas become full, and cannot store the leader's snapshot. */
#include "tests/sim/server_internal.h"

#include <inttypes.h>

#include "proto/base/number.h"
#include "replica/runtime/history/disk_room.h"

enum {
    FEWEST_SEGMENTS = 2, /* a snapshot from the leader needs a second one */
    MOST_SEGMENTS = 32,
    SPARE_SEGMENTS = 4,
};

void space_choose(struct server *server)
{
    struct cluster *cluster = server->cluster;
    if (!cluster->options.small_disks)
        return;
    const uint64_t most = chance(cluster, 250) ? 4 * FEWEST_SEGMENTS : MOST_SEGMENTS;
    server->disk_bytes = pick_between(cluster, FEWEST_SEGMENTS * SEGMENT_BYTES, most * SEGMENT_BYTES);
    if (cluster->large_files)
        server->disk_bytes += 64 * MIB;
    server->first_disk_bytes = server->disk_bytes;
    simdisk_set_capacity(server->disk, server->disk_bytes);
}

void server_fill_disk(struct server *server)
{
    trace(server->cluster, "%u has no free space", server->id);
    simdisk_set_capacity(server->disk, number_max(simdisk_used(server->disk), 1));
}

/* The state may have taken all of the first size. The rest is for snapshots of the largest tree so far, and is small
 * enough for the history to fill it again. */
void server_enlarge_disk(struct server *server)
{
    if (server->disk_bytes == 0)
        return;
    server->disk_bytes = server->first_disk_bytes + 3 * server->cluster->tree_bytes + SPARE_SEGMENTS * SEGMENT_BYTES;
    simdisk_set_capacity(server->disk, server->disk_bytes);
}

void server_unlimit_disk_unless_full(struct server *server)
{
    if (server->disk_bytes == 0 || server->was_full)
        return;
    server->disk_bytes = 0;
    simdisk_set_capacity(server->disk, 0);
}

/* A planned failure also keeps files from being removed. */
void space_check(struct server *server, int code)
{
    if (code == ERR_NO_SPACE && server->disk_bytes != 0 && !simdisk_failed(server->disk) &&
        store_drop_history(server->replica->store))
        violated(server->cluster, "Space", "replica %u is out of space, but has kept history", server->id);
}

static void trace_files(const struct server *server)
{
    const char *name;
    trace(server->cluster, "%u is full: its disk has %" PRIu64 " bytes, a snapshot about %" PRIu64, server->id,
          server->disk_bytes, disk_room_snapshot_bytes(server->replica));
    for (size_t i = 0; (name = simdisk_name(server->disk, i)) != NULL; i++)
        trace(server->cluster, "%u has %s of %" PRIu64 " bytes", server->id, name, simdisk_size(server->disk, name));
}

void space_watch(struct server *server)
{
    const struct replica *replica = server->replica;
    struct cluster_counts *counts = &server->cluster->outcome->counts;
    const bool is_paused = replica->ensemble.install_failure.health == INSTALL_PAUSED;
    counts->history_drops += store_history_losses(replica->store) - server->losses;
    if (replica->full && !server->was_full) {
        counts->full_disks++;
        trace_files(server);
    }
    counts->failed_installs += is_paused && !server->was_paused;
    server->losses = store_history_losses(replica->store);
    server->was_full = replica->full;
    server->was_paused = is_paused;
    if (server->disk_bytes == 0)
        return;
    server->cluster->tree_bytes = number_max(server->cluster->tree_bytes, disk_room_snapshot_bytes(replica));
    if (server->disk_bytes > server->first_disk_bytes)
        server_enlarge_disk(server);
}
