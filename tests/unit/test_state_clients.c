/* Tests ZooKeeper clients on the state machine: sessions that move, znodes with both data and children, the result of
 * each operation of a multi, and the import of a znode with its counters. test_state_access.c tests ACLs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/apply/apply.h"
#include "tests/support/state_client.h"
#include "tests/support/state_workload.h"

/* The root admits clients, as it does once a port has been opened. One client has a session. */
static int setup(void **arg)
{
    struct story *story = story_new();
    story_version(story, STATE_VERSION_CLIENTS);
    assert_int_equal(client_set_acl(story, "", acl_of("rwcda world:anyone"), 0), ERR_OK);
    story->changes.for_clients = true;
    client_session(story, 1, "ip:10.0.0.1");
    *arg = story;
    return 0;
}

static int teardown(void **arg)
{
    story_reload(*arg);
    story_free(*arg);
    return 0;
}

/* --- sessions that move --- */

static int take(struct story *story, uint64_t session, const char *id)
{
    uint64_t before = story->session;
    struct op_take_session op = {.session = session, .timeout_ms = 7000, .ids = {id, strlen(id) + 1}};
    story->session = 0;
    int code = story_apply(story, (struct request){.kind = OP_TAKE_SESSION, .take_session = op});
    story->session = before;
    return code;
}

static struct result ask(struct story *story, uint64_t session, uint64_t number)
{
    struct entry entry = {.zxid = state_zxid(story->state) + 1, .session = session, .number = number, .awaited = 1};
    struct result result;
    entry.request = client_create("late", "x", acl_of("rwcda world:anyone"));
    state_apply(story->state, &entry, &result, NULL);
    return result;
}

static void test_what_the_old_connection_still_asks_is_void(void **arg)
{
    struct story *story = *arg;
    uint64_t session = story->session, next = 1ull << 32;
    struct session_info info;
    struct result result;
    client_make(story, "a", "1");
    assert_true(state_result(story->state, session, 1, &result));
    assert_int_equal(take(story, session, "ip:10.0.0.2"), ERR_OK);
    assert_true(story->changes.taken == session && story->result.id == session);
    assert_true(state_session(story->state, session, &info) && info.client);
    assert_true(info.last_number == next && session_number_taken(1) == next && info.timeout_ms == 7000);
    assert_string_equal(state_session_ids(story->state, session).at, "ip:10.0.0.2");
    assert_false(state_result(story->state, session, 1, &result));
    assert_true(ask(story, session, 2).none); /* This request was in flight on the old connection. */
    assert_int_equal(story_stat(story, "late").id, 0);
    /* The session moves again without a request in between. */
    assert_int_equal(take(story, session, "ip:10.0.0.2"), ERR_OK);
    assert_true(ask(story, session, next + 1).none);
    assert_int_equal(ask(story, session, 2 * next + 1).code, ERR_OK);
    client_make(story, "b", "1");
    assert_int_equal(story->changes.taken, 0);
}

static void test_which_sessions_can_move(void **arg)
{
    struct story *story = *arg;
    uint64_t client = story->session, mount = story_session(story, 2);
    assert_int_equal(take(story, mount, "ip:10.0.0.2"), ERR_NOT_PERMITTED);
    assert_int_equal(take(story, 99, "ip:10.0.0.2"), ERR_NO_SESSION);
    struct op_take_session op = {.session = client, .timeout_ms = 7000, .ids = {"ip:1", 5}};
    struct request request = {.kind = OP_TAKE_SESSION, .take_session = op};
    assert_int_equal(story_apply(story, request), ERR_NOT_PERMITTED); /* the replicas' own */
    story->session = client;
    assert_int_equal(story_apply(story, request), ERR_NOT_PERMITTED);
}

/* --- files and directories --- */

