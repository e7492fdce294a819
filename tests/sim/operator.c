#include "tests/sim/operator.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "replica/backup/backup.h"
#include "replica/runtime/leader/members.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/state/apply/apply.h"
#include "tests/sim/mount.h"
#include "tests/sim/server_internal.h"
#include "tests/sim/wrap.h"
#include "tests/support/error_name.h"

WRAP(members_rule);
WRAP(nanosleep);

enum { LOOK_MS = 50, STEADY_MS = 3000, CHANGE_MS = 4000, COMMIT_MS = 4 * TICK_MS };
#define YEARS_LATER_NS INT64_C(100000000000000000) /* The epochs of a restore are read from a clock after 2025. */

/* --- words --- */

static void read_list(const char *list, uint8_t machines[SERVERS_MAX + 1])
{
    memset(machines, 0, SERVERS_MAX + 1);
    for (char *end; *list != '\0'; list = end) {
        const unsigned long id = strtoul(list, &end, 10);
        const unsigned long machine = *end == '@' ? strtoul(end + 1, &end, 10) : id;
        assert(id >= 1 && id <= SERVERS_MAX && machine >= 1 && machine <= SERVERS_MAX);
        machines[id] = (uint8_t)machine;
    }
}

static bool is_among(const char *machines, const struct server *server)
{
    return strchr(machines, (int)('1' + server->index)) != NULL;
}

/* Moves *server, which is NULL at first, on to the next of the machines. Returns false after the last. */
static bool next_machine(const struct cluster *cluster, const char *machines, struct server **server)
{
    for (unsigned i = *server ? (*server)->index + 1 : 0; i < cluster->server_count; i++) {
        *server = cluster->servers[i];
        if (is_among(machines, *server))
            return true;
    }
    return false;
}

static const char all[] = "1234567";

void expect_that(struct cluster *cluster, bool holds, const char *what)
{
    if (!holds)
        violated(cluster, "Script", "it is not so that %s", what);
}

/* --- machines --- */

static const char *backup_path(void)
{
    static char path[] = "/tmp/pact-sim-backup-XXXXXX";
    static bool made;
    if (!made)
        close(mkstemp(path));
    made = true;
    return path;
}

void operator_stop(struct cluster *cluster, const char *machines)
{
    for (struct server *server = NULL; next_machine(cluster, machines, &server);)
        server_crash(server, POWER_LOST);
}

void operator_start_with(struct cluster *cluster, unsigned machine, const struct server_command *command)
{
    struct server *server = cluster->servers[machine - 1];
    server_crash(server, POWER_LOST);
    server->process.wall_ns = YEARS_LATER_NS;
    server->process.drift_ppm = 0;
    cluster->may_fork |= command->recover || command->restore;
    if (check_committed(cluster) == 0) {
        cluster->founders = 0;
        for (unsigned id = 1; id <= SERVERS_MAX; id++)
            cluster->founders |= (unsigned)(command->machines[id] != 0) << id;
    }
    server_set_command(server, command);
    server_hold(server, true);
    server_start(server);
}

/* The machines start in an order and with pauses that the seed chooses. */
void operator_start(struct cluster *cluster, const char *machines, const char *list, unsigned options)
{
    struct server_command command = {.adopt = options & ADOPT,
                                     .recover = options & (RECOVER | RECOVER_IN_FILE),
                                     .recover_stays = options & RECOVER_IN_FILE,
                                     .restore = options & RESTORE ? backup_path() : NULL,
                                     .only_knocks = options & EARLIER_RELEASE};
    const uint64_t first = pick(cluster, cluster->server_count), pause_ms = chance(cluster, 500) ? 20 : 2000;
    bool started = false;
    trace(cluster, "the operator starts %s with the list %s and the options %u", machines, list, options);
    read_list(list, command.machines);
    operator_stop(cluster, machines);
    for (unsigned i = 0; i < cluster->server_count && !cluster->outcome->failed; i++) {
        struct server *server = cluster->servers[(first + i) % cluster->server_count];
        if (!is_among(machines, server))
            continue;
        const uint8_t *place = memchr(command.machines, (int)server->index + 1, sizeof command.machines);
        assert(place);
        command.id = (uint32_t)(place - command.machines);
        cluster_pass(cluster, started ? pick(cluster, pause_ms) : 0);
        operator_start_with(cluster, server->index + 1, &command);
        started = true;
    }
}

