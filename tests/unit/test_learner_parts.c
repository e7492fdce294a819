/* How the client sends the parts of a large request, and that it never leaves a draft behind. */
#include "fs/client/session/learner_handover.h"
#include "tests/support/learner_rig.h"

_Static_assert(LIMIT_DRAFT_WINDOW == 2, "The tests expect two parts in flight.");

enum { TAG = 5 };

static struct client_handover handover;

static struct rig connect_rig(void)
{
    const struct learner_options options = {
        .session_timeout_ms = TIMEOUT_MS, .op_timeout_ms = OP_MS, .noop = {"noop", 4}, .handover = &handover};
    struct rig rig = {.learner = learner_new(&options, 1000), .now_ms = 1000, .commit = 100};
    rig_up(&rig);
    rig_hear(&rig, rig_good_answer(&rig));
    expect_state(&rig, CLIENT_CONNECTED, SESSION);
    expect_send(&rig, MESSAGE_HEARTBEAT);
    return rig;
}

/* Returns a client that has sent two of the three parts of a request. */
static struct rig begin_request(struct answer *answer, uint64_t *ticket)
{
    const struct bytes requests[] = {{"p1", 2}, {"p2", 2}, {"p3", 2}, {"last", 4}};
    handover.session = 0;
    struct rig rig = connect_rig();
    *answer = (struct answer){0};
    assert_int_equal(learner_submit(rig.learner, rig.now_ms, requests, 4, &(struct client_terms){.tag = TAG}, rig_note,
                                    answer, ticket, &rig.output),
                     ERR_OK);
    expect_submit(&rig, 1, 1, "p1");
    expect_submit(&rig, 2, 1, "p2");
    expect_nothing(&rig);
    return rig;
}

static void progress_renews_the_timeout_and_the_order_holds(void **unused)
{
    (void)unused;
    struct answer large, small;
    uint64_t ticket;
    struct rig rig = begin_request(&large, &ticket);
    assert_int_equal(rig_submit(&rig, "small", &small), ERR_OK);
    rig_pass_well(&rig, OP_MS - 1000);
    rig_applied(&rig, SESSION, 1, false);
    expect_submit(&rig, 3, 2, "p3");
    expect_submit(&rig, 4, 2, "last");
    expect_submit(&rig, 5, 2, "small");
    for (uint64_t number = 2; number <= 3; number++) {
        rig_pass_well(&rig, OP_MS - 1000);
        rig_applied(&rig, SESSION, number, false);
        expect_nothing(&rig);
    }
    assert_int_equal(large.count + small.count, 0);
    rig_applied(&rig, SESSION, 4, false);
    expect_nothing(&rig);
    assert_true(large.count == 1 && large.code == ERR_OK && large.id == 4 && small.count == 0);
    rig_free(&rig);
}

/* Returns how many requests were sent since the last call. */
static uint64_t count_submits(struct rig *rig)
{
    uint64_t count = 0;
    for (const struct learner_action *action; (action = rig_next(rig)) != NULL;)
        count += action->kind == LEARNER_SEND && action->send.kind == MESSAGE_SUBMIT;
    return count;
}

/* Checks how many parts are in flight in the first round trips. */
static void expect_flights(uint64_t trip_ms, const uint64_t expected[4])
{
    struct bytes requests[64];
    struct answer answer = {0};
    uint64_t ticket, answered = 0;
    for (size_t i = 0; i < 64; i++)
        requests[i] = (struct bytes){"p", 1};
    handover.session = 0;
    struct rig rig = connect_rig();
    learner_submit(rig.learner, rig.now_ms, requests, 64, &(struct client_terms){0}, rig_note, &answer, &ticket,
                   &rig.output);
    for (uint64_t round = 0, sent = count_submits(&rig); round < 4; round++) {
        assert_int_equal(sent - answered, expected[round]);
        rig.now_ms += trip_ms;
        for (const uint64_t last = sent; answered < last; sent += count_submits(&rig))
            rig_applied(&rig, SESSION, ++answered, false);
    }
    rig_free(&rig);
}

static void more_parts_are_in_flight_on_a_long_path(void **unused)
{
    (void)unused;
    expect_flights(0, (uint64_t[]){2, 2, 2, 2});
    expect_flights(100, (uint64_t[]){2, 4, 8, 16});
    expect_flights(4 * (uint64_t)PACE_QUEUE_MS, (uint64_t[]){2, 3, 4, 5});
}

static void submit_overtaking(struct rig *rig, struct answer *answer)
{
    uint64_t ticket;
    *answer = (struct answer){0};
    assert_int_equal(learner_submit(rig->learner, rig->now_ms, &(struct bytes){"quick", 5}, 1,
                                    &(struct client_terms){.overtakes = true}, rig_note, answer, &ticket, &rig->output),
                     ERR_OK);
}

