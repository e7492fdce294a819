/* Several hosts join with one token for one host, while the leader fails and joins are killed. The hosts take the steps
 * of fs/pactctl/setup/host_key.c with the product's client. The seed chooses the moments.
 *
 * SEEDS=N runs more seeds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "replica/state/access/credentials.h"
#include "tests/sim/mount.h"
#include "tests/sim/operator.h"
#include "tests/sim/server_internal.h"

enum { JOINERS = 3, REPLICAS = 3, LOOK_MS = 20, REFUSED_MS = 3000, SEEDS = 60, NO_ANSWER = -1 };

struct actor {
    struct mount *mount;
    uint8_t key[PRINCIPAL_KEY_BYTES]; /* the key that it asks the cluster to store */
    int answer;                       /* to its last request, or NO_ANSWER */
};

static char servers[REPLICAS * 32];
static unsigned answers_lost, first_tries_failed; /* over all seeds */

static void note_answer(void *arg, const struct result *result)
{
    ((struct actor *)arg)->answer = result->code;
}

static void submit_credential(struct actor *actor, struct op_credential op)
{
    op.key = (struct bytes){actor->key, sizeof actor->key};
    actor->answer = NO_ANSWER;
    mount_submit(actor->mount, &(struct request){.kind = OP_CREDENTIAL, .credential = op}, false, note_answer, actor);
}

static bool is_connected(const struct actor *actor)
{
    struct client_info info;
    mount_info(actor->mount, &info);
    return info.state == CLIENT_CONNECTED;
}

/* Returns whether the replicas give the key a session. */
static bool connects_with(struct actor *actor, const uint8_t *key)
{
    mount_restart_idle(actor->mount, servers, key != NULL ? principal_key_name(key) : KEY_OF_MOUNT);
    for (unsigned waited = 0; waited < REFUSED_MS && !is_connected(actor); waited += LOOK_MS)
        cluster_pass(actor->mount->cluster, LOOK_MS);
    return is_connected(actor);
}

static int await_answer(const struct actor *actor)
{
    for (unsigned waited = 0; waited < SETTLE_MS && actor->answer == NO_ANSWER; waited += LOOK_MS)
        cluster_pass(actor->mount->cluster, LOOK_MS);
    return actor->answer;
}

static void ask_to_join(struct actor *joiner)
{
    submit_credential(joiner, (struct op_credential){.action = CREDENTIAL_ADD_HOST, .name = {"host", 4}});
}

/* The leader loses its power, or is cut off with whatever it has not sent yet. */
static void fail_leader(struct cluster *cluster, char machine[2])
{
    for (unsigned i = 0; i < REPLICAS; i++)
        if (replica_leads(cluster->servers[i]->replica))
            machine[0] = (char)('1' + i);
    if (chance(cluster, 500))
        operator_stop(cluster, machine);
    else
        operator_cut(cluster, machine, true);
}

static void race_through_failover(struct cluster *cluster, struct actor *joiners)
{
    char leader[2] = "1";
    const uint64_t failure = pick(cluster, JOINERS);
    for (unsigned i = 0; i < JOINERS; i++) {
        ask_to_join(&joiners[i]);
        cluster_pass(cluster, pick(cluster, 4));
        if (i == failure)
            fail_leader(cluster, leader);
        if (chance(cluster, 600))
            mount_restart_idle(joiners[i].mount, servers, KEY_OF_MOUNT); /* The join is killed. */
    }
    cluster_pass(cluster, pick(cluster, 3000));
    operator_cut(cluster, leader, false);
    operator_start(cluster, leader, "1 2 3", PLAIN);
    expect_ensemble(cluster, "1 2 3", NULL);
}

