/* A principal gets the same answer for an existing and a missing name in a directory that is closed to it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/principal.h"
#include "replica/view/query_result.h"
#include "replica/zk/watch/visibility.h"
#include "tests/support/grant_world.h"

#define COUNT(rows) (sizeof(rows) / sizeof *(rows))

/* In team/in, the file f and the directory d exist. */
static const char *const paths[] = {"team/in/f",   "team/in/d",   "team/in/none",
                                    "team/in/f/x", "team/in/d/x", "team/in/none/x"};

/* Gives team/in, which USER owns, this mode. USER asks next. */
static struct story *world_with(uint32_t mode, uint64_t *principal)
{
    uint64_t sessions[ASKERS];
    struct session_info info;
    struct story *story = world_new(sessions);
    assert_int_equal(story_set_attr(story, "team/in", ATTR_MODE, mode, 0), ERR_OK);
    story->session = sessions[USER];
    assert_true(state_session(story->state, story->session, &info));
    *principal = info.principal;
    return story;
}

static int check_absent(struct story *story, const char *path)
{
    const struct op_check op = {.at = story_at(path), .version = NO_VERSION_CHECK, .must_not_exist = true};
    return story_apply(story, (struct request){.kind = OP_CHECK, .check = op});
}

static int end_query(struct query_cursor *cursor, const int *code)
{
    if (cursor != NULL)
        query_end(cursor);
    return *code;
}

static int stat_of(struct story *story, uint64_t principal, const char *path)
{
    int code;
    const struct query query = {.kind = QUERY_NODES, .at = story_at(path), .detail = TELL_STAT};
    return end_query(query_begin(story->state, principal, &query, &code), &code);
}

static int past_stat_of(struct story *then, struct story *now, uint64_t principal, const char *path)
{
    int code;
    const struct query query = {.kind = QUERY_PAST, .at = story_at(path), .detail = TELL_STAT};
    return end_query(query_begin_past(then->state, now->state, principal, &query, &code), &code);
}

static bool has_any_access(struct story *story, uint64_t principal, const char *path)
{
    uint8_t room[4096];
    struct query_item item;
    struct bytes answer = {room, 0};
    bool last;
    int code;
    struct query_cursor *cursor =
        query_begin(story->state, principal, &(struct query){.kind = QUERY_ACCESS, .at = story_at(path)}, &code);
    assert_int_equal(query_read(cursor, room, sizeof room, &answer.len, &last), ERR_OK);
    query_end(cursor);
    assert_true(query_next_item(&answer, &item));
    return item.access.may.read || item.access.may.write;
}

static void test_requests_are_refused_alike(void **unused)
{
    (void)unused;
    uint64_t principal;
    struct story *story = world_with(0200, &principal);
    for (size_t i = 0; i < COUNT(paths); i++) {
        assert_int_equal(story_write(story, paths[i], "x"), ERR_ACCESS);
        assert_int_equal(story_delete(story, paths[i]), ERR_ACCESS);
        assert_int_equal(story_make(story, paths[i], KIND_FILE), ERR_ACCESS);
        assert_int_equal(story_rename(story, paths[i], "team/new"), ERR_ACCESS);
        assert_int_equal(story_link(story, paths[i], "team/new"), ERR_ACCESS);
        assert_int_equal(check_absent(story, paths[i]), ERR_ACCESS);
    }
    story_free(story);
}

static void test_reads_are_refused_alike(void **unused)
{
    (void)unused;
    uint64_t principal;
    struct story *story = world_with(0200, &principal);
    const struct viewer guest = {.is_guest = true, .principal = principal}, client = {.session = story->session};
    for (size_t i = 0; i < COUNT(paths); i++) {
        char absolute[32];
        const struct jute_bytes path = {absolute, snprintf(absolute, sizeof absolute, "/%s", paths[i])};
        assert_int_equal(stat_of(story, principal, paths[i]), ERR_ACCESS);
        assert_false(has_any_access(story, principal, paths[i]));
        assert_false(may_see_missing(story->state, &guest, path));
        assert_false(may_see_missing(story->state, &client, path));
    }
    story_free(story);
}

static void test_the_past_is_refused_alike(void **unused)
{
    (void)unused;
    uint64_t principal;
    struct story *open = world_with(0700, &principal), *closed = world_with(0200, &principal);
    struct story *before_grant = story_new();
    story_make(before_grant, "team", KIND_DIRECTORY);
    assert_int_equal(story_make(before_grant, "team/in", KIND_DIRECTORY), ERR_OK);
    assert_int_equal(story_make(before_grant, "team/in/f", KIND_FILE), ERR_OK);
    assert_int_equal(story_set_attr(before_grant, "team", ATTR_MODE, 0777, 0), ERR_OK);
    assert_int_equal(story_set_attr(before_grant, "team/in", ATTR_MODE, 0777, 0), ERR_OK);
    for (size_t i = 0; i < COUNT(paths); i++) {
        assert_int_equal(past_stat_of(open, closed, principal, paths[i]), ERR_ACCESS);
        assert_int_equal(past_stat_of(closed, open, principal, paths[i]), ERR_ACCESS);
        assert_int_equal(past_stat_of(before_grant, open, principal, paths[i]), ERR_ACCESS);
    }
    assert_int_equal(past_stat_of(open, open, principal, "team/in/none"), ERR_NO_NODE);
    story_free(before_grant);
    story_free(closed);
    story_free(open);
}

/* As on a local disk, the right to search is enough to look up a name. */
static void test_a_searchable_directory_tells_what_is_missing(void **unused)
{
    (void)unused;
    uint64_t principal;
    struct story *story = world_with(0100, &principal);
    assert_int_equal(story_delete(story, "team/in/none"), ERR_NO_NODE);
    assert_int_equal(check_absent(story, "team/in/none"), ERR_OK);
    assert_int_equal(stat_of(story, principal, "team/in/none"), ERR_NO_NODE);
    story_free(story);
}

/* Logs of earlier versions must replay as they were applied. */
static void test_version_13_keeps_its_rule(void **unused)
{
    (void)unused;
    struct story *story = story_new();
    const struct op_grant grant = {
        .name = bytes_of_text("user"), .at = story_at(""), .fixed = true, .uid = 500, .key = world_key(USER)};
    story_version(story, STATE_VERSION_CLOSED_NAMES - 1);
    story_session(story, 1);
    story_make(story, "closed", KIND_DIRECTORY);
    assert_int_equal(story_set_attr(story, "closed", ATTR_MODE, 0, 0), ERR_OK);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_GRANT, .grant = grant}), ERR_OK);
    story_session_of(story, story_principal(story, "user"), 2);
    assert_int_equal(check_absent(story, "closed/none"), ERR_OK);
    story_free(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_requests_are_refused_alike),
        cmocka_unit_test(test_reads_are_refused_alike),
        cmocka_unit_test(test_the_past_is_refused_alike),
        cmocka_unit_test(test_a_searchable_directory_tells_what_is_missing),
        cmocka_unit_test(test_version_13_keeps_its_rule),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
