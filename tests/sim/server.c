#include "tests/sim/server_internal.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/runtime/replica.h"
#include "tests/sim/members.h"
#include "tests/sim/tcp.h"
#include "tests/sim/zk.h"
#include "tests/support/error_name.h"

/* --- running --- */

struct server *server_running(void)
{
    struct process *process = process_running();
    assert(process->end < SERVERS_MAX);
    return (struct server *)process;
}

bool server_has_effect(struct server *server)
{
    if (!server->dead && server->crash_at_effect > 0 && --server->crash_at_effect == 0) {
        trace(server->cluster, "%u crashes in the middle of a turn", server->id);
        watch_turn(server);
        server->dead = true;
    }
    return !server->dead;
}

static void run_restart(struct cluster *cluster, struct event *event)
{
    struct server *server = cluster->servers[event->tag];
    if (server->life == 0 && !server->held)
        server_start(server);
}

static void restart_later(struct server *server)
{
    event_add(server->cluster, (struct event){.run = run_restart, .end = ENDS_MAX, .tag = server->index},
              pick_between(server->cluster, 50, 1500) * MS);
}

void server_expect_failure(struct server *server, int code)
{
    if (server->unexpected_failure == code)
        server->unexpected_failure = ERR_OK;
}

void server_check_failures(struct server *server)
{
    if (server->unexpected_failure != ERR_OK)
        violated(server->cluster, "Fatal", "replica %u ends itself: %s", server->id,
                 error_name(server->unexpected_failure));
}

/* A script expects a failure only after it has happened. */
static void note_failure(struct server *server, int code)
{
    if (server->unexpected_failure == ERR_OK)
        server->unexpected_failure = code;
    if (!server->cluster->options.script)
        server_check_failures(server);
}

/* A replica may end itself because of its disk, and for no other reason. */
static void settle(struct server *server)
{
    const int failure = server->replica->failure;
    if (!server->dead) {
        watch_turn(server);
        contract_turn(server);
    }
    if (!server->dead && failure == ERR_OK)
        return;
    server->failure = failure;
    if (!server->dead && failure != ERR_IO && failure != ERR_NO_SPACE && !server->flipped)
        note_failure(server, failure);
    server_crash(server, simdisk_is_off(server->disk) ? POWER_LOST : PROCESS_KILLED);
    restart_later(server);
}

static void run(struct process *process)
{
    struct server *server = (struct server *)process;
    if (server->life == 0)
        return;
    if (server->cluster->recent_bytes) /* Each load of the state resets the limit. */
        server->replica->recent.max_bytes = server->cluster->recent_bytes;
    loop_run(server);
    settle(server);
}

/* --- life --- */

struct server *server_new(struct cluster *cluster, unsigned index)
{
    struct server *server = mem_new(sizeof *server);
    server->process = (struct process){.cluster = cluster, .end = index, .run = run};
    server->process.drift_ppm = (int64_t)pick(cluster, 40001) - 20000;
    server->process.wall_ns = ((int64_t)pick(cluster, 2001) - 1000) * 1000000;
    server->process.boot_ms = pick_between(cluster, 1000, 1000000);
    server->cluster = cluster;
    server->index = index;
    server->id = server->command.id = index + 1;
    for (uint8_t id = 1; id <= cluster->server_count; id++)
        server->command.machines[id] = id;
    server->disk = simdisk_new();
    server->sync_us = pick_between(cluster, 50, 2000);
    /* Some tables fill only on a replica that lags. With a still slower disk, it would not wait for its syncs. */
    if (cluster->options.tiny_tables && index == 0)
        server->lag_us = pick_between(cluster, SLOWER_MS / 2, SLOWER_MS * 9 / 10) * MS;
    server->snapshot_every = cluster->large_files ? pick_between(cluster, 300, 600) : pick_between(cluster, 10, 200);
    if (cluster->options.snapshot_every)
        server->snapshot_every = cluster->options.snapshot_every;
    space_choose(server);
    return server;
}

/* The replica shuts down in order, so that its memory is freed, but nothing of that reaches the disk or the network. */
static void end_process(struct server *server)
{
    struct process *before = process_enter(&server->process);
    server->dead = true;
    if (server->life != 0)
        replica_end(server->replica);
    replica_free(server->replica);
    contract_end(server);
    server->replica = NULL;
    server->life = 0;
    server->process.stalled_us = server->process.wake_us = 0;
    process_leave(before);
}

