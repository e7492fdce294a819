#include "fs/pactctl/switch/zoo_start.h"

#include <poll.h>

#include "fs/job/runner.h"
#include "fs/pactctl/switch/zoo_query.h"
#include "fs/pactctl/switch/zoo_unit.h"
#include "proto/os/clock.h"

enum {
    POLL_MS = 50,
    ELECTION_MS = 3000, /* A server without a leader by then will take part in the election, and needs no help. */
    RESTART_MS = 2000,  /* By default, systemd refuses more than five starts in ten seconds. */
    TIMEOUTS = 3,       /* Each stage may take one timeout, and the whole start this many. */
};

enum start_stage { STAGE_LOADING, STAGE_LOOKING, STAGE_SYNCING, STAGE_ENDED, STAGE_RELOADING, STAGE_SERVING };

/* A port with TLS tells nothing without a certificate. The epoch then shows whether a converted server has joined a
 * leader. Any other server may follow a leader of the epoch that it has already. */
static bool zookeeper_serves(const struct switch_run *run, bool has_new_epoch)
{
    struct zoo_answer answer;
    if (run->cfg.client.port != 0)
        return zoo_query_serves(&run->cfg.client, &answer);
    if (run->cfg.server_count > 1 && run->outcome == OUTCOME_CONVERTED)
        return has_new_epoch;
    return zoo_query_connects(&run->cfg.secure_client);
}

/* ZooKeeper opens its election port after loading. It raises acceptedEpoch when it meets a leader, and currentEpoch
 * when it has that leader's state. */
static enum start_stage next_start_stage(const struct switch_run *run, struct epochs given, enum start_stage stage)
{
    const bool listens = zoo_address_probe(&run->cfg.self->election) == EADDRINUSE;
    const struct epochs epochs = zoo_dir_epochs(&run->zoo_dirs[0], 0);
    const bool has_met_leader = epochs.accepted > given.accepted;
    if (zookeeper_serves(run, epochs.current > given.current))
        return STAGE_SERVING;
    if (listens)
        return has_met_leader ? STAGE_SYNCING : STAGE_LOOKING;
    return stage == STAGE_RELOADING || (stage == STAGE_LOADING && !has_met_leader) ? stage : STAGE_ENDED;
}

/* A fenced ZooKeeper never opens its election port, so a voter with an open port has gone back. */
static bool has_running_majority(const struct zoo_cfg *cfg)
{
    uint32_t count = 0;
    for (const struct zoo_server *server = cfg->servers; server < cfg->servers + cfg->server_count; server++)
        count += server->votes && (server == cfg->self || zoo_query_connects(&server->election));
    return count >= zoo_cfg_seat(cfg).quorum;
}

/* A restart would pass on to the units that require ZooKeeper's. */
static int start_zookeeper_again(const char *unit)
{
    return zoo_unit_state(unit) == ZOO_UNIT_UP ? unit_restart(unit) : unit_command("start", NULL, unit);
}

static int fail_start(const struct switch_run *run, const char *what)
{
    return fail("ZooKeeper has this host's data, but %s; see journalctl -u %s, and run the command again", what,
                run->zookeeper_unit);
}

int zoo_start_follow(const struct switch_run *run, struct epochs given)
{
    const uint64_t begun_ms = clock_ms(), timeout_ms = switch_start_timeout_ms(run);
    enum start_stage stage = STAGE_LOADING;
    bool has_majority = false;
    for (uint64_t since_ms = begun_ms; !is_interrupted(); poll(NULL, 0, POLL_MS)) {
        const enum start_stage before = stage;
        stage = next_start_stage(run, given, before);
        const uint64_t now_ms = clock_ms();
        if (stage != before)
            since_ms = now_ms;
        if (stage == STAGE_SERVING)
            return EXIT_DONE;
        if (stage == STAGE_LOOKING && now_ms - since_ms >= ELECTION_MS && !has_majority) {
            has_majority = has_running_majority(&run->cfg);
            if (!has_majority)
                return EXIT_DONE;
        }
        if (stage == STAGE_LOADING && now_ms - since_ms >= RESTART_MS &&
            zoo_unit_state(run->zookeeper_unit) == ZOO_UNIT_FAILED)
            return fail_start(run, "its unit has failed");
        if (now_ms - since_ms >= timeout_ms || now_ms - begun_ms >= TIMEOUTS * timeout_ms)
            break;
        if (stage == STAGE_ENDED && now_ms - since_ms >= RESTART_MS) {
            if (start_zookeeper_again(run->zookeeper_unit) != EXIT_DONE)
                return EXIT_FAILED;
            stage = STAGE_RELOADING;
        }
    }
    return fail_start(run, has_majority ? "does not serve, although a majority runs" : "does not serve");
}
