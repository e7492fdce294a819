/* The rules that state version 13 adds for ZooKeeper's clients: sequential names, long timeouts, a change of the
 * principal, and clients without a session. Each test also shows what version 12 does. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "replica/state/access/access.h"
#include "replica/state/apply/apply.h"
#include "replica/state/principal.h"
#include "tests/support/grant_world.h"

enum { ADMIN = 1, CLIENT = 2 };

static int setup(void **arg)
{
    struct story *story = *arg = story_new();
    story_version(story, 12);
    assert_int_equal(story_session(story, 1), ADMIN);
    assert_int_equal(client_set_acl(story, "", acl_of("rwcda world:anyone"), 0), ERR_OK);
    assert_int_equal(client_session(story, 2, "ip:10.0.0.1"), CLIENT);
    return client_make(story, "q", NULL);
}

static int teardown(void **arg)
{
    story_reload(*arg);
    story_free(*arg);
    return 0;
}

static const char *next_name(struct story *story, uint64_t session)
{
    struct request request = client_create("q/", NULL, acl_of("rwcda world:anyone"));
    request.create.lifetime.sequential = true;
    story->session = session;
    assert_int_equal(story_apply(story, request), ERR_OK);
    return story->result.name;
}

static void a_clients_numbers_count_all_children(void **arg)
{
    struct story *story = *arg;
    assert_int_equal(client_make(story, "q/plain", NULL), ERR_OK);
    assert_string_equal(next_name(story, CLIENT), "0000000000");
    story_version(story, STATE_VERSION_CLIENT_SEQUENCE);
    assert_string_equal(next_name(story, CLIENT), "0000000002");
    assert_int_equal(story_delete(story, "q/plain"), ERR_OK);
    assert_string_equal(next_name(story, CLIENT), "0000000003");
    assert_int_equal(client_make(story, "q/plain", NULL), ERR_OK);
    assert_int_equal(client_make(story, "q/plain", NULL), ERR_EXISTS);
    assert_string_equal(next_name(story, ADMIN), "0000000004"); /* A mount counts on from the last number. */
    assert_string_equal(next_name(story, CLIENT), "0000000006");
    assert_string_equal(next_name(story, ADMIN), "0000000007");
}

static void versions_wrap_but_numbers_never_go_back(void **arg)
{
    struct story *story = *arg;
    const struct op_restore old = {.create = client_create("q", NULL, acl_of("rwcda world:anyone")).create,
                                   .replace = true,
                                   .version = UINT32_MAX,
                                   .aversion = UINT32_MAX,
                                   .cversion = UINT32_MAX - 1,
                                   .sequence = INT32_MAX};
    story_version(story, STATE_VERSION_CLIENT_SEQUENCE);
    story->session = ADMIN;
    assert_int_equal(story_apply(story, (struct request){.kind = OP_RESTORE, .restore = old}), ERR_OK);
    assert_string_equal(next_name(story, CLIENT), "2147483647");
    assert_string_equal(next_name(story, CLIENT), "2147483648");
    assert_int_equal(client_make(story, "q/plain", NULL), ERR_OK);
    assert_string_equal(next_name(story, CLIENT), "2147483650");
    assert_int_equal(story_write(story, "q", "text"), ERR_OK);
    assert_int_equal(client_set_acl(story, "q", acl_of("r world:anyone"), 0), ERR_OK);
    const struct node_stat stat = story_stat(story, "q");
    assert_true(stat.version == 0 && stat.aversion == 0 && stat.cversion == 2);
}

static void only_a_client_gets_a_long_timeout(void **arg)
{
    struct story *story = *arg;
    const struct bytes ids = {"ip:10.0.0.2", sizeof "ip:10.0.0.2"};
    struct request open = {.kind = OP_CREATE_SESSION,
                           .create_session = {.nonce = {3}, .timeout_ms = LIMIT_CLIENT_TIMEOUT_MAX_MS, .ids = ids}};
    struct request take = {.kind = OP_TAKE_SESSION,
                           .take_session = {.session = CLIENT, .timeout_ms = LIMIT_CLIENT_TIMEOUT_MAX_MS, .ids = ids}};
    struct session_info info;
    story->session = 0;
    assert_int_equal(story_apply(story, open), ERR_INVALID);
    assert_int_equal(story_apply(story, take), ERR_INVALID);
    story_version(story, STATE_VERSION_CLIENT_SESSIONS);
    assert_int_equal(story_apply(story, open), ERR_OK);
    assert_int_equal(story_apply(story, take), ERR_OK);
    story_reload(story);
    assert_true(state_session(story->state, CLIENT, &info) && info.timeout_ms == LIMIT_CLIENT_TIMEOUT_MAX_MS);
    take.take_session.timeout_ms++;
    assert_int_equal(story_apply(story, take), ERR_INVALID);
    open.create_session.ids.len = 0;
    assert_int_equal(story_apply(story, open), ERR_INVALID);
}