static void test_data_makes_a_file(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(client_make(story, "data", "text"), ERR_OK);
    assert_int_equal(client_make(story, "empty", ""), ERR_OK);
    assert_int_equal(client_make(story, "none", NULL), ERR_OK);
    struct request request = client_create("ephemeral", "", acl_of("rwcda world:anyone"));
    request.create.lifetime.ephemeral = true;
    assert_int_equal(story_apply(story, request), ERR_OK);
    request = client_create("container", "text", acl_of("rwcda world:anyone"));
    request.create.lifetime.container = true;
    assert_int_equal(story_apply(story, request), ERR_OK);
    struct node_stat data = story_stat(story, "data"), none = story_stat(story, "none");
    assert_true(data.kind == KIND_FILE && data.mode == 0644 && data.any_kind && !data.no_data);
    assert_true(none.kind == KIND_DIRECTORY && none.mode == 0755 && none.any_kind && none.no_data);
    assert_true(story_stat(story, "empty").kind == KIND_DIRECTORY && !story_stat(story, "empty").no_data);
    assert_int_equal(story_stat(story, "ephemeral").kind, KIND_FILE);
    assert_int_equal(story_stat(story, "container").kind, KIND_DIRECTORY);
}

/* Checks that a change of kind has kept all fields that ZooKeeper's stat has. */
static void assert_same_znode(const struct node_stat *a, const struct node_stat *b)
{
    assert_true(a->czxid == b->czxid && a->mzxid == b->mzxid && a->pzxid == b->pzxid);
    assert_true(a->version == b->version && a->cversion == b->cversion && a->aversion == b->aversion);
    assert_true(a->btime_ns == b->btime_ns && a->data_mtime_ns == b->data_mtime_ns && a->size == b->size);
    assert_true(a->any_kind && b->any_kind && a->no_data == b->no_data && a->ttl_ms == b->ttl_ms);
}

static void test_a_file_gets_a_child(void **arg)
{
    struct story *story = *arg;
    client_make(story, "f", "1");
    story_write(story, "f", "text");
    struct op_xattr xattr = {.at = story_at("f"), .name = {"user.a", 6}, .value = {"value", 5}};
    uint64_t client = story->session, mount = story_session(story, 2);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_SET_XATTR, .xattr = xattr}), ERR_OK);
    struct node_stat before = story_stat(story, "f"), root = story_stat(story, "");
    story->now_ns += 5;
    /* For a mount, a file never becomes a directory. */
    assert_int_equal(story_make(story, "f/m", KIND_FILE), ERR_NOT_DIR);
    assert_true(mount != client);
    story->session = client;
    assert_int_equal(client_make(story, "f/c", "x"), ERR_OK);
    assert_string_equal(story_changes(story), "delete f reshaped, create f reshaped, create #3/c");
    struct node_stat after = story_stat(story, "f"), root_after = story_stat(story, "");
    assert_true(after.kind == KIND_DIRECTORY && after.id != before.id && after.mode == 0755 && after.children == 1);
    before.pzxid = after.pzxid;
    before.cversion++; /* the child's */
    assert_same_znode(&before, &after);
    assert_string_equal(story_text(story, "f"), "text");
    struct bytes value;
    int code;
    assert_true(node_xattr(state_find(story->state, story_at("f"), &code), xattr.name, &value));
    assert_true(root.cversion == root_after.cversion && root.pzxid == root_after.pzxid);
    assert_int_equal(root.subtree_nodes + 1, root_after.subtree_nodes);
    story_delete(story, "f/c");
    story_write(story, "f", "other"); /* A znode that has had a child stays a directory. */
    assert_int_equal(story_stat(story, "f").id, after.id);
}

static void test_a_directory_gets_data(void **arg)
{
    struct story *story = *arg;
    client_make(story, "d", NULL);
    struct node_stat before = story_stat(story, "d");
    story->now_ns += 5;
    assert_int_equal(story_write(story, "d", ""), ERR_OK);
    assert_int_equal(story_stat(story, "d").id, before.id);
    assert_false(story_stat(story, "d").no_data);
    assert_int_equal(story_write(story, "d", "text"), ERR_OK);
    assert_string_equal(story_changes(story), "delete d reshaped, create d reshaped, data d");
    struct node_stat after = story_stat(story, "d");
    assert_true(after.kind == KIND_FILE && after.mode == 0644 && after.version == 2 && after.czxid == before.czxid);
    assert_true(story->result.id == after.id && after.btime_ns == before.btime_ns);
    assert_int_equal(story_write(story, "d", ""), ERR_OK); /* stays a file */
    assert_int_equal(story_stat(story, "d").id, after.id);
}

