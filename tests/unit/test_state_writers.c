/* State version 11: a write says whether its writer keeps the file open, and a check can ask where a path leads. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/support/state_story.h"

static int begin(void **story)
{
    *story = story_new();
    return 0;
}

static int end(void **story)
{
    story_free(*story);
    return 0;
}

static int append(struct story *story, const char *path, const char *text, enum write_end how)
{
    const struct edit edit = {.kind = EDIT_APPEND, .data = {text, strlen(text)}};
    const struct op_write op = {
        .at = story_at(path), .version = NO_VERSION_CHECK, .edits = &edit, .count = *text ? 1 : 0, .end = how};
    return story_apply(story, (struct request){.kind = OP_WRITE, .write = op});
}

static int expect(struct story *story, const char *path, uint64_t id)
{
    const struct op_check op = {.at = story_at(path), .version = NO_VERSION_CHECK, .expect_id = id};
    return story_apply(story, (struct request){.kind = OP_CHECK, .check = op});
}

static void open_new(struct story *story, const char *path)
{
    const struct op_create op = {.at = story_at(path), .kind = KIND_FILE, .mode = 0644, .unborn = true};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_CREATE, .create = op}), ERR_OK);
}

static void test_changes_say_that_the_file_stays_open(void **state)
{
    struct story *story = *state;
    story_version(story, STATE_VERSION_CLOSES);
    story_session(story, 1);
    open_new(story, "f");
    assert_int_equal(append(story, "f", "a", WRITE_STAYS_OPEN), ERR_OK);
    assert_string_equal(story_changes(story), "create f birth stays open, data f stays open");
    assert_int_equal(append(story, "f", "b", WRITE_CLOSES), ERR_OK);
    assert_string_equal(story_changes(story), "data f");
    assert_int_equal(append(story, "f", "", WRITE_WHOLE), ERR_OK);
    assert_string_equal(story_changes(story), "");
    assert_string_equal(story_text(story, "f"), "ab");
    assert_int_equal(append(story, "f", "c", (enum write_end)(WRITE_REOPENS + 1)), ERR_INVALID);
}

static void test_close_without_data_is_reported_and_changes_nothing(void **state)
{
    struct story *story = *state;
    story_version(story, STATE_VERSION_CLOSES);
    story_session(story, 1);
    open_new(story, "f");
    assert_int_equal(append(story, "f", "", WRITE_CLOSES), ERR_OK);
    assert_string_equal(story_changes(story), "create f birth");
    const struct node_stat before = story_stat(story, "f");
    assert_int_equal(append(story, "f", "", WRITE_CLOSES), ERR_OK);
    assert_string_equal(story_changes(story), "close-write f");
    assert_int_equal(story_stat(story, "f").version, before.version);
    assert_int_equal(story_stat(story, "f").change_zxid, before.change_zxid);
}

static void test_write_reports_an_earlier_close_first(void **state)
{
    struct story *story = *state;
    story_version(story, STATE_VERSION_REOPENS - 1);
    story_make(story, "f", KIND_FILE);
    assert_int_equal(append(story, "f", "a", WRITE_REOPENS), ERR_INVALID);
    story_version(story, STATE_VERSION_REOPENS);
    assert_int_equal(append(story, "f", "a", WRITE_REOPENS), ERR_OK);
    assert_string_equal(story_changes(story), "close-write f, data f stays open");
}

static void test_check_of_a_path(void **state)
{
    struct story *story = *state;
    story_version(story, STATE_VERSION_PATH_CHECKS);
    story_make(story, "d", KIND_DIRECTORY);
    story_make(story, "d/f", KIND_FILE);
    const uint64_t id = story_stat(story, "d/f").id;
    assert_int_equal(story_link(story, "d/f", "link"), ERR_OK);
    assert_int_equal(expect(story, "d/f", id), ERR_OK);
    assert_int_equal(expect(story, "link", id), ERR_OK);
    assert_int_equal(expect(story, "d", id), ERR_BAD_VERSION);
    assert_int_equal(expect(story, "link/f", id), ERR_BAD_VERSION);
    assert_int_equal(story_rename(story, "d", "e"), ERR_OK);
    assert_int_equal(expect(story, "d/f", id), ERR_BAD_VERSION);
    const struct op_check both = {.at = story_at("link"), .version = 0, .expect_id = id};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_CHECK, .check = both}), ERR_INVALID);
}

static void test_version_10_refuses_both(void **state)
{
    struct story *story = *state;
    story_version(story, STATE_VERSION_CLOSES - 1);
    story_make(story, "f", KIND_FILE);
    assert_int_equal(append(story, "f", "a", WRITE_STAYS_OPEN), ERR_INVALID);
    assert_int_equal(append(story, "f", "", WRITE_CLOSES), ERR_INVALID);
    assert_int_equal(expect(story, "f", story_stat(story, "f").id), ERR_INVALID);
    assert_int_equal(append(story, "f", "a", WRITE_WHOLE), ERR_OK);
}

#define STORY(test) cmocka_unit_test_setup_teardown(test, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_changes_say_that_the_file_stays_open),
        STORY(test_close_without_data_is_reported_and_changes_nothing),
        STORY(test_write_reports_an_earlier_close_first),
        STORY(test_check_of_a_path),
        STORY(test_version_10_refuses_both),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
