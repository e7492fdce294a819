/* A predicted result equals that of applying the request, and the prediction leaves no trace in the state. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/access/access.h"
#include "replica/state/apply/apply.h"
#include "replica/state/principal.h"
#include "tests/support/grant_world.h"

#define COUNT(rows) (sizeof(rows) / sizeof *(rows))

static struct request create_at(const char *path)
{
    return (struct request){.kind = OP_CREATE, .create = {.at = story_at(path), .kind = KIND_FILE, .data = {"x", 1}}};
}

static struct request check_at(const char *path, int64_t version)
{
    return (struct request){.kind = OP_CHECK, .check = {.at = story_at(path), .version = version}};
}

static int apply_as_result(struct story *story, struct op_result result)
{
    return story_apply(story, (struct request){.kind = OP_RESULT, .result = result});
}

/* Applies the request in one world, and the prediction or else the request in another. Returns whether there was a
 * prediction. */
static bool compare_worlds(int asker, struct request request)
{
    uint64_t sessions[ASKERS];
    struct op_result predicted;
    struct story *plain = world_new(sessions), *tried = world_new(sessions);
    plain->session = tried->session = sessions[asker];
    const bool is_predicted = state_predict(tried->state, tried->session, &request, &predicted);
    assert_int_equal(state_digest(tried->state), state_digest(plain->state));
    assert_int_equal(is_predicted ? apply_as_result(tried, predicted) : story_apply(tried, request),
                     story_apply(plain, request));
    assert_int_equal(tried->result.failed, plain->result.failed);
    assert_int_equal(tried->result.id, plain->result.id);
    assert_int_equal(state_digest(tried->state), state_digest(plain->state));
    story_free(plain);
    story_free(tried);
    return is_predicted;
}

static void test_a_prediction_equals_the_result(void **unused)
{
    (void)unused;
    const struct request changes[] = {create_at("team/in/new"), check_at("team/f", 99)};
    const struct request checks[] = {check_at("team/f", NO_VERSION_CHECK), check_at("team/d", NO_VERSION_CHECK)};
    assert_true(compare_worlds(READER, changes[0]));
    assert_true(compare_worlds(GUEST, changes[0]));
    assert_false(compare_worlds(WRITER, changes[0]));
    assert_true(compare_worlds(WRITER, create_at("team/f")));
    assert_true(compare_worlds(WRITER, (struct request){.kind = OP_MULTI, .multi = {changes, COUNT(changes)}}));
    assert_true(compare_worlds(READER, (struct request){.kind = OP_MULTI, .multi = {checks, COUNT(checks)}}));
    assert_false(compare_worlds(READER, (struct request){.kind = OP_NOOP}));
}

static void test_a_refused_draft_stays_refused_after_a_grant(void **unused)
{
    (void)unused;
    uint64_t sessions[ASKERS];
    struct op_result predicted;
    struct session_info reader;
    struct principal_info principal;
    const struct request first = {.kind = OP_DRAFT, .draft = {2, 0, {"a", 1}}};
    assert_true(compare_worlds(READER, first));
    assert_false(compare_worlds(WRITER, first));
    struct story *story = world_new(sessions);
    story->session = sessions[READER];
    assert_true(state_predict(story->state, story->session, &first, &predicted));
    assert_int_equal(apply_as_result(story, predicted), ERR_ACCESS);
    assert_true(state_session(story->state, story->session, &reader) &&
                state_principal(story->state, reader.principal, &principal));
    story->session = sessions[MOUNT];
    assert_int_equal(story_grant(story, principal.name, "team", true, (struct bytes){0}), ERR_OK);
    story->session = sessions[READER];
    assert_int_equal(story_apply(story, (struct request){.kind = OP_DRAFT, .draft = {2, 1, {"b", 1}}}), ERR_ACCESS);
    story_free(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_prediction_equals_the_result),
        cmocka_unit_test(test_a_refused_draft_stays_refused_after_a_grant),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
