/* Scripts a new leader that has not applied its history yet. scripts.h says how to run one case. */
#include "replica/runtime/loop/pipeline.h"
#include "replica/state/apply/apply.h"
#include "replica/state/base/acl.h"
#include "tests/sim/roles.h"
#include "tests/sim/scripts.h"
#include "tests/sim/server_internal.h"

enum { SHORT_MS = 2000, LONG_MS = 10000, APPLY_MS = 11, BACKLOG_MS = 2 * SHORT_MS, COMMIT_MS = 500 };

static void propose_backlog(struct server *leader)
{
    struct process *before = process_enter(&leader->process);
    for (unsigned i = 0; i < BACKLOG_MS / APPLY_MS; i++)
        assert_int_equal(pipeline_propose_own(leader->replica, &(struct request){.kind = OP_NOOP}), ERR_OK);
    process_leave(before);
}

static bool is_served(struct server *server, uint64_t session)
{
    return session_table_serves(session_table_find(&server->replica->session_table, session));
}

/* A ZooKeeper client resumes its session with a longer timeout. The next leader needs more than the former timeout to
 * apply that entry. */
static void a_lagging_leader_ends_no_session_by_an_outdated_timeout(struct cluster *cluster)
{
    const struct roles roles = start_ensemble(cluster);
    uint8_t ids[LIMIT_IDS_BYTES];
    size_t len = 0;
    struct session_info info;
    ids_add(ids, &len, bytes_of_text("ip"), bytes_of_text(SERVER_HOST));
    const struct request create = {.kind = OP_CREATE_SESSION,
                                   .create_session = {.nonce = {1}, .timeout_ms = SHORT_MS, .ids = {ids, len}}};
    operator_propose(cluster, &create, TICK_MS);
    assert_true(state_session_by_nonce(roles.leader->replica->state, create.create_session.nonce, &info));
    const struct request take = {
        .kind = OP_TAKE_SESSION,
        .take_session = {.session = info.id, .timeout_ms = LONG_MS, .taker = 1, .ids = {ids, len}}};

    cluster->apply_us = (uint64_t)APPLY_MS * MS;
    propose_backlog(roles.leader);
    const uint64_t zxid = operator_propose(cluster, &take, COMMIT_MS);
    expect_that(cluster, zab_committed(roles.leader->replica->ensemble.zab) >= zxid, "the longer timeout is committed");
    operator_stop(cluster, (char[]){(char)('1' + roles.leader->index), '\0'});
    cluster_pass(cluster, SHORT_MS * 3 / 2);
    expect_that(cluster, roles.follower->replica->leader.taking_over || roles.other->replica->leader.taking_over,
                "the next leader still lags");
    cluster_pass(cluster, BACKLOG_MS);
    expect_that(cluster, is_served(roles.follower, info.id), "the session lives for its longer timeout");
    cluster_pass(cluster, LONG_MS);
    expect_that(cluster, !is_served(roles.follower, info.id), "the session expires");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        {CASE(a_lagging_leader_ends_no_session_by_an_outdated_timeout, SLOW_NOTHING)},
    };
    scripts_choose(argc, argv);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
