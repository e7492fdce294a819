/* In 1.5.0, an import below an editor's new file made that file a directory, which stayed uncommitted. Data with such a
 * directory must load, and the editor's session must be able to end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/state/apply/apply_internal.h"
#include "tests/sim/wrap.h"
#include "tests/support/grant_world.h"

WRAP(apply_birth);

static bool acts_as_released;

void __wrap_apply_birth(struct apply *apply, struct node *node)
{
    if (!acts_as_released)
        __real_apply_birth(apply, node);
}

/* The editor's session asks next. */
static int setup(void **arg)
{
    struct story *story = story_new();
    story_version(story, STATE_VERSION_ZK_ORIGIN);
    assert_int_equal(client_set_acl(story, "", acl_of("rwcda world:anyone"), 0), ERR_OK);
    client_session(story, 1, "ip:10.0.0.1");
    assert_int_equal(story_apply(story, client_create("conf~", "old", acl_of("rwcda ip:10.0.0.1"))), ERR_OK);
    const struct op_create draft = {
        .at = story_at("conf"), .kind = KIND_FILE, .unborn = true, .backup_id = story->result.id};
    const uint64_t editor = story_session(story, 2);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_CREATE, .create = draft}), ERR_OK);
    const struct op_restore child = {.create =
                                         client_create("conf/child", "imported", acl_of("rwcda world:anyone")).create};
    acts_as_released = true;
    assert_int_equal(story_apply(story, (struct request){.kind = OP_RESTORE, .restore = child}), ERR_OK);
    acts_as_released = false;
    assert_int_equal(story_stat(story, "conf").kind, KIND_DIRECTORY);
    assert_int_equal(story_stat(story, "conf").unborn_of, editor);
    story_reload(story);
    *arg = story;
    return 0;
}

static int teardown(void **arg)
{
    story_reload(*arg);
    story_free(*arg);
    return 0;
}

static void test_the_end_of_the_session_commits_the_directory(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(story_close(story, story->session), ERR_OK);
    assert_int_equal(story_stat(story, "conf").unborn_of, 0);
    assert_int_equal(story_stat(story, "").unborn_children, 0);
    assert_string_equal(story_text(story, "conf/child"), "imported");
}

static void test_a_directory_without_children_ends_with_the_session(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(story_delete(story, "conf/child"), ERR_OK);
    assert_int_equal(story_close(story, story->session), ERR_OK);
    assert_string_equal(story_list(story, ""), "conf~");
}

/* A mount sends this deletion when it gives up a new file. */
static void test_the_editor_cannot_delete_the_children(void **arg)
{
    struct story *story = *arg;
    const struct op_delete op = {.at = story_at("conf"), .type = DELETE_UNBORN, .version = NO_VERSION_CHECK};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_DELETE, .delete = op}), ERR_NOT_EMPTY);
}

static void test_a_restore_keeps_the_children(void **arg)
{
    struct story *story = *arg;
    assert_true(state_leave_ensemble(story->state));
    assert_string_equal(story_text(story, "conf/child"), "imported");
}

#define story_test(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        story_test(test_the_end_of_the_session_commits_the_directory),
        story_test(test_a_directory_without_children_ends_with_the_session),
        story_test(test_the_editor_cannot_delete_the_children),
        story_test(test_a_restore_keeps_the_children),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