/* A replica sleeps only at its start, after a restore. */
int __wrap_nanosleep(const struct timespec *time, struct timespec *left)
{
    (void)left;
    process_block(process_running(), (uint64_t)(time->tv_sec * 1000 * MS + time->tv_nsec / 1000));
    return 0;
}

void operator_wipe(struct cluster *cluster, const char *machines)
{
    operator_stop(cluster, machines);
    for (struct server *server = NULL; next_machine(cluster, machines, &server);)
        server_wipe(server);
}

void operator_copy(struct cluster *cluster, unsigned from, unsigned to)
{
    struct server *source = cluster->servers[from - 1], *target = cluster->servers[to - 1];
    server_crash(source, POWER_LOST);
    server_crash(target, POWER_LOST);
    simdisk_free(target->disk);
    target->disk = simdisk_copy(source->disk);
    target->promises = source->promises;
}

void operator_cut(struct cluster *cluster, const char *machines, bool cut)
{
    for (unsigned a = 0; a < cluster->server_count; a++)
        for (unsigned b = 0; b < cluster->server_count; b++)
            if (is_among(machines, cluster->servers[a]) != is_among(machines, cluster->servers[b]))
                network_cut(cluster, a, b, cut);
}

/* --- requests --- */

static bool leads(const struct server *server)
{
    return server->life != 0 && replica_leads(server->replica) && !server->replica->leader.taking_over;
}

/* Waits for a leader. Returns NULL if the run has failed. */
static struct server *await_leader(struct cluster *cluster)
{
    for (unsigned waited = 0; waited < SETTLE_MS && !cluster->outcome->failed; waited += LOOK_MS) {
        for (struct server *server = NULL; next_machine(cluster, all, &server);)
            if (leads(server))
                return server;
        cluster_pass(cluster, LOOK_MS);
    }
    expect_that(cluster, false, "somebody leads");
    return NULL;
}

static uint64_t propose(struct server *leader, const struct request *request, uint64_t pause_ms)
{
    struct process *before = process_enter(&leader->process);
    expect_that(leader->cluster, pipeline_propose_own(leader->replica, request) == ERR_OK,
                "the leader takes a request");
    const uint64_t zxid = zab_last(leader->replica->ensemble.zab);
    process_leave(before);
    cluster_pass(leader->cluster, pause_ms);
    return zxid;
}

uint64_t operator_propose(struct cluster *cluster, const struct request *request, uint64_t pause_ms)
{
    struct server *leader = await_leader(cluster);
    return leader ? propose(leader, request, pause_ms) : 0;
}

static struct request creation_of(const char *name)
{
    return (struct request){.kind = OP_CREATE,
                            .create = {.at = {.id = ROOT_ID, .path = bytes_of_text(name)}, .kind = KIND_FILE}};
}

uint64_t operator_write(struct cluster *cluster, const char *name)
{
    const struct request request = creation_of(name);
    return operator_propose(cluster, &request, COMMIT_MS);
}

void operator_write_at_each_leader(struct cluster *cluster)
{
    const struct request request = creation_of("probe");
    for (struct server *server = NULL; next_machine(cluster, all, &server);)
        if (leads(server))
            propose(server, &request, LOOK_MS);
}