static void an_independent_request_goes_between_the_parts(void **unused)
{
    (void)unused;
    struct answer large, ordered, quick;
    uint64_t ticket;
    struct rig rig = begin_request(&large, &ticket);
    assert_int_equal(rig_submit(&rig, "ordered", &ordered), ERR_OK);
    submit_overtaking(&rig, &quick);
    expect_submit(&rig, 3, 1, "quick");
    expect_nothing(&rig);
    rig_applied(&rig, SESSION, 1, false);
    expect_submit(&rig, 4, 2, "p3");
    expect_submit(&rig, 5, 2, "last");
    expect_submit(&rig, 6, 2, "ordered");
    rig_applied(&rig, SESSION, 2, false);
    rig_applied(&rig, SESSION, 3, false);
    expect_nothing(&rig);
    assert_true(quick.count == 1 && quick.code == ERR_OK && large.count + ordered.count == 0);
    rig_free(&rig);
}

static void an_overtaking_request_leaves_no_draft_behind(void **unused)
{
    (void)unused;
    struct answer large, quick;
    uint64_t ticket;
    struct rig rig = begin_request(&large, &ticket);
    submit_overtaking(&rig, &quick);
    expect_submit(&rig, 3, 1, "quick");
    rig_free(&rig);
    rig = connect_rig();
    expect_submit(&rig, 1, 1, "p1");
    expect_submit(&rig, 2, 1, "p2");
    expect_submit(&rig, 3, 1, "quick");
    expect_submit(&rig, 4, 1, "noop");
    rig_free(&rig);
}

static void a_refused_part_ends_the_request(void **unused)
{
    (void)unused;
    struct answer answer;
    uint64_t ticket;
    struct rig rig = begin_request(&answer, &ticket);
    learner_applied(rig.learner, rig.now_ms, &(struct entry){.zxid = 1, .session = SESSION, .number = 1},
                    &(struct result){.code = ERR_TREE_FULL}, &rig.output);
    expect_submit(&rig, 3, 2, "noop");
    assert_true(answer.count == 1 && answer.code == ERR_TREE_FULL);
    rig_free(&rig);
}

static void a_withdrawal_ends_the_draft(void **unused)
{
    (void)unused;
    struct answer answer;
    uint64_t ticket;
    struct rig rig = begin_request(&answer, &ticket);
    assert_true(learner_withdraw(rig.learner, rig.now_ms, ticket, &rig.output));
    expect_submit(&rig, 3, 1, "noop");
    assert_true(answer.count == 1 && answer.code == ERR_INTERRUPTED);
    rig_free(&rig);
}

static void a_timeout_ends_the_draft(void **unused)
{
    (void)unused;
    struct answer answer;
    uint64_t ticket;
    struct rig rig = begin_request(&answer, &ticket);
    rig_pass_well(&rig, OP_MS - 100);
    rig_stall(&rig, 100);
    learner_tick(rig.learner, rig.now_ms, &rig.output);
    const struct learner_action *action = rig_next(&rig);
    while (action != NULL && action->send.kind != MESSAGE_SUBMIT)
        action = rig_next(&rig);
    assert_true(action != NULL && action->send.submit.number == 3 && bytes_are(action->send.submit.request, "noop"));
    assert_true(answer.count == 1 && answer.code == ERR_NO_QUORUM);
    rig_free(&rig);
}

static void the_next_worker_ends_the_draft(void **unused)
{
    (void)unused;
    struct answer answer;
    struct result result;
    uint64_t ticket;
    struct rig rig = begin_request(&answer, &ticket);
    rig_free(&rig);
    rig = connect_rig();
    expect_submit(&rig, 1, 1, "p1");
    expect_submit(&rig, 2, 1, "p2");
    expect_submit(&rig, 3, 1, "noop");
    assert_false(handover_find(&handover, TAG, &result));
    rig_free(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(progress_renews_the_timeout_and_the_order_holds),
                                       cmocka_unit_test(more_parts_are_in_flight_on_a_long_path),
                                       cmocka_unit_test(an_independent_request_goes_between_the_parts),
                                       cmocka_unit_test(an_overtaking_request_leaves_no_draft_behind),
                                       cmocka_unit_test(a_refused_part_ends_the_request),
                                       cmocka_unit_test(a_withdrawal_ends_the_draft),
                                       cmocka_unit_test(a_timeout_ends_the_draft),
                                       cmocka_unit_test(the_next_worker_ends_the_draft)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