static void test_what_a_mount_made_keeps_its_kind(void **arg)
{
    struct story *story = *arg;
    uint64_t client = story->session;
    story_session(story, 2);
    story_make(story, "d", KIND_DIRECTORY);
    story_make(story, "f", KIND_FILE);
    story_make(story, "s", KIND_SYMLINK);
    struct op_set_attr attr = {.at = story_at("d"), .aversion = -1, .mask = ATTR_MODE, .mode = 0777};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_SET_ATTR, .set_attr = attr}), ERR_OK);
    attr.at = story_at("f");
    assert_int_equal(story_apply(story, (struct request){.kind = OP_SET_ATTR, .set_attr = attr}), ERR_OK);
    story->session = client;
    uint64_t id = story_stat(story, "d").id;
    assert_int_equal(story_write(story, "d", "text"), ERR_OK);
    assert_true(story_stat(story, "d").id == id && story_stat(story, "d").kind == KIND_DIRECTORY);
    assert_int_equal(client_make(story, "f/c", "x"), ERR_NOT_DIR);
    assert_int_equal(client_make(story, "s/c", "x"), ERR_NOT_DIR);
    /* ZooKeeper has no error for "not a directory". */
    assert_int_equal(client_make(story, "f/no/c", "x"), ERR_NO_NODE);
    assert_int_equal(story_delete(story, "f/no"), ERR_NO_NODE);
    story->session = story_session(story, 3);
    assert_int_equal(story_delete(story, "f/no"), ERR_NOT_DIR);
}

static void test_what_cannot_become_a_directory(void **arg)
{
    struct story *story = *arg;
    struct request request = client_create("e", "x", acl_of("rwcda world:anyone"));
    request.create.lifetime.ephemeral = true;
    story_apply(story, request);
    assert_int_equal(client_make(story, "e/c", "x"), ERR_EPHEMERAL_PARENT);
    client_make(story, "f", "x");
    uint64_t client = story->session;
    story_session(story, 2);
    assert_int_equal(story_link(story, "f", "g"), ERR_OK);
    story->session = client;
    assert_int_equal(client_make(story, "f/c", "x"), ERR_NOT_DIR);
    story_delete(story, "g");
    assert_int_equal(client_make(story, "f/c", "x"), ERR_OK);
}

static void test_no_data_and_empty_data(void **arg)
{
    struct story *story = *arg;
    struct edit drop = {.kind = EDIT_DROP};
    struct request request = {.kind = OP_WRITE,
                              .write = {.at = story_at("f"), .version = NO_VERSION_CHECK, .edits = &drop, .count = 1}};
    client_make(story, "f", "text");
    assert_int_equal(story_apply(story, request), ERR_OK);
    assert_true(story_stat(story, "f").no_data && story_stat(story, "f").size == 0);
    story_reload(story);
    assert_true(story_stat(story, "f").no_data);
    story_write(story, "f", "");
    assert_false(story_stat(story, "f").no_data);
}

/* --- new files of mounts --- */

