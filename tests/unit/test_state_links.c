/* Tests files with several hard links: which znode a name refers to, how names are added, moved and removed in any
 * order, and what is removed with the last name. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/apply/apply.h"
#include "tests/support/state_story.h"
#include "tests/support/state_workload.h"

/* Creates the directories "d" and "e", and the file "d/f" with the content "text". */
static int setup(void **arg)
{
    struct story *story = story_new();
    story_version(story, STATE_VERSION_LINKS);
    story_make(story, "d", KIND_DIRECTORY);
    story_make(story, "e", KIND_DIRECTORY);
    story_make(story, "d/f", KIND_FILE);
    story_write(story, "d/f", "text");
    *arg = story;
    return 0;
}

static int teardown(void **arg)
{
    story_free(*arg);
    return 0;
}

static void test_all_names_are_one_file(void **arg)
{
    struct story *story = *arg;
    struct node_stat before = story_stat(story, "d/f"), directory = story_stat(story, "e");
    story->now_ns += 5;
    assert_int_equal(story_link(story, "d/f", "e/g"), ERR_OK);
    assert_int_equal(story->result.id, before.id);
    assert_string_equal(story->result.name, "g");
    assert_string_equal(story_changes(story), "create #3/g > #2/f linked");
    struct node_stat first = story_stat(story, "d/f"), second = story_stat(story, "e/g");
    assert_true(first.id == before.id && second.id == before.id && first.names == 2 && second.names == 2);
    assert_true(first.parent == 2 && second.parent == 3);
    assert_true(second.ctime_ns == story->now_ns && second.mtime_ns == before.mtime_ns);
    assert_int_equal(story_stat(story, "e").cversion, directory.cversion + 1);
    assert_int_equal(story_write(story, "e/g", "other"), ERR_OK);
    assert_string_equal(story_text(story, "d/f"), "other");
    struct op_xattr xattr = {.at = story_at("e/g"), .name = {"user.a", 6}, .value = {"value", 5}};
    struct bytes value;
    int code;
    assert_int_equal(story_apply(story, (struct request){.kind = OP_SET_XATTR, .xattr = xattr}), ERR_OK);
    assert_true(node_xattr(state_find(story->state, story_at("d/f"), &code), xattr.name, &value) && value.len == 5);
}

static void test_the_names_of_a_file_by_age(void **arg)
{
    struct story *story = *arg;
    uint64_t id = story_stat(story, "d/f").id;
    assert_null(node_next_name(state_node(story->state, id)));
    story_link(story, "d/f", "e/g");
    story_link(story, "e/g", "e/h");
    story_delete(story, "d/f"); /* "g" is the oldest now */
    story_link(story, "e/g", "d/i");
    char names[16] = "";
    for (const struct node *name = state_node(story->state, id); name != NULL; name = node_next_name(name))
        snprintf(names + strlen(names), sizeof names - strlen(names), "%s", (const char *)node_name(name).at);
    assert_string_equal(names, "ghi");
}

static void test_the_next_name_takes_the_place_of_the_first(void **arg)
{
    struct story *story = *arg;
    uint64_t id = story_stat(story, "d/f").id;
    story_link(story, "d/f", "e/g");
    story_link(story, "e/g", "h");
    assert_true(story_stat(story, "d").subtree_bytes == 4 && story_stat(story, "e").subtree_bytes == 0);
    assert_int_equal(story_stat(story, "e").subtree_nodes, 2);
    uint32_t cversion = story_stat(story, "e").cversion;
    assert_int_equal(story_delete(story, "d/f"), ERR_OK);
    assert_string_equal(story_changes(story), "delete #2/f linked");
    assert_true(story_stat(story, "d").subtree_bytes == 0 && story_stat(story, "e").subtree_bytes == 4);
    assert_int_equal(story_stat(story, "e").cversion, cversion); /* nothing came there */
    const struct node *node = state_node(story->state, id);
    assert_string_equal(node_name(node).at, "g");
    assert_true(story_stat(story, "e/g").id == id && story_stat(story, "h").names == 2);
    assert_int_equal(story_delete(story, "h"), ERR_OK);
    assert_string_equal(story_changes(story), "delete h linked");
    assert_int_equal(story_delete(story, "e/g"), ERR_OK);
    assert_string_equal(story_changes(story), "delete #3/g");
    assert_null(state_node(story->state, id));
}

/* A name keeps its id when it moves, and when it becomes the file's last name. */
static void test_the_id_of_a_name(void **arg)
{
    struct story *story = *arg;
    uint64_t id = story_stat(story, "d/f").id;
    int code;
    story_link(story, "d/f", "e/g");
    uint64_t name_id = node_name_id(state_find(story->state, story_at("e/g"), &code));
    assert_true(name_id > id && node_name_id(state_node(story->state, id)) == id);
    assert_int_equal(story_rename(story, "e/g", "g"), ERR_OK);
    assert_int_equal(story_delete(story, "d/f"), ERR_OK);
    assert_int_equal(story_rename(story, "g", "d/g"), ERR_OK);
    assert_int_equal(node_name_id(state_find(story->state, story_at("d/g"), &code)), name_id);
    assert_null(state_named(story->state, id));
    assert_null(state_node(story->state, name_id)); /* The id of a name is not the id of a znode. */
    struct op_check check = {.at = {name_id, {"", 0}}, .version = NO_VERSION_CHECK};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_CHECK, .check = check}), ERR_NO_NODE);
}