static int act_for(struct story *story, uint64_t principal)
{
    story->session = CLIENT;
    return story_apply(story, (struct request){.kind = OP_ADD_ID, .add_id = {{"sasl:a", sizeof "sasl:a"}, principal}});
}

static void a_client_changes_its_principal(void **arg)
{
    struct story *story = *arg;
    struct request ephemeral = client_create("e", NULL, acl_of("rwcda world:anyone"));
    ephemeral.create.lifetime.ephemeral = true;
    assert_int_equal(story_apply(story, ephemeral), ERR_OK);
    story->session = ADMIN;
    assert_int_equal(story_grant(story, "team", "q", true, world_key(WRITER)), ERR_OK);
    const uint64_t team = story_principal(story, "team");
    assert_int_equal(act_for(story, team), ERR_INVALID);
    story_version(story, STATE_VERSION_CLIENT_SESSIONS);
    assert_int_equal(act_for(story, team), ERR_ACCESS); /* The session has an ephemeral. */
    assert_int_equal(story_delete(story, "e"), ERR_OK);
    assert_int_equal(act_for(story, PRINCIPAL_REPLICA), ERR_ACCESS);
    assert_int_equal(act_for(story, team + 1), ERR_ACCESS);
    assert_int_equal(state_session_ids(story->state, CLIENT).len, sizeof "ip:10.0.0.1");
    assert_int_equal(act_for(story, team), ERR_OK);
    assert_int_equal(act_for(story, 0), ERR_OK);
    story_reload(story);
    assert_int_equal(client_make(story, "q/inside", NULL), ERR_OK);
    assert_int_equal(client_make(story, "outside", NULL), ERR_ACCESS);
}

static void a_client_without_a_session_is_held_to_the_lists(void **arg)
{
    struct story *story = *arg;
    const struct bytes near = {"ip:10.1.1.1", sizeof "ip:10.1.1.1"}, far = {"ip:11.1.1.1", sizeof "ip:11.1.1.1"};
    assert_int_equal(client_make_for(story, "f", "text", acl_of("r ip:10.0.0.0/8")), ERR_OK);
    story->session = ADMIN;
    assert_int_equal(story_grant(story, "team", "q", true, world_key(WRITER)), ERR_OK);
    const struct node *file = state_node(story->state, story_stat(story, "f").id);
    assert_true(access_allows_guest(story->state, file, 0, near, ACL_READ));
    assert_false(access_allows_guest(story->state, file, 0, near, ACL_WRITE));
    assert_false(access_allows_guest(story->state, file, 0, far, ACL_READ));
    assert_false(access_allows_guest(story->state, file, 0, (struct bytes){0}, ACL_READ));
    assert_false(access_allows_guest(story->state, file, story_principal(story, "team"), near, ACL_READ));
}

/* Returns how long after the present stamp the TTL of a file begins that has replaced a client's znode. */
static int64_t inherit_ttl(struct story *story, const char *path)
{
    struct request lease = client_create(path, "text", acl_of("rwcda world:anyone"));
    const struct op_rename save = {.from = story_at("draft"), .to = story_at(path), .user = {.root = ROOT_ID}};
    lease.create.lifetime.ttl_ms = 5000;
    story->session = ADMIN;
    assert_int_equal(story_apply(story, lease), ERR_OK);
    assert_int_equal(story_make(story, "draft", KIND_FILE), ERR_OK);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_RENAME, .rename = save}), ERR_OK);
    return story_stat(story, path).ttl_from_ns - state_stamp_ns(story->state);
}

static void an_inherited_ttl_ignores_the_date(void **arg)
{
    struct story *story = *arg;
    const int64_t hour_ns = INT64_C(3600000000000);
    const struct entry jump = {.zxid = state_zxid(story->state) + 1,
                               .has_base = true,
                               .base = {.offset_ns = hour_ns},
                               .request = {.kind = OP_NOOP}};
    state_apply(story->state, &jump, &story->result, NULL);
    assert_int_equal(inherit_ttl(story, "old"), hour_ns);
    story_version(story, STATE_VERSION_INHERITED_TTL);
    assert_int_equal(inherit_ttl(story, "new"), 0);
}

#define STORY_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY_TEST(a_clients_numbers_count_all_children),
        STORY_TEST(versions_wrap_but_numbers_never_go_back),
        STORY_TEST(only_a_client_gets_a_long_timeout),
        STORY_TEST(a_client_changes_its_principal),
        STORY_TEST(a_client_without_a_session_is_held_to_the_lists),
        STORY_TEST(an_inherited_ttl_ignores_the_date),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