/* Opens a session that may do everything, and returns the leader's answer to its change. */
static int ask_change(struct server *leader, const struct request *asked, const char *cut)
{
    struct request request = {.kind = OP_CREATE_SESSION, .create_session = {.timeout_ms = 1000}};
    struct session_info session;
    memcpy(request.create_session.nonce, &leader->cluster->now_us, sizeof leader->cluster->now_us);
    propose(leader, &request, COMMIT_MS);
    if (!leads(leader) || !state_session_by_nonce(leader->replica->state, request.create_session.nonce, &session))
        return ERR_NO_SESSION;
    if (cut)
        operator_cut(leader->cluster, cut, true);
    struct process *before = process_enter(&leader->process);
    members_change(leader->replica, session.id, asked, &request);
    buffer_free(&leader->cluster->encoded);
    encode_request(&request, &leader->cluster->encoded);
    pipeline_propose(leader->replica, &(struct entry){.session = session.id, .number = 1},
                     (struct bytes){leader->cluster->encoded.at, leader->cluster->encoded.len});
    process_leave(before);
    return (int)request.set_members.code;
}

static int ask_for_member(struct server *leader, enum member_change change, const char *list, bool observes,
                          const char *cut)
{
    uint8_t machines[SERVERS_MAX + 1];
    char place[32];
    const uint32_t id = (uint32_t)strtoul(list, NULL, 10);
    struct request request = {.kind = OP_SET_MEMBERS,
                              .set_members = {.change = change, .id = id, .observes = observes}};
    read_list(list, machines);
    snprintf(place, sizeof place, SERVER_HOST ":%d:%d", machines[id], CLIENT_PORTS + machines[id]);
    if (change != MEMBER_REMOVE)
        request.set_members.place = bytes_of_text(place);
    return ask_change(leader, &request, cut);
}

bool operator_try_change(struct cluster *cluster, enum member_change change, const char *list,
                         struct membership *logged)
{
    uint64_t zxid;
    for (struct server *server = NULL; next_machine(cluster, all, &server);) {
        if (!leads(server) || ask_for_member(server, change, list, false, NULL) != ERR_OK)
            continue;
        cluster_pass(cluster, COMMIT_MS);
        return leads(server) && zab_list_settled(server->replica->ensemble.zab) &&
               members_now(server->replica, logged, &zxid);
    }
    return false;
}

static void change_members(struct cluster *cluster, enum member_change change, const char *list, bool observes,
                           const char *cut)
{
    struct server *leader = await_leader(cluster);
    if (leader)
        expect_that(cluster, ask_for_member(leader, change, list, observes, cut) == ERR_OK,
                    "the members can be changed");
    cluster_pass(cluster, CHANGE_MS);
}

void operator_change(struct cluster *cluster, enum member_change change, const char *list)
{
    change_members(cluster, change, list, false, NULL);
}

void operator_add_observer(struct cluster *cluster, const char *list)
{
    change_members(cluster, MEMBER_ADD, list, true, NULL);
}

void operator_add_as_it_is_cut(struct cluster *cluster, const char *list)
{
    change_members(cluster, MEMBER_ADD, list, false, list);
}

void operator_back_up(struct cluster *cluster)
{
    const struct server *leader = await_leader(cluster);
    FILE *file = fopen(backup_path(), "we");
    assert(file);
    if (leader)
        expect_that(cluster, backup_write(leader->replica->state, 0, file) == ERR_OK, "a backup is written");
    fclose(file);
}

void operator_remove_backup(void)
{
    unlink(backup_path());
}

/* --- mounts --- */

/* Returns 0 if the mount does not connect. */
static uint64_t await_session(struct mount *mount)
{
    struct client_info info = {0};
    for (unsigned waited = 0; waited < SETTLE_MS && info.state != CLIENT_CONNECTED; waited += LOOK_MS) {
        cluster_pass(mount->cluster, LOOK_MS);
        mount_info(mount, &info);
    }
    return info.state == CLIENT_CONNECTED ? info.session : 0;
}

uint64_t operator_mount(struct cluster *cluster, unsigned machine)
{
    char address[32];
    snprintf(address, sizeof address, SERVER_HOST ":%u", CLIENT_PORTS + machine);
    const uint64_t session = await_session(mount_add_idle(cluster, address));
    expect_that(cluster, session != 0, "a new mount connects");
    return session;
}

void expect_session(struct cluster *cluster, uint64_t session)
{
    bool is_kept = false;
    for (unsigned i = 0; i < cluster->mount_count; i++)
        is_kept |= await_session(cluster->mounts[i]) == session;
    expect_that(cluster, is_kept, "the mount has kept its session");
}

