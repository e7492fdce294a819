/* The conditions that a request can carry, and the end of the ids. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/state/internal.h"
#include "tests/support/state_story.h"

static struct story *story;

static int make_tree(void **unused)
{
    (void)unused;
    story = story_new();
    story_version(story, STATE_VERSION);
    story_session(story, 1);
    return story_make(story, "d", KIND_DIRECTORY) != ERR_OK || story_make(story, "f", KIND_FILE) != ERR_OK;
}

static int free_tree(void **unused)
{
    (void)unused;
    story_free(story);
    return 0;
}

static int check_unchanged(uint64_t id, uint64_t since_zxid, size_t len)
{
    uint8_t ids[sizeof id];
    le_put(ids, id, sizeof id);
    const struct op_check op = {.at = story_at(""),
                                .version = NO_VERSION_CHECK,
                                .expect_id = ROOT_ID,
                                .since_zxid = since_zxid,
                                .unchanged = {ids, len}};
    return story_apply(story, (struct request){.kind = OP_CHECK, .check = op});
}

static void a_check_notices_what_has_changed_since_a_read(void **unused)
{
    (void)unused;
    const uint64_t file = story_stat(story, "f").id, names = story_stat(story, "d").id | CHECK_NAMES;
    const uint64_t read_zxid = state_zxid(story->state);
    assert_int_equal(check_unchanged(file, read_zxid, sizeof file - 1), ERR_INVALID);
    assert_int_equal(check_unchanged(file, read_zxid, sizeof file), ERR_OK);
    story_write(story, "f", "new");
    assert_int_equal(check_unchanged(file, read_zxid, sizeof file), ERR_BAD_VERSION);
    assert_int_equal(check_unchanged(names, read_zxid, sizeof names), ERR_OK);
    story_make(story, "d/new", KIND_FILE);
    assert_int_equal(check_unchanged(names, read_zxid, sizeof names), ERR_BAD_VERSION);
    story_delete(story, "f");
    assert_int_equal(check_unchanged(file, state_zxid(story->state), sizeof file), ERR_BAD_VERSION);
}

static void a_granted_directory_is_not_unused(void **unused)
{
    (void)unused;
    static const uint8_t key[PRINCIPAL_KEY_BYTES] = "any key will do here";
    const struct op_grant grant = {.name = bytes_of_text("team"), .at = story_at("d"), .key = {key, sizeof key}};
    struct request request = {.kind = OP_DELETE,
                              .delete = {.at = story_at("d"), .version = NO_VERSION_CHECK, .type = DELETE_UNUSED}};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_GRANT, .grant = grant}), ERR_OK);
    assert_int_equal(story_apply(story, request), ERR_BUSY);
    request.delete.at = story_at("f");
    assert_int_equal(story_apply(story, request), ERR_OK);
}

static void no_name_is_made_after_the_last_id(void **unused)
{
    (void)unused;
    story->state->next_id = LIMIT_NODE_ID;
    assert_int_equal(story_make(story, "last", KIND_FILE), ERR_OK);
    assert_int_equal(story_make(story, "more", KIND_FILE), ERR_NO_SPACE);
    assert_int_equal(story_link(story, "f", "more"), ERR_NO_SPACE);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, make_tree, free_tree)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_check_notices_what_has_changed_since_a_read),
        CASE(a_granted_directory_is_not_unused),
        CASE(no_name_is_made_after_the_last_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