static void test_unborn_files_are_not_there(void **arg)
{
    struct story *story = *arg;
    uint64_t client = story->session, mount = story_session(story, 2);
    struct request request = {.kind = OP_CREATE};
    request.create = (struct op_create){.at = story_at("new"), .kind = KIND_FILE, .mode = 0666, .unborn = true};
    assert_int_equal(story_apply(story, request), ERR_OK);
    assert_int_equal(story_stat(story, "").unborn_children, 1);
    story->session = client;
    assert_int_equal(story_write(story, "new", "x"), ERR_NO_NODE);
    assert_int_equal(story_delete(story, "new"), ERR_NO_NODE);
    assert_int_equal(client_make(story, "new/c", "x"), ERR_NO_NODE);
    assert_int_equal(client_make(story, "new", "x"), ERR_EXISTS);
    story_reload(story);
    assert_int_equal(story_stat(story, "").unborn_children, 1);
    story->session = mount;
    struct request ops[] = {{.kind = OP_WRITE, .write = {.at = story_at("new"), .version = NO_VERSION_CHECK}},
                            {.kind = OP_DELETE, .delete = {.at = story_at("new"), .version = NO_VERSION_CHECK}},
                            {.kind = OP_CHECK, .check = {.at = story_at("new"), .version = NO_VERSION_CHECK}}};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, 3}}), ERR_NO_NODE);
    assert_int_equal(story_stat(story, "").unborn_children, 1); /* state_check has counted, too */
    assert_int_equal(story_write(story, "new", "x"), ERR_OK);
    assert_int_equal(story_stat(story, "").unborn_children, 0);
    story->session = client;
    assert_int_equal(story_write(story, "new", "y"), ERR_OK);
}

/* --- multi --- */

static void test_each_operation_has_its_outcome(void **arg)
{
    struct story *story = *arg;
    struct edit edits[] = {{.kind = EDIT_TRUNCATE}, {.kind = EDIT_PUT, .data = {"text", 4}}};
    struct request set = {.kind = OP_WRITE,
                          .write = {.at = story_at("a"), .version = NO_VERSION_CHECK, .edits = edits, .count = 2}};
    struct request ops[] = {client_create("a", NULL, acl_of("rwcda world:anyone")),
                            set,
                            set,
                            {.kind = OP_CHECK, .check = {.at = story_at("a"), .version = 2}},
                            client_create("a/q-", "", acl_of("rwcda world:anyone")),
                            {.kind = OP_DELETE, .delete = {.at = story_at("a/q-0000000000"), .version = 0}}};
    ops[4].create.lifetime = (struct lifetime){.sequential = true, .sequence_at = 2};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, 6}}), ERR_OK);
    const struct op_outcome *outcomes = story->changes.outcomes;
    assert_int_equal(story->changes.outcome_count, 6);
    assert_true(outcomes[0].stat.version == 0 && outcomes[1].stat.version == 1 && outcomes[2].stat.version == 2);
    assert_true(outcomes[0].stat.no_data && outcomes[1].stat.size == 4 && outcomes[3].stat.id == 0);
    assert_string_equal(outcomes[0].name, "a");
    assert_string_equal(outcomes[4].name, "q-0000000000");
    assert_true(outcomes[4].stat.id != 0 && outcomes[5].stat.id == 0);
    /* The znode became a file and a directory again within one entry. */
    assert_int_equal(story_stat(story, "a").kind, KIND_DIRECTORY);

    assert_int_equal(story_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, 2}}), ERR_EXISTS);
    assert_int_equal(story->changes.outcome_count, 0);
    assert_int_equal(client_make(story, "b", "x"), ERR_OK);
    assert_true(story->changes.outcome_count == 1 && story->changes.outcomes[0].stat.size == 1);
    story->changes.for_clients = false;
    assert_int_equal(client_make(story, "c", "x"), ERR_OK);
    assert_int_equal(story->changes.outcome_count, 0);
}

/* Returns the tree as text. The sessions are left out, because even a refused request changes them. */
static char *tree_of(const struct story *story)
{
    char *dump = state_dump(story->state, true);
    *strstr(dump, "sessions\n") = '\0';
    return dump;
}