static int rename_as(struct story *story, const char *from, const char *to, enum rename_flag flag)
{
    struct op_rename op = {.from = story_at(from), .to = story_at(to), .flag = flag};
    return story_apply(story, (struct request){.kind = OP_RENAME, .rename = op});
}

static void test_renames(void **arg)
{
    struct story *story = *arg;
    uint64_t id = story_stat(story, "d/f").id;
    story_link(story, "d/f", "d/g");
    /* As in POSIX, a rename between two names of one file does nothing. */
    assert_int_equal(story_rename(story, "d/f", "d/g"), ERR_OK);
    assert_int_equal(rename_as(story, "d/g", "d/f", RENAME_SWAP), ERR_OK);
    assert_int_equal(story->changes.count, 0);
    assert_string_equal(story_list(story, "d"), "f g");
    assert_int_equal(rename_as(story, "d/g", "d/f", RENAME_NO_REPLACE), ERR_EXISTS);
    assert_int_equal(story_rename(story, "d/g", "e/g"), ERR_OK);
    assert_string_equal(story_changes(story), "rename #2/g > #3/g");
    assert_true(story_stat(story, "d").subtree_bytes == 4 && story_stat(story, "e").subtree_nodes == 2);
    story_make(story, "x", KIND_FILE);
    assert_int_equal(story_rename(story, "x", "d/f"), ERR_OK); /* replaces one of the names */
    assert_string_equal(story_changes(story), "delete #2/f replaced linked, rename x > #2/f");
    assert_true(story_stat(story, "e/g").id == id && story_stat(story, "e/g").names == 1);
    assert_string_equal(story_text(story, "e/g"), "text");
    story_link(story, "e/g", "y");
    assert_int_equal(rename_as(story, "y", "d/f", RENAME_SWAP), ERR_OK);
    assert_true(story_stat(story, "d/f").id == id && story_stat(story, "y").id != id);
}

static void test_refusals(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(story_link(story, "d", "g"), ERR_NOT_PERMITTED);
    assert_int_equal(story_link(story, "d/x", "g"), ERR_NO_NODE);
    assert_int_equal(story_link(story, "d/f", "x/g"), ERR_NO_NODE);
    assert_int_equal(story_link(story, "d/f", "d/f/g"), ERR_NOT_DIR);
    assert_int_equal(story_link(story, "d/f", "e"), ERR_EXISTS);
    assert_int_equal(story_link(story, "d/f", "d/f"), ERR_EXISTS);
    assert_int_equal(story_link(story, "d/f", ""), ERR_INVALID);
    story_session(story, 1);
    story_make_as(story, "owned", KIND_DIRECTORY, (struct lifetime){.ephemeral = true});
    assert_int_equal(story_link(story, "d/f", "owned/g"), ERR_EPHEMERAL_PARENT);
    struct op_create create = {.at = story_at("new"), .kind = KIND_FILE, .unborn = true};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_CREATE, .create = create}), ERR_OK);
    assert_int_equal(story_link(story, "new", "g"), ERR_NO_NODE);
    assert_int_equal(story_quota(story, "e", 0, 1), ERR_OK);
    assert_int_equal(story_link(story, "d/f", "e/g"), ERR_OK);
    assert_int_equal(story_link(story, "d/f", "e/h"), ERR_QUOTA);
    story_make(story, "symlink", KIND_SYMLINK);
    assert_int_equal(story_link(story, "symlink", "another"), ERR_OK);
    assert_int_equal(story_stat(story, "another").kind, KIND_SYMLINK);
}

/* Removing a name succeeds even if the data then exceeds the quota above the next name. */
static void test_a_quota_is_no_reason_to_keep_a_name(void **arg)
{
    struct story *story = *arg;
    story_link(story, "d/f", "e/g");
    assert_int_equal(story_quota(story, "e", 3, 0), ERR_OK);
    assert_int_equal(story_delete(story, "d/f"), ERR_OK);
    assert_int_equal(story_stat(story, "e").subtree_bytes, 4);
    assert_int_equal(story_write(story, "e/g", "longer"), ERR_QUOTA);
    assert_int_equal(story_write(story, "e/g", "abc"), ERR_OK);
}

