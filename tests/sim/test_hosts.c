/* Plays the procedures of docs/members.md on hosts whose pactd.conf is written by the code of pactctl init, join and
 * host move, and whose replicas save their members beside that file. Each procedure runs once for each member that it
 * can concern, each host that can be cut off, and each step at which the cut can begin. All replicas must commit one
 * sequence of entries, and the procedure must be complete once the cut has healed.
 *
 * `sim_test_hosts NAME RUN` traces one run. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "fs/pactctl/setup/replica_config.h"
#include "proto/base/memory.h"
#include "proto/os/config.h"
#include "tests/sim/check.h"
#include "tests/sim/operator.h"
#include "tests/support/seed.h"

enum {
    MEMBERS = 3,
    NEWCOMER = 4,    /* a further host, and its machine */
    PAUSE_MS = 3000, /* longer than a replica waits for answers before it acts on an option */
    ATTEMPTS = 8,
};

/* A host has files and a disk. A machine stands for an address. */
struct simulated_host {
    char *directory, *saved;
    unsigned machine;
};

struct procedure {
    void (*run)(void);
    unsigned hosts, steps;
};

static struct play {
    struct cluster *cluster;
    const struct procedure *procedure;
    struct simulated_host hosts[NEWCOMER + 1];
    unsigned subject;        /* the host that the procedure is about */
    unsigned victim, cut_at; /* the host that is cut off, and the step at which that begins */
    unsigned step;
    char cut[2]; /* the machine that is cut off now, or "" */
} play;

static uint64_t traced_run;

/* --- the cut --- */

static void heal(void)
{
    operator_cut(play.cluster, play.cut, false);
    *play.cut = '\0';
}

static void cut_victim_off(void)
{
    heal();
    *play.cut = (char)('0' + play.hosts[play.victim].machine);
    operator_cut(play.cluster, play.cut, true);
}

/* A short pause lets the cut fall into the work of the previous step. */
static void step(void)
{
    cluster_pass(play.cluster, pick(play.cluster, chance(play.cluster, 500) ? PAUSE_MS / 10 : PAUSE_MS));
    if (play.step++ == play.cut_at)
        cut_victim_off();
    operator_write_at_each_leader(play.cluster);
}

/* --- the files --- */

static struct member_place place_of(unsigned machine)
{
    return (struct member_place){SERVER_HOST, (uint16_t)machine, (uint16_t)(CLIENT_PORTS + machine)};
}

static void open_files(unsigned host, struct config_dir *dir, struct replica_config *config)
{
    assert_int_equal(config_dir_open(dir, play.hosts[host].directory), 0);
    assert_int_equal(replica_config_read(dir, config), 0);
}

static void commit_files(struct config_dir *dir)
{
    assert_int_equal(config_dir_commit(dir), 0);
    config_dir_close(dir);
}

static void set_up(unsigned host, uint32_t id, const struct membership *members)
{
    struct config_dir dir;
    struct replica_config config;
    open_files(host, &dir, &config);
    config.id = id;
    config.place = place_of(play.hosts[host].machine);
    assert_int_equal(replica_config_stage(&dir, &config, members), 0);
    commit_files(&dir);
}

enum editor { BY_HAND, BY_MOVE, BY_RENUMBER };

/* Member N moves to machine N + MEMBERS. An edit by hand keeps the ids that the file has. */
static void edit_addresses(unsigned host, enum editor edit)
{
    struct config_dir dir;
    struct replica_config config;
    open_files(host, &dir, &config);
    struct membership members = config.members;
    if (edit != BY_HAND)
        replica_config_known_members(&dir, &config, &members);
    for (size_t i = 0; i < members.count; i++)
        if (edit == BY_RENUMBER || members.list[i].id == config.id)
            members.list[i].place = place_of(members.list[i].id + MEMBERS);
    char *text = replica_config_moved(&dir, &config, &members);
    assert_int_equal(config_dir_stage(&dir, FILE_PACTD_CONF, text), 0);
    free(text);
    commit_files(&dir);
}