void server_end(struct server *server)
{
    end_process(server);
}

void server_free(struct server *server)
{
    end_process(server);
    items_free(&server->log);
    simdisk_free(server->disk);
    free(server);
}

uint64_t server_life(const struct server *server)
{
    return server->life;
}

uint64_t server_stalled_until(const struct server *server)
{
    return server->process.stalled_us;
}

bool server_waits_for_disk(const struct server *server)
{
    const uint64_t sync_done_us = server->loop.sync.request ? server->loop.sync.done_us : 0;
    return number_max(server->process.blocked_us, sync_done_us) > server->cluster->now_us + ZAB_PING_MS * MS;
}

void server_stall(struct server *server, uint64_t for_us)
{
    struct process *process = &server->process;
    process->stalled_us = number_max(process->stalled_us, server->cluster->now_us) + for_us;
    event_put_off(server->cluster, server->index, process->stalled_us);
    network_end_stalls(server->cluster, server->index);
    tcp_server_stops(server);
}

void server_go_on(struct server *server)
{
    event_put_off(server->cluster, server->index, server->cluster->now_us);
    server->process.stalled_us = 0;
}

void server_jump_clock(struct server *server, int64_t by_ns)
{
    server->process.wall_ns += by_ns;
}

void server_set_command(struct server *server, const struct server_command *command)
{
    server->command = *command;
    server->id = command->id;
}

static int open_replica(struct server *server)
{
    const struct server_command *command = &server->command;
    char addresses[SERVERS_MAX][2][32], text[512];
    struct replica_member members[SERVERS_MAX];
    struct replica_options options = {
        .id = server->id,
        .data = "data",
        .members = members,
        .saved_members = command->saved_members,
        .adopt = command->adopt,
        .recover = command->recover,
        .recover_stays = command->recover_stays,
        .restore = command->restore,
        .snapshot_every_entries = server->snapshot_every,
        .history.span_ms = server->disk_bytes ? LIMIT_HISTORY_MS : 0,
        .zookeeper = {.address = SERVER_HOST ":2181", .timeout_min_ms = ZK_TIMEOUT_LEAST_MS},
        .ends_quickly = true};
    for (uint32_t id = 1; id <= SERVERS_MAX; id++) {
        const size_t i = options.member_count;
        if (command->machines[id] == 0)
            continue;
        snprintf(addresses[i][0], sizeof addresses[i][0], SERVER_HOST ":%d", CLIENT_PORTS + command->machines[id]);
        snprintf(addresses[i][1], sizeof addresses[i][1], SERVER_HOST ":%d", command->machines[id]);
        members[options.member_count++] = (struct replica_member){id, addresses[i][0], addresses[i][1]};
    }
    server->dead = false;
    server->crash_at_effect = 0;
    int code = replica_open(&options, &server->replica, text, sizeof text);
    if (code == ERR_OK)
        code = log_read(server);
    else
        trace(server->cluster, "%u does not start: %s", server->id, text);
    server->failure = code;
    if (code != ERR_OK)
        end_process(server);
    return code;
}

static void begin(struct server *server)
{
    server->life = ++server->lives;
    if (server->cluster->intake_bytes)
        server->replica->intake.flight_limit = server->replica->intake.held_limit = server->cluster->intake_bytes;
    watch_begin(server);
    network_end_lives(server->cluster, server->index);
    replica_begin(server->replica);
    process_wake(&server->process, 0);
    settle(server);
}

/* A disk that is damaged is replaced: the replica is rebuilt from the others, or never. */
void server_start(struct server *server)
{
    struct process *before = process_enter(&server->process);
    assert(server->life == 0);
    if (server->cluster->options.members)
        members_choose_list(server);
    int code = open_replica(server);
    const bool is_unreadable = code == ERR_CORRUPT || code == ERR_BAD_FORMAT;
    if (is_unreadable && server->cluster->options.script) {
        note_failure(server, code);
    } else if (is_unreadable) {
        if (!server->flipped)
            violated(server->cluster, "Disk", "replica %u finds a disk corrupt that was not damaged", server->id);
        server_wipe(server);
        code = open_replica(server);
    }
    if (code == ERR_OK) {
        begin(server);
    } else { /* a failing disk */
        if (simdisk_is_off(server->disk))
            simdisk_power_loss(server->disk, pick(server->cluster, UINT64_MAX));
        restart_later(server);
    }
    process_leave(before);
}

