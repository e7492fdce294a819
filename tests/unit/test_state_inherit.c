/* A file that takes the place of a znode of ZooKeeper's clients inherits its ACL list and its lifetime. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/support/grant_world.h"

enum { CLIENT = 1, EDITOR = 2 }; /* the ids of the two sessions */
static const char list[] = "rwcda ip:10.0.0.1";

static void make_znode(struct story *story, const char *path, struct lifetime lifetime)
{
    struct request request = client_create(path, "x", acl_of(list));
    request.create.lifetime = lifetime;
    assert_int_equal(story_apply(story, request), ERR_OK);
}

/* A client has made three znodes, and a mount the file "draft". The mount asks next. */
static int setup(void **arg)
{
    struct story *story = story_new();
    story_version(story, STATE_VERSION);
    assert_int_equal(client_set_acl(story, "", acl_of("rwcda world:anyone"), 0), ERR_OK);
    assert_int_equal(client_session(story, 1, "ip:10.0.0.1"), CLIENT);
    make_znode(story, "znode", (struct lifetime){0});
    make_znode(story, "leader", (struct lifetime){.ephemeral = true});
    make_znode(story, "lease", (struct lifetime){.ttl_ms = 5000});
    assert_int_equal(story_session(story, 2), EDITOR);
    assert_int_equal(story_make(story, "draft", KIND_FILE), ERR_OK);
    *arg = story;
    return 0;
}

static int teardown(void **arg)
{
    story_reload(*arg);
    story_free(*arg);
    return 0;
}

static int rename_with(struct story *story, const char *from, const char *to, struct op_rename op)
{
    op.user.root = ROOT_ID;
    op.from = story_at(from);
    op.to = story_at(to);
    return story_apply(story, (struct request){.kind = OP_RENAME, .rename = op});
}

static int move(struct story *story, const char *from, const char *to)
{
    return rename_with(story, from, to, (struct op_rename){0});
}

static int create_after(struct story *story, const char *path, uint64_t backup_id)
{
    const struct op_create op = {.at = story_at(path), .kind = KIND_FILE, .unborn = true, .backup_id = backup_id};
    return story_apply(story, (struct request){.kind = OP_CREATE, .create = op});
}

static void test_the_client_goes_on(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(move(story, "draft", "znode"), ERR_OK);
    assert_string_equal(story_acl(story, "znode"), list);
    story->session = CLIENT;
    assert_int_equal(story_write(story, "znode", "y"), ERR_OK);
    assert_int_equal(client_make(story, "znode/child", "y"), ERR_OK);
    assert_int_equal(story_delete(story, "znode/child"), ERR_OK);
    assert_int_equal(story_delete(story, "znode"), ERR_OK);
}

static void test_an_ephemeral_ends_with_its_client(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(move(story, "draft", "leader"), ERR_OK);
    assert_int_equal(story_stat(story, "leader").ephemeral_owner, CLIENT);
    assert_int_equal(story_close(story, CLIENT), ERR_OK);
    assert_int_equal(story_stat(story, "leader").id, 0);
}

static void test_a_ttl_begins_anew(void **arg)
{
    struct story *story = *arg;
    story->now_ns += 4000000000;
    assert_int_equal(move(story, "draft", "lease"), ERR_OK);
    assert_int_equal(story_stat(story, "lease").ttl_ms, 5000);
    assert_int_equal(story_stat(story, "lease").ttl_from_ns, state_stamp_ns(story->state));
}

static void test_what_the_file_has_stays(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(rename_with(story, "draft", "leader", (struct op_rename){.lifetime = {.ttl_ms = 7}}), ERR_OK);
    assert_true(story_stat(story, "leader").ephemeral_owner == 0 && story_stat(story, "leader").ttl_ms == 7);
    assert_int_equal(client_set_acl(story, "znode", acl_of("r ip:10.0.0.2"), 0), ERR_OK);
    assert_int_equal(move(story, "znode", "lease"), ERR_OK);
    assert_string_equal(story_acl(story, "lease"), "r ip:10.0.0.2");
    assert_int_equal(story_stat(story, "lease").ttl_ms, 0);
}

