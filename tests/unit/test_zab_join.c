/* Tests which leader a replica follows if it has a list of voters that no other replica has. Replica 3 once led, and
 * logged that 4 and 5 vote too before it was cut off. The others went on without it, and only replica 2 is left of
 * them. By its own list, replica 3 would need three votes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "replica/zab/history.h"
#include "replica/zab/zab.h"

enum { VOTE_MS = 20 };

static struct zab *replica_left_alone(void)
{
    static const uint32_t members[] = {1, 2, 3};
    const struct zab_run run = {.epoch = 1, .first = 1, .last = 9};
    const struct zab_options options = {
        .id = 3,
        .members = members,
        .member_count = 3,
        .list = {.voters = {{1, 0}, {2, 0}, {3, 0}}, .count = 3},
        .next = {.voters = {{1, 0}, {2, 0}, {3, 0}, {4, 0}, {5, 0}}, .count = 5},
        .list_zxid = ZXID(1, 3),
        .next_zxid = ZXID(1, 9),
        .epochs = {.accepted = 1, .current = 1, .voter = true},
        .runs = &run,
        .run_count = 1,
        .timing = {.ping_ms = 30, .silence_ms = 150, .vote_ms = VOTE_MS, .phase_ms = 1000},
    };
    return zab_new(&options, 0);
}

/* Returns whether replica 3 asks to follow replica 2, which claims to lead with this history. */
static bool follows(uint32_t epoch, uint64_t last)
{
    struct zab *zab = replica_left_alone();
    struct zab_update update = {0};
    const struct zab_message leading = {.kind = ZAB_VOTE,
                                        .voter = true,
                                        .epoch = epoch,
                                        .zxid = last,
                                        .round = 7,
                                        .role = ZAB_LEADING,
                                        .vote = {.leader = 2},
                                        .last = ZXID(1, 3),
                                        .first = ZXID(1, 3)};
    bool asks = false;
    zab_step(zab, &(struct zab_event){.kind = ZAB_TICK}, &update);
    zab_step(zab, &(struct zab_event){.kind = ZAB_LINK_UP, .peer = 2}, &update);
    zab_step(zab, &(struct zab_event){.kind = ZAB_RECEIVE, .peer = 2, .message = &leading}, &update);
    for (uint64_t now_ms = 1; now_ms <= 2 * VOTE_MS; now_ms++)
        zab_step(zab, &(struct zab_event){.kind = ZAB_TICK, .now_ms = now_ms}, &update);
    for (size_t i = 0; i < update.count; i++)
        asks |= update.list[i].kind == ZAB_SEND && update.list[i].peer == 2 &&
                update.list[i].message.kind == ZAB_FOLLOWER_INFO;
    zab_update_free(&update);
    zab_free(zab);
    return asks;
}

static void one_that_has_gone_on_without_it(void **state)
{
    (void)state;
    assert_true(follows(2, ZXID(2, 1)));
}

/* A leader that lacks the replica's entries may belong to a minority of the newer list. */
static void not_one_that_lacks_what_it_has(void **state)
{
    (void)state;
    assert_false(follows(1, ZXID(1, 8)));
    assert_false(follows(1, ZXID(1, 9)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(one_that_has_gone_on_without_it),
                                       cmocka_unit_test(not_one_that_lacks_what_it_has)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
