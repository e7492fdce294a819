/* Each assertion after a step of Zab, or after an entry, can fail. A child process plants one bug in a sound state, and
 * must die of the assertion that is meant for that bug. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "replica/state/apply/apply.h"
#include "replica/state/internal.h"
#include "replica/zab/internal.h"
#include "replica/zab/invariants.h"
#include "tests/support/death.h"
#include "tests/support/zab_tale.h"

#define PLANT(text, ...) (is_child_to_die_of(text) ? ((void)(__VA_ARGS__), _exit(0)) : (void)0)
/* The bug is what a step has done to this core. */
#define PLANT_IN_STEP(core, text, ...)                                                                                 \
    PLANT(text, before = zab_before_step(core), __VA_ARGS__, zab_check_step(core, &before, ZAB_TICK))

static void a_broken_zab_is_found(void **unused)
{
    (void)unused;
    struct zab_before before;
    struct tale *tale = tale_new(3, 1);
    for (uint32_t id = 1; id <= 3; id++)
        tale_start(tale, id);
    tale_run(tale, 1000);
    const uint32_t id = tale_leader(tale);
    assert_int_equal(tale_propose(tale, id, "committed"), ERR_OK);
    tale_run(tale, 1000);
    assert_int_equal(tale_propose(tale, id, "not durable"), ERR_OK);
    struct zab *leader = tale->shell.nodes[id].zab, *follower = tale->shell.nodes[id % 3 + 1].zab;
    PLANT("zab->early == 0", follower->early = 1, tale_run(tale, 100));
    PLANT_IN_STEP(leader, "ZAB_ELECTION", leader->phase = ZAB_ELECTION);
    PLANT_IN_STEP(leader, "zab->leader == 0", leader->leader = 0);
    PLANT_IN_STEP(leader, "zab->leader == zab->id", leader->leader = follower->id);
    PLANT_IN_STEP(follower, "<= last", follower->durable++);
    PLANT_IN_STEP(leader, "tolerates_stall", leader->committed++);
    PLANT_IN_STEP(leader, "ZAB_WITHDRAWN", leader->committed--);
    PLANT_IN_STEP(follower, "ZAB_SNAPSHOT_DONE", follower->in_step = false, before.last--);
    PLANT_IN_STEP(leader, "next_zxid", leader->next_zxid = leader->committed);
    PLANT_IN_STEP(leader, "current <= zab", leader->epochs.current++);
    PLANT_IN_STEP(leader, ">= before->epochs", leader->epochs.current--);
    PLANT_IN_STEP(follower, "term == zab->epochs.accepted", follower->epochs.accepted++);
    PLANT_IN_STEP(leader, "!= ZAB_BROADCAST", leader->synced = false);
    PLANT_IN_STEP(leader, "== before->epochs", leader->synced = false, leader->phase--, before.epochs.current--);
    PLANT_IN_STEP(leader, "current == zab->term", leader->term = ++leader->epochs.accepted);
    PLANT_IN_STEP(follower, "zab->target", follower->target = follower->durable + 1);
    PLANT_IN_STEP(leader, "durable == history_last", leader->phase = ZAB_SYNCHRONISATION);
    PLANT_IN_STEP(leader, "run_ms", leader->run_ms++);
    if (PACT_CHECKS) {
        PLANT_IN_STEP(leader, "welcomed", leader->peers[0].stage = SYNCING);
        PLANT_IN_STEP(follower, "promised", follower->peers[0].promised = true);
        PLANT_IN_STEP(follower, "linked", peer_of(follower, id)->linked = false);
        PLANT_IN_STEP(leader, "quorum_durable", leader->committed = ++leader->durable);
        PLANT_IN_STEP(leader, "history_has", leader->durable = 1);
    }
    tale_free(tale);
}

/* The entry's session does not exist, so the entry mends nothing. */
static void apply_entry(struct state *state)
{
    state_apply(state, &(struct entry){.zxid = state->zxid + 1, .session = 1}, &(struct result){0}, NULL);
}

static void a_broken_state_is_found(void **unused)
{
    (void)unused;
    struct state *state = state_new();
    apply_entry(state);
    PLANT("journal", journal_touch(state, state->root), apply_entry(state));
    PLANT("touch", state->root->attr.touch = TOUCHED, apply_entry(state));
    PLANT("sessions_by_nonce", state->sessions_by_id.count++, apply_entry(state));
    PLANT("by_name", state->by_name.count++, apply_entry(state));
    PLANT("state_nodes", node_directory(state->root)->subtree_nodes++, apply_entry(state));
    PLANT("owner_count", state->locks.owner_count++, apply_entry(state));
    PLANT("draft_bytes", state->draft_bytes++, apply_entry(state));
    if (PACT_CHECKS)
        PLANT("the digest kept", state->root->attr.uid++, apply_entry(state));
    state_free(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_broken_zab_is_found),
                                       cmocka_unit_test(a_broken_state_is_found)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
