/* Which states from ZooKeeper may found an ensemble, and which of them leads. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "replica/runtime/leader/roll_call.h"

enum { MEMBERS = 3, ZXID = 100 };

static struct roll_answer answers[MEMBERS];
static char text[512];

static int bring_equal_states(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < MEMBERS; i++) {
        const struct zk_seat seat = {.server = i, .votes = true, .quorum = 2};
        answers[i] = (struct roll_answer){i + 1, ZXID, {.is_pending = true, .cluster_hash = 7, .seat = seat}};
    }
    return 0;
}

static void expect_verdict(uint32_t winner, uint64_t zxid)
{
    const struct roll_verdict verdict = roll_call(answers, MEMBERS, text, sizeof text);
    assert_int_equal(verdict.winner, winner);
    assert_int_equal(verdict.zxid, zxid);
}

static void expect_wait(const char *reason)
{
    expect_verdict(0, 0);
    assert_non_null(strstr(text, reason));
}

static void only_a_tie_of_different_states_raises_the_zxid(void **state)
{
    (void)state;
    expect_verdict(3, ZXID);
    answers[0].brought.digest = answers[0].brought.seat.keys_zxid = 1;
    expect_verdict(1, ZXID + 1);
    answers[0].zxid++; /* The verdict stays after the winner has advanced its state. */
    expect_verdict(1, ZXID + 1);
}

static void a_state_without_its_journal_does_not_count(void **state)
{
    (void)state;
    answers[1].brought.seat = (struct zk_seat){0};
    expect_wait("these members: 2.");
}

static void a_copied_directory_does_not_count(void **state)
{
    (void)state;
    answers[2].brought = answers[0].brought;
    expect_wait("members 1 and 3 both have");
}

static void the_configurations_must_agree(void **state)
{
    (void)state;
    answers[1].brought.seat.voters++;
    expect_wait("different voters");
}

static void a_change_of_keys_is_not_undone(void **state)
{
    (void)state;
    answers[2].zxid++;
    answers[0].brought.seat.keys_zxid++;
    expect_verdict(3, ZXID + 1);
    answers[0].brought.keys_digest++;
    expect_wait("lacks the keys of member 1");
}

static void a_member_without_keys_may_only_follow(void **state)
{
    (void)state;
    answers[0].brought.cluster_hash = 0;
    expect_verdict(3, ZXID);
    answers[0].zxid++;
    expect_wait("member 1 has the newest znodes");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(only_a_tie_of_different_states_raises_the_zxid, bring_equal_states),
        cmocka_unit_test_setup(a_state_without_its_journal_does_not_count, bring_equal_states),
        cmocka_unit_test_setup(a_copied_directory_does_not_count, bring_equal_states),
        cmocka_unit_test_setup(the_configurations_must_agree, bring_equal_states),
        cmocka_unit_test_setup(a_change_of_keys_is_not_undone, bring_equal_states),
        cmocka_unit_test_setup(a_member_without_keys_may_only_follow, bring_equal_states),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