static void test_a_refused_multi_leaves_no_trace(void **arg)
{
    struct story *story = *arg;
    client_make(story, "f", "text");
    client_make_for(story, "d", "", acl_of("rwcda ip:10.0.0.1"));
    char *before = tree_of(story);
    struct edit edits[] = {{.kind = EDIT_TRUNCATE}, {.kind = EDIT_PUT, .data = {"text", 4}}};
    struct op_set_acl acl = {.at = story_at("d"), .aversion = NO_VERSION_CHECK, .acl = acl_of("r world:anyone")};
    struct request ops[] = {
        client_create("f/c", "x", acl_of("rwcda ip:10.0.0.1")),
        client_create("f/c/c", "x", acl_of("rwcda ip:10.0.0.1")),
        {.kind = OP_WRITE, .write = {.at = story_at("d"), .version = NO_VERSION_CHECK, .edits = edits, .count = 2}},
        {.kind = OP_SET_ACL, .set_acl = acl},
        {.kind = OP_DELETE, .delete = {.at = story_at("f"), .version = NO_VERSION_CHECK}}};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, 5}}), ERR_NOT_EMPTY);
    char *after = tree_of(story);
    assert_string_equal(before, after);
    free(before);
    free(after);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, 4}}), ERR_OK);
}

/* The multi is as large as ZooKeeper allows. State version 6 would refuse it. */
static void test_a_large_multi(void **arg)
{
    struct story *story = *arg;
    static char names[LIMIT_LARGE_MULTI][8];
    struct request *ops = calloc(LIMIT_LARGE_MULTI, sizeof *ops);
    assert_non_null(ops);
    for (size_t i = 0; i < LIMIT_LARGE_MULTI; i++) {
        sprintf(names[i], "%zu", i);
        ops[i] = client_create(names[i], "", (struct bytes){"\37world:anyone", 14});
    }
    struct request request = {.kind = OP_MULTI, .multi = {ops, LIMIT_LARGE_MULTI}};
    assert_int_equal(story_apply(story, request), ERR_OK);
    assert_int_equal(story_stat(story, "").children, LIMIT_LARGE_MULTI);
    assert_int_equal(story->changes.outcome_count, LIMIT_LARGE_MULTI);
    free(ops);
}

/* --- import --- */

static struct request restore(const char *path, const char *text)
{
    struct request request = client_create(path, text, acl_of("rwcda world:anyone"));
    struct op_create create = request.create;
    request = (struct request){.kind = OP_RESTORE};
    request.restore = (struct op_restore){
        .create = create, .version = 7, .aversion = 3, .btime_ns = 1000000, .data_mtime_ns = 2000000};
    return request;
}

static void test_a_restored_znode_is_as_it_was(void **arg)
{
    struct story *story = *arg;
    story_session(story, 2);
    struct request queue = restore("q", "text"), leaf = restore("f", "text");
    queue.restore.cversion = 12;
    queue.restore.sequence = 9;
    assert_int_equal(story_apply(story, queue), ERR_OK);
    assert_int_equal(story_apply(story, leaf), ERR_OK);
    struct node_stat q = story_stat(story, "q"), f = story_stat(story, "f");
    assert_true(q.kind == KIND_DIRECTORY && q.cversion == 12 && q.sequence == 9);
    assert_true(f.kind == KIND_FILE && f.version == 7 && f.aversion == 3);
    assert_true(f.btime_ns == 1000000 && f.data_mtime_ns == 2000000 && q.data_mtime_ns == 2000000);
    assert_int_equal(story_apply(story, restore("q/child", "x")), ERR_OK);
    assert_int_equal(story_apply(story, restore("f/child", "x")), ERR_OK); /* The parent was imported as a file. */
    assert_int_equal(story_stat(story, "q").cversion, 12);
    assert_true(story_stat(story, "f").kind == KIND_DIRECTORY && story_stat(story, "f").version == 7);
    assert_int_equal(story_make_as(story, "q/n-", KIND_FILE, (struct lifetime){.sequential = true, .sequence_at = 2}),
                     ERR_OK);
    assert_string_equal(story->result.name, "n-0000000009");
}