static void delete_files(unsigned host)
{
    struct config_dir dir;
    assert_int_equal(config_dir_open(&dir, play.hosts[host].directory), 0);
    replica_config_delete_saved(&dir);
    unlink(dir.files[FILE_PACTD_CONF].path);
    config_dir_close(&dir);
}

/* --- the hosts --- */

static struct server_command read_command(unsigned host)
{
    struct config_dir dir;
    struct replica_config config;
    open_files(host, &dir, &config);
    struct server_command command = {.id = config.id,
                                     .adopt = strstr(dir.files[FILE_PACTD_CONF].old, "\nadopt = yes\n") != NULL,
                                     .saved_members = config.is_from_setup ? play.hosts[host].saved : NULL};
    for (size_t i = 0; i < config.members.count; i++)
        command.machines[config.members.list[i].id] = (uint8_t)config.members.list[i].place.peer_port;
    config_dir_close(&dir);
    return command;
}

static void start(unsigned host)
{
    const struct server_command command = read_command(host);
    operator_start_with(play.cluster, play.hosts[host].machine, &command);
}

static struct server *server_of(unsigned host)
{
    return play.cluster->servers[play.hosts[host].machine - 1];
}

static void change_address(unsigned host)
{
    play.hosts[host].machine = host + MEMBERS;
    operator_copy(play.cluster, host, host + MEMBERS);
    if (*play.cut != '\0')
        cut_victim_off();
}

/* If the command fails twice, the operator mends the network. */
static void join(unsigned host, enum member_change change, uint32_t id)
{
    struct membership members;
    char *member = mem_format("%u@%u", id, play.hosts[host].machine);
    for (unsigned attempt = 0; !operator_try_change(play.cluster, change, member, &members); attempt++) {
        if (attempt == ATTEMPTS)
            fail_msg("member %s cannot join. %s", member, play.cluster->outcome->text);
        if (attempt > 0)
            heal();
        cluster_pass(play.cluster, PAUSE_MS);
    }
    free(member);
    set_up(host, id, &members);
}

static void found_three(void)
{
    set_up(1, 1, &(struct membership){.list = {{.id = 1, .place = place_of(1)}}, .count = 1});
    start(1);
    operator_write(play.cluster, "kept");
    for (unsigned host = 2; host <= MEMBERS; host++) {
        join(host, MEMBER_ADD, host);
        start(host);
        cluster_pass(play.cluster, PAUSE_MS);
    }
}

/* --- the procedures --- */

static void move(enum editor edit)
{
    step();
    change_address(play.subject);
    step();
    edit_addresses(play.subject, edit);
    start(play.subject);
    step();
    start(play.subject); /* The host reboots. */
    step();
}

static void host_move(void)
{
    move(BY_MOVE);
}

static void move_by_hand(void)
{
    move(BY_HAND);
}

static void host_renumber(void)
{
    step();
    for (unsigned i = 0; i < MEMBERS; i++) {
        const unsigned host = (play.subject + i) % MEMBERS + 1;
        change_address(host);
        edit_addresses(host, BY_RENUMBER);
        start(host);
        step();
    }
}

/* The copy takes over the host's files. The original keeps its command line, and is later cut off together with a
 * voter. */
static void start_original_beside_copy(void)
{
    const unsigned original = play.subject;
    struct server_command command = read_command(original);
    command.saved_members = NULL;
    change_address(original);
    edit_addresses(original, BY_MOVE);
    start(original);
    cluster_pass(play.cluster, SETTLE_MS); /* No rule protects a voter that has missed the move. */
    operator_start_with(play.cluster, original, &command);
    step();
    char *side = mem_format("%u %u", original, original % MEMBERS + 1);
    operator_cut(play.cluster, side, true);
    cluster_pass(play.cluster, SETTLE_MS);
    step();
    cluster_pass(play.cluster, PAUSE_MS);
    operator_cut(play.cluster, side, false);
    free(side);
}