/* Otherwise a user could hand root's file to a client, or have it removed with the client's session. */
static void test_a_hard_link_inherits_nothing(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(story_link(story, "draft", "later"), ERR_OK);
    assert_int_equal(move(story, "later", "znode"), ERR_OK);
    assert_int_equal(move(story, "draft", "leader"), ERR_OK);
    assert_string_equal(story_acl(story, "leader"), "");
    assert_int_equal(story_stat(story, "leader").ephemeral_owner, 0);
}

static void test_only_the_owner_opens_a_file_to_clients(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(rename_with(story, "draft", "znode", (struct op_rename){.user = {.uid = 500}}), ERR_OK);
    assert_string_equal(story_acl(story, "znode"), "");
    assert_int_equal(story_rename(story, "znode", "lease"), ERR_OK); /* It names no user. */
    assert_string_equal(story_acl(story, "lease"), "");
    assert_int_equal(story_set_attr(story, "lease", ATTR_UID, 0, 500), ERR_OK);
    assert_int_equal(rename_with(story, "lease", "leader", (struct op_rename){.user = {.uid = 500}}), ERR_OK);
    assert_string_equal(story_acl(story, "leader"), list);
}

static void test_an_exchange(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(rename_with(story, "znode", "draft", (struct op_rename){.flag = RENAME_SWAP}), ERR_OK);
    assert_string_equal(story_acl(story, "znode"), list);
    assert_string_equal(story_acl(story, "draft"), list);
}

static void test_a_refused_multi_leaves_no_trace(void **arg)
{
    struct story *story = *arg;
    const struct request ops[] = {
        {.kind = OP_RENAME, .rename = {.from = story_at("draft"), .to = story_at("leader"), .user = {.root = ROOT_ID}}},
        {.kind = OP_CHECK, .check = {.at = story_at("none"), .version = NO_VERSION_CHECK}}};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, 2}}), ERR_NO_NODE);
    const struct node_stat draft = story_stat(story, "draft");
    assert_true(draft.ephemeral_owner == 0 && !draft.any_kind);
    assert_string_equal(story_acl(story, "draft"), "");
}

static void test_an_editor_makes_a_backup_first(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(move(story, "leader", "leader~"), ERR_OK);
    assert_int_equal(create_after(story, "leader", story->result.id), ERR_OK);
    assert_string_equal(story_acl(story, "leader"), list);
    assert_int_equal(story_stat(story, "leader").ephemeral_owner, CLIENT);
    assert_int_equal(move(story, "znode", "znode.bak"), ERR_OK);
    assert_int_equal(rename_with(story, "draft", "znode", (struct op_rename){.backup_id = story->result.id}), ERR_OK);
    assert_string_equal(story_acl(story, "znode"), list);
}

static void test_a_backup_must_be_in_the_directory(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(story_make(story, "elsewhere", KIND_DIRECTORY), ERR_OK);
    assert_int_equal(create_after(story, "elsewhere/f", story_stat(story, "znode").id), ERR_OK);
    assert_string_equal(story_acl(story, "elsewhere/f"), "");
    assert_int_equal(create_after(story, "f", 999), ERR_OK);
    assert_string_equal(story_acl(story, "f"), "");
}

/* Only a file can be uncommitted. A directory would fail the load of a snapshot, and the close of the editor's session.
 */
static void test_an_imported_child_commits_the_new_file(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(move(story, "znode", "znode~"), ERR_OK);
    assert_int_equal(create_after(story, "znode", story->result.id), ERR_OK);
    const struct op_restore child = {.create = client_create("znode/child", "y", acl_of(list)).create};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_RESTORE, .restore = child}), ERR_OK);
    assert_int_equal(story_stat(story, "znode").unborn_of, 0);
    assert_int_equal(story_stat(story, "").unborn_children, 0);
    story_reload(story);
    assert_int_equal(story_close(story, EDITOR), ERR_OK);
    assert_string_equal(story_text(story, "znode/child"), "y");
}

#define story_test(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        story_test(test_the_client_goes_on),
        story_test(test_an_ephemeral_ends_with_its_client),
        story_test(test_a_ttl_begins_anew),
        story_test(test_what_the_file_has_stays),
        story_test(test_a_hard_link_inherits_nothing),
        story_test(test_only_the_owner_opens_a_file_to_clients),
        story_test(test_an_exchange),
        story_test(test_a_refused_multi_leaves_no_trace),
        story_test(test_an_editor_makes_a_backup_first),
        story_test(test_a_backup_must_be_in_the_directory),
        story_test(test_an_imported_child_commits_the_new_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
