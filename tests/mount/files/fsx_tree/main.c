/* fsx_tree SEED OPERATIONS FULL-MOUNT TEAM-MOUNT RELAY-PID [WITHOUT...] - random calls on a small tree through two
 * mounts, against a model (model.h). fsx_tree.sh prepares the tree (hosts.h) and the team's relay (fsx_relay.c).
 *
 * WITHOUT names operations to leave out, which narrows a fault down. "full-events" and "team-events" say that a mount
 * raises no events. "team-changes" says that the team's mount has -o ro,versions, so the other host makes all changes.
 * "stale-reads" says that both mounts have consistency=open, so each read must show the newest state.
 * The program prints how often each operation ran. At a difference it prints the last calls and the
 * seed, and exits with 1. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "tests/mount/files/fsx/journal.h"
#include "tests/mount/files/fsx_tree/calls.h"
#include "tests/mount/files/fsx_tree/hosts.h"

enum { SEED = 1, COUNT, ROOTS, RELAY = ROOTS + HOSTS, WITHOUT }; /* the arguments */
enum { INSIDE_AT_FIRST = 4 };

static pid_t relay;

static void do_lag(int host)
{
    (void)host;
    tell("team: lags");
    expect("kill", 0, kill(relay, SIGUSR1));
}

static void do_reconnect(int host)
{
    (void)host;
    tell("team: loses its connection");
    expect("kill", 0, kill(relay, SIGUSR2));
}

static struct operation {
    const char *name;
    size_t weight;
    void (*run)(int host);
    bool changes;
    long count;
} operations[] = {
    {"rewrite", 20, do_rewrite, true, 0},     {"append", 14, do_append, true, 0},
    {"chmod", 8, do_chmod, true, 0},          {"replace", 12, do_replace, true, 0},
    {"rename", 10, do_rename, true, 0},       {"link", 14, do_link, true, 0},
    {"unlink", 16, do_unlink, true, 0},       {"move", 2, do_move, true, 0},
    {"lifetime", 4, do_lifetime, true, 0},    {"owner", 4, do_owner, true, 0},
    {"read-only", 2, do_read_only, true, 0},  {"read", 30, do_read, false, 0},
    {"hold", 4, do_hold, false, 0},           {"reopen", 14, do_reopen, false, 0},
    {"list", 10, do_list, false, 0},          {"browse", 6, do_browse, false, 0},
    {"watch", 8, do_watch, false, 0},         {"blink", 4, do_blink, true, 0},
    {"listen", 6, do_listen, false, 0},       {"lag", 10, do_lag, false, 0},
    {"reconnect", 1, do_reconnect, false, 0},
};
enum { OPERATIONS = sizeof operations / sizeof *operations };

static bool is_among(const char *word, char **words)
{
    while (*words && strcmp(*words, word) != 0)
        words++;
    return *words != NULL;
}

static void run_one(size_t weights)
{
    struct operation *operation = operations;
    for (size_t thrown = chance(weights); thrown >= operation->weight; operation++)
        thrown -= operation->weight;
    operation->count++;
    const int host = (int)chance(HOSTS);
    operation->run(operation->changes && model_has_versions(host) ? FULL : host);
    watches_review();
}

static void check_everything(void)
{
    end_owners();
    watches_review();
    for (int host = 0; host < HOSTS; host++) {
        do_listen(host);
        for (int directory = 0; directory < DIRECTORIES; directory++)
            check_directory(host, directory);
    }
}

int main(int argc, char **argv)
{
    size_t weights = 0;
    if (argc < WITHOUT)
        return 2;
    relay = (pid_t)strtol(argv[RELAY], NULL, 10);
    if (relay <= 0)
        return 2;
    umask(0);
    journal_seed(strtoull(argv[SEED], NULL, 10));
    hosts_begin(argv + ROOTS);
    model_begin(INSIDE_AT_FIRST, is_among("team-changes", argv + WITHOUT));
    for (int host = 0; host < HOSTS; host++)
        if (!is_among(host == FULL ? "full-events" : "team-events", argv + WITHOUT))
            watches_begin(host);
    if (is_among("stale-reads", argv + WITHOUT))
        reads_must_be_current();
    for (struct operation *operation = operations; operation < operations + OPERATIONS; operation++) {
        if (is_among(operation->name, argv + WITHOUT))
            operation->weight = 0;
        weights += operation->weight;
    }
    for (const long count = strtol(argv[COUNT], NULL, 10); journal_next() < count;)
        run_one(weights);
    check_everything();
    for (size_t i = 0; i < OPERATIONS; i++)
        printf("%ld %s%s", operations[i].count, operations[i].name, i + 1 < OPERATIONS ? ", " : "\n");
    model_end();
    return 0;
}