static void test_what_is_there_is_replaced_if_asked(void **arg)
{
    struct story *story = *arg;
    uint64_t client = story->session;
    assert_int_equal(story_apply(story, restore("f", "text")), ERR_NOT_PERMITTED); /* no client's */
    story_session(story, 2);
    story_apply(story, restore("f", "text"));
    struct request again = restore("f", "other");
    assert_int_equal(story_apply(story, again), ERR_EXISTS);
    again.restore.replace = true;
    again.restore.version = 8;
    assert_int_equal(story_apply(story, again), ERR_OK);
    assert_int_equal(story_stat(story, "f").version, 8);
    assert_string_equal(story_text(story, "f"), "other");
    again.restore.sequence = again.restore.cversion = 4; /* by now it has had children, and lost them */
    assert_int_equal(story_apply(story, again), ERR_OK);
    assert_true(story_stat(story, "f").kind == KIND_DIRECTORY && story_stat(story, "f").sequence == 4);
    story_make(story, "m", KIND_FILE);
    again.restore.create.at = story_at("m");
    assert_int_equal(story_apply(story, again), ERR_EXISTS); /* a mount's */
    again.restore.create.at = story_at("");
    assert_int_equal(story_apply(story, again), ERR_OK);
    assert_string_equal(story_text(story, ""), "other");
    again.restore.create.at = (struct where){99, {"", 0}};
    assert_int_equal(story_apply(story, again), ERR_NO_NODE);
    story->session = client;
}

/* --- the version before --- */

static void test_the_sixth_version_has_no_clients(void **unused)
{
    (void)unused;
    struct story *story = story_new();
    story_version(story, STATE_VERSION_LINKS);
    uint64_t session = story_session(story, 1);
    static struct request ops[LIMIT_MULTI_OPS + 1];
    struct edit drop = {.kind = EDIT_DROP};
    struct request requests[] = {
        client_create("a", "x", (struct bytes){"", 0}),
        restore("a", "x"),
        {.kind = OP_WRITE, .write = {.at = story_at(""), .version = NO_VERSION_CHECK, .edits = &drop, .count = 1}},
        {.kind = OP_SET_ACL, .set_acl = {story_at(""), NO_VERSION_CHECK, acl_of("r world:anyone"), 0}},
        {.kind = OP_TAKE_SESSION, .take_session = {.session = session, .timeout_ms = 5000, .ids = {"ip:1", 5}}},
        {.kind = OP_ADD_ID, .add_id = {.ids = {"ip:1", 5}}},
        {.kind = OP_CREATE_SESSION, .create_session = {.timeout_ms = 5000, .ids = {"ip:1", 5}}},
        {.kind = OP_MULTI, .multi = {ops, LIMIT_MULTI_OPS + 1}}};
    for (size_t i = 0; i <= LIMIT_MULTI_OPS; i++)
        ops[i] = (struct request){.kind = OP_CHECK, .check = {.at = story_at(""), .version = NO_VERSION_CHECK}};
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        assert_int_equal(request_check(&requests[i]), ERR_OK);
        assert_false(state_knows(story->state, &requests[i]));
        assert_int_equal(story_apply(story, requests[i]), ERR_INVALID);
    }
    requests[7].multi.count--;
    assert_int_equal(story_apply(story, requests[7]), ERR_OK);
    story_free(story);
}

#define story_test(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        story_test(test_what_the_old_connection_still_asks_is_void),
        story_test(test_which_sessions_can_move),
        story_test(test_data_makes_a_file),
        story_test(test_a_file_gets_a_child),
        story_test(test_a_directory_gets_data),
        story_test(test_what_a_mount_made_keeps_its_kind),
        story_test(test_what_cannot_become_a_directory),
        story_test(test_no_data_and_empty_data),
        story_test(test_unborn_files_are_not_there),
        story_test(test_each_operation_has_its_outcome),
        story_test(test_a_refused_multi_leaves_no_trace),
        story_test(test_a_large_multi),
        story_test(test_a_restored_znode_is_as_it_was),
        story_test(test_what_is_there_is_replaced_if_asked),
        cmocka_unit_test(test_the_sixth_version_has_no_clients),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