static void test_so_many_names_and_no_more(void **arg)
{
    struct story *story = *arg;
    char name[16];
    struct entry entry = {.stamp_ns = story->now_ns, .request = {.kind = OP_LINK, .link.of = story_at("d/f")}};
    for (unsigned i = 1; i <= LIMIT_FILE_NAMES; i++) {
        struct result result;
        snprintf(name, sizeof name, "n%u", i);
        entry.zxid = state_zxid(story->state) + 1;
        entry.request.link.at = story_at(name);
        state_apply(story->state, &entry, &result, NULL);
        assert_int_equal(result.code, i < LIMIT_FILE_NAMES ? ERR_OK : ERR_TOO_MANY_NAMES);
    }
    assert_int_equal(story_stat(story, "n1").names, LIMIT_FILE_NAMES);
    assert_int_equal(story_delete(story, "d/f"), ERR_OK);
    assert_int_equal(story_link(story, "n1", "d/f"), ERR_OK);
}

/* A deletion by id removes all names of a znode. So does the end of a session or of a TTL. */
static void test_all_names_go_with_the_file(void **arg)
{
    struct story *story = *arg;
    uint64_t session = story_session(story, 1);
    struct session_info info;
    story_make_as(story, "e/temporary", KIND_FILE, (struct lifetime){.ephemeral = true});
    story_link(story, "e/temporary", "d/lock");
    story_link(story, "e/temporary", "more");
    assert_int_equal(story_delete(story, "e/temporary"), ERR_OK); /* Programs that lock with link(2) do this. */
    assert_true(state_session(story->state, session, &info) && info.ephemerals == 1);
    assert_int_equal(story_stat(story, "d/lock").ephemeral_owner, session);
    assert_int_equal(story_close(story, session), ERR_OK);
    assert_string_equal(story_changes(story), "delete more linked, delete #2/lock, close ");
    story_make_as(story, "short", KIND_FILE, (struct lifetime){.ttl_ms = 1});
    story_link(story, "short", "d/short");
    struct request request = {.kind = OP_DELETE};
    assert_true(state_next_due(story->state, story->now_ns + 1000000, 0, &request.delete));
    assert_int_equal(story_apply(story, request), ERR_OK);
    assert_string_equal(story_changes(story), "delete #2/short linked, delete short");
}

static void test_a_refused_multi_leaves_no_trace(void **arg)
{
    struct story *story = *arg;
    story_link(story, "d/f", "e/g");
    story_link(story, "d/f", "e/h");
    char *before = state_dump(story->state, true);
    struct request ops[] = {
        {.kind = OP_LINK, .link = {story_at("e/h"), story_at("i")}},
        {.kind = OP_DELETE, .delete = {.at = story_at("d/f"), .version = NO_VERSION_CHECK}},
        {.kind = OP_RENAME, .rename = {.from = story_at("e/g"), .to = story_at("d/a name longer than sixteen bytes")}},
        {.kind = OP_DELETE, .delete = {.at = story_at("e/h"), .version = NO_VERSION_CHECK}},
        {.kind = OP_DELETE,
         .delete = {.at = story_at("d/a name longer than sixteen bytes"), .version = NO_VERSION_CHECK}},
        {.kind = OP_DELETE, .delete = {.at = {story_stat(story, "d/f").id, {"", 0}}, .version = NO_VERSION_CHECK}},
        {.kind = OP_CHECK, .check = {.at = story_at("i"), .version = NO_VERSION_CHECK}},
    };
    assert_int_equal(story_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, 7}}), ERR_NO_NODE);
    assert_int_equal(story->result.failed, 6);
    char *after = state_dump(story->state, true);
    assert_string_equal(before, after);
    free(before);
    free(after);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, 6}}), ERR_OK);
    assert_true(story_stat(story, "d").children == 0 && story_stat(story, "e").children == 0);
}

/* State version 5 treats a link as a malformed request, alone and in a multi. */
static void test_the_fifth_version_has_no_links(void **unused)
{
    (void)unused;
    struct story *story = story_new();
    story_version(story, STATE_VERSION_CIRCLES);
    story_make(story, "f", KIND_FILE);
    struct request link = {.kind = OP_LINK, .link = {story_at("f"), story_at("g")}};
    struct request multi = {.kind = OP_MULTI, .multi = {&link, 1}};
    assert_false(state_knows(story->state, &link) || state_knows(story->state, &multi));
    assert_int_equal(story_apply(story, link), ERR_INVALID);
    assert_int_equal(story_apply(story, multi), ERR_INVALID);
    story_version(story, STATE_VERSION_LINKS);
    assert_int_equal(story_apply(story, multi), ERR_OK);
    story_free(story);
}

#define story_test(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        story_test(test_all_names_are_one_file),
        story_test(test_the_names_of_a_file_by_age),
        story_test(test_the_next_name_takes_the_place_of_the_first),
        story_test(test_the_id_of_a_name),
        story_test(test_renames),
        story_test(test_refusals),
        story_test(test_a_quota_is_no_reason_to_keep_a_name),
        story_test(test_so_many_names_and_no_more),
        story_test(test_all_names_go_with_the_file),
        story_test(test_a_refused_multi_leaves_no_trace),
        cmocka_unit_test(test_the_fifth_version_has_no_links),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