static void replace_dead_host(void)
{
    server_crash(server_of(play.subject), POWER_LOST);
    step();
    join(NEWCOMER, MEMBER_REPLACE, play.subject);
    step();
    start(NEWCOMER);
    step();
    start(play.subject); /* The host was not dead after all. */
    step();
    play.hosts[play.subject].machine = NEWCOMER;
}

static void reinstall_host(void)
{
    server_crash(server_of(play.subject), POWER_LOST);
    server_wipe(server_of(play.subject));
    delete_files(play.subject);
    step();
    join(play.subject, MEMBER_REPLACE, play.subject);
    step();
    start(play.subject);
    step();
}

/* --- running --- */

static void script(struct cluster *cluster)
{
    const struct simulated_host *hosts = play.hosts;
    play.cluster = cluster;
    found_three();
    play.procedure->run();
    assert_int_equal(play.step, play.procedure->steps);
    cluster_pass(cluster, PAUSE_MS);
    operator_write_at_each_leader(cluster);
    heal();
    char *machines = mem_format("%u %u %u", hosts[1].machine, hosts[2].machine, hosts[3].machine);
    char *list = mem_format("1@%u 2@%u 3@%u", hosts[1].machine, hosts[2].machine, hosts[3].machine);
    expect_ensemble(cluster, machines, "kept");
    expect_list(cluster, list);
    free(list);
    free(machines);
}

/* The files are in memory, because each change of them is synced. */
static void run_once(unsigned run)
{
    struct outcome outcome;
    for (unsigned i = 1; i <= NEWCOMER; i++) {
        char *directory = mem_text("/dev/shm/pact-sim-host-XXXXXX");
        assert_non_null(mkdtemp(directory));
        play.hosts[i] =
            (struct simulated_host){directory, mem_format("%s/pactd.conf" CONFIG_SAVED_MEMBERS, directory), i};
    }
    const struct cluster_options options = {.seed = first_seed() << 16 | run,
                                            .servers = SERVERS_MAX,
                                            .calm = true,
                                            .trace = traced_run != 0,
                                            .script = script};
    cluster_run(&options, &outcome);
    for (unsigned i = 1; i <= NEWCOMER; i++) {
        delete_files(i);
        rmdir(play.hosts[i].directory);
        free(play.hosts[i].directory);
        free(play.hosts[i].saved);
    }
    if (outcome.failed)
        fail_msg("run %u (about host %u; host %u is cut off at step %u), at %d ms: %s", run, play.subject, play.victim,
                 play.cut_at, (int)(outcome.at_us / MS), outcome.text);
    assert_true(outcome.counts.entries > 0);
}

static void run_procedure(void **state)
{
    const struct procedure *procedure = *state;
    for (unsigned i = 0; i < MEMBERS * procedure->hosts * procedure->steps; i++) {
        play = (struct play){.procedure = procedure,
                             .subject = i % MEMBERS + 1,
                             .victim = i / MEMBERS % procedure->hosts + 1,
                             .cut_at = i / MEMBERS / procedure->hosts};
        if (traced_run == 0 || traced_run == i + 1)
            run_once(i + 1);
    }
}

#define PROCEDURE(run, hosts, steps)                                                                                   \
    {                                                                                                                  \
#run, run_procedure, NULL, NULL, &(struct procedure)                                                           \
        {                                                                                                              \
            run, hosts, steps                                                                                          \
        }                                                                                                              \
    }

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        PROCEDURE(host_move, MEMBERS, 4),      PROCEDURE(move_by_hand, MEMBERS, 4),
        PROCEDURE(host_renumber, MEMBERS, 4),  PROCEDURE(replace_dead_host, NEWCOMER, 4),
        PROCEDURE(reinstall_host, MEMBERS, 3), PROCEDURE(start_original_beside_copy, MEMBERS, 2)};
    cmocka_set_test_filter(argc > 1 ? argv[1] : "*");
    traced_run = argc > 2 ? strtoull(argv[2], NULL, 10) : 0;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