void server_crash(struct server *server, enum power power)
{
    struct cluster *cluster = server->cluster;
    if (server->life == 0)
        return;
    trace(cluster, "%u %s", server->id, power == POWER_LOST ? "loses its power" : "is killed");
    note(cluster, 'C', server->index, power);
    cluster->outcome->counts.crashes++;
    cluster->outcome->counts.power_losses += power == POWER_LOST;
    tcp_server_dies(server, power);
    end_process(server);
    network_end_dies(cluster, server->index);
    if (power == POWER_LOST)
        simdisk_power_loss(server->disk, pick(cluster, UINT64_MAX));
    else
        simdisk_reset(server->disk);
}

void server_hold(struct server *server, bool held)
{
    server->held = held;
}

/* --- the disk's faults --- */

uint64_t server_sync_us(const struct server *server)
{
    return server->sync_us + (server->cluster->healed ? 0 : server->lag_us);
}

void server_slow_disk(struct server *server, uint64_t sync_us)
{
    server->slow_us = sync_us;
}

void server_fail_disk(struct server *server, uint64_t calls, uint64_t count, int error)
{
    simdisk_fail(server->disk, simdisk_calls(server->disk) + calls, count, error);
}

void server_heal_disk(struct server *server)
{
    server->slow_us = 0;
    server->crash_at_effect = 0;
    simdisk_set_capacity(server->disk, server->disk_bytes);
    if (!simdisk_is_off(server->disk))
        simdisk_reset(server->disk);
}

void server_cut_power_at_call(struct server *server, uint64_t calls)
{
    if (server->life != 0)
        simdisk_power_off(server->disk, simdisk_calls(server->disk) + calls);
}

void server_crash_at_effect(struct server *server, unsigned effects)
{
    server->crash_at_effect = effects;
}

void server_flip_bit(struct server *server)
{
    struct cluster *cluster = server->cluster;
    size_t count = 0;
    while (simdisk_name(server->disk, count))
        count++;
    if (count == 0)
        return;
    const char *name = simdisk_name(server->disk, pick(cluster, count));
    uint64_t size = simdisk_size(server->disk, name);
    if (size == 0)
        return;
    server->flipped = true;
    simdisk_flip(server->disk, name, pick(cluster, size * 8));
    trace(server->cluster, "%u has a bit flipped in %s", server->id, name);
}

void server_wipe(struct server *server)
{
    assert(server->life == 0);
    trace(server->cluster, "%u has an empty disk", server->id);
    simdisk_free(server->disk);
    server->disk = simdisk_new();
    simdisk_set_capacity(server->disk, server->disk_bytes);
    server->damaged = true;
    server->flipped = server->voter = false;
    server->durable = 0;
    server->promises = (struct promises){0};
    server->cluster->outcome->counts.wipes++;
    items_free(&server->log);
}

/* --- what it is --- */

void server_view(const struct server *server, struct server_view *view)
{
    const struct replica *replica = server->replica;
    *view = (struct server_view){.id = server->id,
                                 .damaged = server->damaged || server->flipped,
                                 .voter = server->voter,
                                 .alive = server->life != 0,
                                 .loaded = server->loaded};
    if (!view->alive)
        return;
    view->leading = replica_leads(replica);
    view->following = replica->serving && !view->leading;
    view->applied = server->delivered;
}

const struct items *server_log(const struct server *server)
{
    return &server->log;
}

bool server_holds(const struct server *server, uint64_t zxid, uint64_t hash)
{
    if (zxid > server->durable)
        return false;
    if (zxid <= server->log.floor)
        return true; /* a snapshot has it: only what is committed is in one */
    size_t after = items_after(&server->log, zxid);
    return after > 0 && server->log.list[after - 1]->zxid == zxid && server->log.list[after - 1]->hash == hash;
}