/* --- expectations --- */

static bool votes(const struct server *server)
{
    const struct replica *replica = server->replica;
    return server->life != 0 && replica->serving && zab_voter(replica->ensemble.zab) &&
           zab_listed(replica->ensemble.zab);
}

/* Returns the epoch of the ensemble that consists of exactly these machines, or 0. */
static uint32_t ensemble_epoch(const struct cluster *cluster, const char *machines)
{
    const struct replica *first = NULL;
    for (struct server *server = NULL; next_machine(cluster, all, &server);) {
        if (votes(server) != is_among(machines, server))
            return 0;
        if (!votes(server))
            continue;
        first = first ? first : server->replica;
        if (zab_epoch(first->ensemble.zab) != zab_epoch(server->replica->ensemble.zab) ||
            state_digest(first->state) != state_digest(server->replica->state))
            return 0;
    }
    return first ? zab_epoch(first->ensemble.zab) : 0;
}

static uint32_t await_ensemble(struct cluster *cluster, const char *machines)
{
    for (unsigned waited = 0; waited < SETTLE_MS && ensemble_epoch(cluster, machines) == 0; waited += LOOK_MS)
        cluster_pass(cluster, LOOK_MS);
    return ensemble_epoch(cluster, machines);
}

/* One election may follow the first, for a member that comes with a later epoch. */
void expect_ensemble(struct cluster *cluster, const char *machines, const char *name)
{
    await_ensemble(cluster, machines);
    cluster_pass(cluster, STEADY_MS);
    const uint32_t epoch = await_ensemble(cluster, machines);
    cluster_pass(cluster, STEADY_MS);
    if (epoch == 0 || await_ensemble(cluster, machines) != epoch) {
        violated(cluster, "Script", "the machines %s are no steady ensemble", machines);
        return;
    }
    for (struct server *server = NULL; next_machine(cluster, machines, &server);)
        if (name &&
            !node_child(server->replica->state, state_node(server->replica->state, ROOT_ID), name, strlen(name)))
            violated(cluster, "Script", "machine %u lacks the znode %s", server->index + 1, name);
}

void expect_list(struct cluster *cluster, const char *list)
{
    uint8_t expected[SERVERS_MAX + 1], logged[SERVERS_MAX + 1] = {0};
    struct membership members = {0};
    uint64_t zxid;
    const struct server *leader = await_leader(cluster);
    read_list(list, expected);
    if (leader)
        membership_read(state_membership(leader->replica->state, &zxid), &members);
    for (size_t i = 0; i < members.count; i++)
        logged[members.list[i].id] = (uint8_t)members.list[i].place.peer_port;
    if (memcmp(expected, logged, sizeof logged) != 0)
        violated(cluster, "Script", "the logged list is not %s", list);
}

void expect_waiting(struct cluster *cluster, const char *machines)
{
    cluster_pass(cluster, SETTLE_MS);
    for (struct server *server = NULL; next_machine(cluster, machines, &server);)
        if (server->life == 0 || server->replica->elections > 0)
            violated(cluster, "Script", "machine %u does not wait", server->index + 1);
}

void expect_ended(struct cluster *cluster, unsigned machine, int code)
{
    struct server *server = cluster->servers[machine - 1];
    for (unsigned waited = 0; waited < SETTLE_MS && server->life != 0; waited += LOOK_MS)
        cluster_pass(cluster, LOOK_MS);
    if (server->life != 0 || server->failure != code)
        violated(cluster, "Script", "machine %u has not ended with %s", machine, error_name(code));
    server_expect_failure(server, code);
}

/* --- the rule --- */

static unsigned steps_seen;

enum rule_step __wrap_members_rule(struct rule_facts facts)
{
    const enum rule_step step = __real_members_rule(facts);
    steps_seen |= 1u << step;
    return step;
}

bool operator_saw_step(enum rule_step step)
{
    return steps_seen >> step & 1;
}
