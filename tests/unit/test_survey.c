/* Which server a mount chooses from the measured round trips, and when it measures. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "fs/client/probe/survey.h"

static void only_a_clearly_nearer_server_causes_a_move(void **unused)
{
    (void)unused;
    static const uint64_t cases[][3] = {/* the current round trip, the other one, and the index that is chosen */
                                        {2, 0, 0},          {3, 0, 1},
                                        {39, 20, 0},        {40, 20, 1},
                                        {0, 160, 0},        {160, UINT64_MAX, 0},
                                        {UINT64_MAX, 0, 0}, {UINT64_MAX, UINT64_MAX, 0}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_int_equal(survey_choose(cases[i], 2, 0, 7), cases[i][2]);
}

static void mounts_spread_over_equally_near_servers(void **unused)
{
    (void)unused;
    static const uint64_t trips_ms[] = {21, 160, 20, 35, UINT64_MAX, 24};
    unsigned chosen[6] = {0};
    for (uint32_t random = 0; random < 300; random++)
        chosen[survey_choose(trips_ms, 6, 1, random)]++;
    assert_memory_equal(chosen, ((unsigned[]){100, 0, 100, 0, 0, 100}), sizeof chosen);
}

static enum probe_answer judge(void *arg, const struct message_status *status)
{
    (void)arg, (void)status;
    return PROBE_LEADER;
}

static void surveys_get_rarer_until_a_link_has_lasted(void **unused)
{
    (void)unused;
    struct survey survey = {0};
    uint64_t now_ms = 5;
    for (uint64_t pause_ms = SURVEY_PAUSE_MIN_MS; pause_ms <= SURVEY_PAUSE_MAX_MS; pause_ms *= 2) {
        survey_link_up(&survey, now_ms);
        now_ms += pause_ms;
        assert_false(survey_is_due(&survey, SURVEY_NEAR_MS, now_ms - 1));
        assert_false(survey_is_due(&survey, SURVEY_NEAR_MS - 1, now_ms));
        assert_true(survey_is_due(&survey, SURVEY_NEAR_MS, now_ms));
        survey.probe = probe_new(&(struct link_keys){0}, judge, NULL, now_ms);
        while (!survey_is_over(&survey))
            survey_run(&survey, now_ms);
        survey_end(&survey, now_ms);
        assert_false(survey_is_due(&survey, SURVEY_NEAR_MS, UINT64_MAX - 1)); /* No answer was missing. */
    }
    now_ms += 2 * (uint64_t)SURVEY_PAUSE_MAX_MS;
    survey_link_up(&survey, now_ms);
    assert_true(survey_is_due(&survey, SURVEY_NEAR_MS, now_ms + SURVEY_PAUSE_MIN_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_clearly_nearer_server_causes_a_move),
                                       cmocka_unit_test(mounts_spread_over_equally_near_servers),
                                       cmocka_unit_test(surveys_get_rarer_until_a_link_has_lasted)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