/* Runs the join again. Returns whether the host is admitted. */
static bool join_again(struct actor *joiner, const uint8_t *token)
{
    const bool was_told = joiner->answer == ERR_OK;
    if (connects_with(joiner, joiner->key)) {
        answers_lost += !was_told;
        return true;
    }
    expect_that(joiner->mount->cluster, !was_told, "a host that was admitted stays admitted");
    if (!connects_with(joiner, token))
        return false;
    first_tries_failed++;
    ask_to_join(joiner);
    await_answer(joiner);
    return connects_with(joiner, joiner->key);
}

static void expect_revocation(struct cluster *cluster, struct actor *admin, struct actor *host)
{
    struct client_info info;
    struct session_info session;
    mount_info(host->mount, &info);
    submit_credential(admin, (struct op_credential){.action = CREDENTIAL_REVOKE, .name = {"host", 4}});
    expect_that(cluster, await_answer(admin) == ERR_OK, "the host can be revoked");
    cluster_pass(cluster, 500);
    for (unsigned i = 0; i < REPLICAS; i++) {
        const struct state *state = cluster->servers[i]->replica->state;
        expect_that(cluster, !state_session(state, info.session, &session), "the host's session ends at once");
        expect_that(cluster, state_next_credential(state, 0) == NULL, "no other host and no invitation is left");
    }
    expect_that(cluster, !connects_with(host, host->key), "the host's key is refused");
}

static void one_token_for_many_hosts(struct cluster *cluster)
{
    /* The clients hold these addresses until the cluster frees them, after the script has returned. */
    static struct actor admin, joiners[JOINERS];
    struct actor *winner = NULL;
    operator_start(cluster, "1 2 3", "1 2 3", PLAIN);
    expect_ensemble(cluster, "1 2 3", NULL);
    admin = (struct actor){.mount = mount_add_idle(cluster, servers), .key = {7, 7, 7, 7, 7, 7, 7, 7}};
    expect_that(cluster, connects_with(&admin, NULL), "the shared key connects");
    submit_credential(&admin, (struct op_credential){.action = CREDENTIAL_INVITE, .once = true});
    expect_that(cluster, await_answer(&admin) == ERR_OK, "an invitation is stored");
    for (unsigned i = 0; i < JOINERS; i++) {
        joiners[i] =
            (struct actor){.mount = mount_add_idle(cluster, servers), .key = {8, 8, 8, (uint8_t)i, 8, 8, 8, 8}};
        expect_that(cluster, connects_with(&joiners[i], admin.key), "the token connects");
    }
    race_through_failover(cluster, joiners);
    for (unsigned i = 0; i < JOINERS; i++) {
        if (!join_again(&joiners[i], admin.key))
            continue;
        expect_that(cluster, winner == NULL, "the token admits only one host");
        winner = &joiners[i];
    }
    expect_that(cluster, winner != NULL, "the token admits a host");
    if (winner != NULL)
        expect_revocation(cluster, &admin, winner);
}

static void a_one_time_token_admits_exactly_one_host(void **unused)
{
    const char *more = getenv("SEEDS");
    const uint64_t count = more != NULL ? strtoull(more, NULL, 10) : SEEDS;
    (void)unused;
    snprintf(servers, sizeof servers, SERVER_HOST ":%d," SERVER_HOST ":%d," SERVER_HOST ":%d", CLIENT_PORTS + 1,
             CLIENT_PORTS + 2, CLIENT_PORTS + 3);
    for (uint64_t seed = 1; seed <= count; seed++) {
        const struct cluster_options options = {
            .seed = seed, .servers = REPLICAS, .calm = true, .script = one_token_for_many_hosts};
        struct outcome outcome;
        cluster_run(&options, &outcome);
        if (outcome.failed)
            fail_msg("seed %d, at %d ms: %s", (int)seed, (int)(outcome.at_us / MS), outcome.text);
    }
    print_message("%d seeds: %u hosts were admitted without an answer, and %u only by a second join\n", (int)count,
                  answers_lost, first_tries_failed);
    assert_true(answers_lost > 0 && first_tries_failed > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_one_time_token_admits_exactly_one_host)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
