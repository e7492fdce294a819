#include "fs/pactctl/switch/zoo_start.h"

#include <poll.h>

#include "proto/os/clock.h"

enum {
    POLL_MS = 20,
    ELECTION_MS = 3000, /* A server without a leader by then will take part in the election, and needs no help. */
    RESTART_MS = 2000,  /* By default, systemd refuses more than five starts in ten seconds. */
    PATIENCE_GAPS = 10,
};

enum start_stage { STAGE_LOADING, STAGE_LOOKING, STAGE_SYNCING, STAGE_ENDED, STAGE_RELOADING, STAGE_JOINED };

/* ZooKeeper opens its election port after loading. It raises acceptedEpoch when it meets a leader, and currentEpoch
 * when it has that leader's state. */
static enum start_stage next_start_stage(const struct switch_run *run, struct epochs given, enum start_stage stage)
{
    const bool listens = zoo_address_probe(&run->cfg.self->election) == EADDRINUSE;
    const struct epochs epochs = zoo_dir_epochs(&run->zoo_dirs[0], 0);
    const bool has_met_leader = epochs.accepted > given.accepted;
    if (epochs.current > given.current)
        return STAGE_JOINED;
    if (listens)
        return has_met_leader ? STAGE_SYNCING : STAGE_LOOKING;
    return stage == STAGE_RELOADING || (stage == STAGE_LOADING && !has_met_leader) ? stage : STAGE_ENDED;
}

int zoo_start_follow(struct switch_run *run, struct epochs given)
{
    if (run->cfg.server_count == 1)
        return EXIT_DONE;
    enum start_stage stage = STAGE_LOADING;
    uint64_t since_ms = clock_ms();
    const uint64_t until_ms = since_ms + PATIENCE_GAPS * run->figures.gap_ms;
    for (uint64_t now_ms; (now_ms = clock_ms()) < until_ms; poll(NULL, 0, POLL_MS)) {
        const enum start_stage before = stage;
        stage = next_start_stage(run, given, before);
        if (stage != before)
            since_ms = now_ms;
        if (stage == STAGE_JOINED || (stage == STAGE_LOOKING && now_ms - since_ms >= ELECTION_MS))
            return EXIT_DONE;
        if (stage == STAGE_ENDED && now_ms - since_ms >= RESTART_MS) {
            if (unit_restart(run->zookeeper_unit) != EXIT_DONE)
                return EXIT_FAILED;
            stage = STAGE_RELOADING;
        }
    }
    findings_add(&run->findings, WARNING, "ZooKeeper has not joined its ensemble yet; see the log of the unit %s",
                 run->zookeeper_unit);
    return EXIT_DONE;
}
