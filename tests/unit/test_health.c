/* The failure tolerance counts only voters that all reach each other. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/health.h"

struct ensemble {
    struct message_member members[LIMIT_REPLICAS + 1];
    struct message_status status;
};

/* Member 1 leads, and the last member observes. `cuts` has the two ids of each cut link, as in "23 24". */
static const struct message_status *ensemble_of(struct ensemble *ensemble, uint32_t voters, const char *cuts)
{
    *ensemble = (struct ensemble){.status = {.leader = 1, .members = ensemble->members, .member_count = voters + 1}};
    for (uint32_t i = 0; i <= voters; i++)
        ensemble->members[i] = (struct message_member){.id = i + 1,
                                                       .role = bytes_of_text(i < voters ? "follower" : "observer"),
                                                       .reachable = true,
                                                       .without_vote = i == voters};
    ensemble->members[0].role = bytes_of_text("leader");
    for (const char *cut = cuts; *cut != '\0'; cut += cut[2] == ' ' ? 3 : 2) {
        id_set_add(&ensemble->members[cut[0] - '1'].cut_links, (uint32_t)(cut[1] - '0'));
        id_set_add(&ensemble->members[cut[1] - '1'].cut_links, (uint32_t)(cut[0] - '0'));
    }
    return &ensemble->status;
}

static void cut_links_lower_the_tolerance(void **unused)
{
    static const struct {
        const char *cuts;
        uint32_t voters, tolerance;
    } cases[] = {{"", 3, 1},         {"23", 3, 0},    {"24", 3, 1},       {"", 5, 2},         {"23", 5, 1},
                 {"23 24 25", 5, 1}, {"23 45", 5, 0}, {"23 24 34", 5, 0}, {"23 34 45", 7, 1}, {"27 37 47 57 67", 7, 2}};
    struct ensemble ensemble;
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (status_failure_tolerance(ensemble_of(&ensemble, cases[i].voters, cases[i].cuts)) != cases[i].tolerance)
            fail_msg("%u voters with the cuts \"%s\"", cases[i].voters, cases[i].cuts);
}

static void only_a_member_that_takes_no_part_can_be_spared_without_tolerance(void **unused)
{
    struct ensemble ensemble;
    const struct message_status *status = ensemble_of(&ensemble, 3, "");
    (void)unused;
    assert_true(status_can_spare(status, 3));
    ensemble.members[1].reachable = false;
    ensemble.members[2].slow = MEMBER_SLOW_DISK | MEMBER_UNLOADABLE;
    assert_true(status_can_spare(status, 2));
    assert_true(status_can_spare(status, 4));
    assert_false(status_can_spare(status, 1));
    assert_false(status_can_spare(status, 3));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cut_links_lower_the_tolerance),
        cmocka_unit_test(only_a_member_that_takes_no_part_can_be_spared_without_tolerance),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
