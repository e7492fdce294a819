/* Tests how ids, ACLs and modes authorize ZooKeeper clients. These checks do not apply to mounts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/access/access.h"
#include "tests/support/state_client.h"

static int setup(void **arg)
{
    struct story *story = story_new();
    story_version(story, STATE_VERSION_CLIENTS);
    assert_int_equal(client_set_acl(story, "", acl_of("rwcda world:anyone"), 0), ERR_OK);
    story->changes.for_clients = true;
    *arg = story;
    return 0;
}

static int teardown(void **arg)
{
    story_reload(*arg);
    story_free(*arg);
    return 0;
}

static bool may(const struct story *story, const char *path, unsigned perms)
{
    int code;
    return access_allows(story->state, state_find(story->state, story_at(path), &code), story->session, perms);
}

/* --- ids --- */

static bool matches(const char *id, const char *granted)
{
    return id_matches((struct bytes){id, strlen(id)}, (struct bytes){granted, strlen(granted)});
}

static void test_ids(void **unused)
{
    (void)unused;
    assert_true(matches("digest:bob:x", "digest:bob:x") && matches("ip:10.0.0.1", "world:anyone"));
    assert_false(matches("digest:bob:x", "digest:bob:y") || matches("digest:bob:x", "digest:bob"));
    assert_false(matches("x509:10.0.0.1", "ip:10.0.0.1") || matches("ip:10.0.0.1", "x509:10.0.0.1"));
    assert_false(matches("digest:10.0.0.1", "digest:10.0.0.0/8"));
}

static void test_addresses(void **unused)
{
    (void)unused;
    static const struct {
        const char *address, *network;
        bool within;
    } cases[] = {
        {"ip:10.0.0.7", "ip:10.0.0.7", true},
        {"ip:10.0.0.7", "ip:10.0.0.8", false},
        {"ip:10.9.8.7", "ip:10.0.0.0/8", true},
        {"ip:11.9.8.7", "ip:10.0.0.0/8", false},
        {"ip:10.0.0.7", "ip:10.0.0.4/30", true},
        {"ip:10.0.0.8", "ip:10.0.0.4/30", false},
        {"ip:1.2.3.4", "ip:0.0.0.0/0", true},
        {"ip:1.2.3.4", "ip:1.2.3.4/33", false},
        {"ip:1.2.3.4", "ip:1.2.3.4/", false},
        {"ip:1.2.3.4", "ip:1.2.3", false},
        {"ip:1.2.3.4", "ip:1.2.3.256/8", false},
        {"ip:1.2.3.4", "ip:1.2.3.4.5/8", false},
        {"ip:1.2.3.4", "ip:/8", false},
        {"ip:1.2.3.4", "ip:", false},
        {"ip:fd00::7", "ip:FD00:0::0:7", true},
        {"ip:fd00::7", "ip:fd00::/16", true},
        {"ip:fd01::7", "ip:fd00::/16", false},
        {"ip:fd01::7", "ip:fd00::/15", true},
        {"ip:::1", "ip:0:0:0:0:0:0:0:1", true},
        {"ip:::ffff:1.2.3.4", "ip:::ffff:102:304", true},
        {"ip:1::", "ip:1:0:0:0:0:0:0:0", true},
        {"ip:::", "ip:::/0", true},
        {"ip:::1", "ip::1", false},
        {"ip:::1", "ip:0:0:0:0:0:0:0:0:1/0", false},
        {"ip:::1", "ip:0:0:0:0:0:0:1/0", false},
        {"ip:::1", "ip:1::2::3/0", false},
        {"ip:::1", "ip:12345::/0", false},
        {"ip:::1", "ip:1:/0", false},
        {"ip:::1", "ip:::/129", false},
        {"ip:1.2.3.4", "ip:::/0", false},
        {"ip:::1", "ip:1:2:3:4:5:6:7::8/0", false},
        {"ip:::1", "ip:1:2:3:4:5:6:7:1.2.3.4/0", false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (matches(cases[i].address, cases[i].network) != cases[i].within)
            fail_msg("%s in %s", cases[i].address, cases[i].network);
}

static void test_lists(void **unused)
{
    (void)unused;
    static uint8_t list[LIMIT_ACL_BYTES];
    static char long_id[LIMIT_ACL_BYTES];
    size_t len = 0;
    assert_int_equal(acl_check((struct bytes){NULL, 0}), ERR_OK);
    assert_true(acl_add(list, &len, ACL_READ, (struct bytes){"a", 1}, (struct bytes){"", 0}));
    assert_int_equal(acl_check((struct bytes){list, len}), ERR_OK);
    assert_int_equal(acl_check((struct bytes){list, len - 1}), ERR_INVALID);
    assert_false(acl_add(list, &len, ACL_ALL + 1, (struct bytes){"a", 1}, (struct bytes){"", 0}));
    assert_false(acl_add(list, &len, ACL_ALL, (struct bytes){"", 0}, (struct bytes){"x", 1}));
    assert_false(acl_add(list, &len, ACL_ALL, (struct bytes){"a:b", 3}, (struct bytes){"x", 1}));
    assert_false(acl_add(list, &len, ACL_ALL, (struct bytes){"a", 1}, (struct bytes){"x\0y", 3}));
    assert_int_equal(len, 4);
    memset(long_id, 'x', sizeof long_id);
    size_t room = LIMIT_ACL_BYTES - len - 4;
    assert_false(acl_add(list, &len, ACL_ALL, (struct bytes){"a", 1}, (struct bytes){long_id, room + 1}));
    assert_true(acl_add(list, &len, ACL_ALL, (struct bytes){"a", 1}, (struct bytes){long_id, room}));
    assert_int_equal(len, LIMIT_ACL_BYTES);
    assert_int_equal(acl_check((struct bytes){list, len}), ERR_OK);
    list[0] = ACL_ALL + 1;
    assert_int_equal(acl_check((struct bytes){list, len}), ERR_INVALID);
    assert_int_equal(acl_check((struct bytes){"\1noscheme", 10}), ERR_INVALID);
    assert_int_equal(acl_check((struct bytes){"\1:x", 4}), ERR_INVALID);
    assert_int_equal(acl_check((struct bytes){list, LIMIT_ACL_BYTES + 1}), ERR_TOO_BIG);
    assert_int_equal(ids_check((struct bytes){"a:b\0c", 6}), ERR_INVALID);
    assert_int_equal(ids_check((struct bytes){"a:b\0c:", 7}), ERR_OK);
    assert_int_equal(acl_of_everybody(acl_of("r world:anyone, a ip:1.1.1.1, w world:anyone")), ACL_READ | ACL_WRITE);
}

static int add_id(struct story *story, const char *id)
{
    return story_apply(story, (struct request){.kind = OP_ADD_ID, .add_id = {.ids = {id, strlen(id) + 1}}});
}

static void test_a_client_says_who_it_is(void **arg)
{
    struct story *story = *arg;
    uint64_t bob = client_session(story, 1, "ip:10.0.0.1");
    client_make_for(story, "secret", "x", acl_of("rwcda digest:bob:hash"));
    assert_false(may(story, "secret", ACL_ALL));
    assert_int_equal(story_write(story, "secret", "y"), ERR_ACCESS);
    assert_int_equal(add_id(story, "digest:bob:hash"), ERR_OK);
    assert_int_equal(add_id(story, "digest:bob:hash"), ERR_OK);
    assert_int_equal(state_session_ids(story->state, bob).len, sizeof "ip:10.0.0.1" + sizeof "digest:bob:hash");
    assert_int_equal(story_write(story, "secret", "y"), ERR_OK);
    assert_int_equal(add_id(story, "noscheme"), ERR_INVALID);
    char *many = malloc(LIMIT_IDS_BYTES);
    assert_non_null(many);
    memset(many, 'x', LIMIT_IDS_BYTES - 1);
    many[1] = ':';
    many[LIMIT_IDS_BYTES - 1] = '\0';
    assert_int_equal(add_id(story, many), ERR_TOO_BIG); /* there are others */
    free(many);
    client_session(story, 2, "ip:10.0.0.2");
    assert_int_equal(story_write(story, "secret", "y"), ERR_ACCESS);
    add_id(story, "super:");
    assert_int_equal(story_write(story, "secret", "y"), ERR_OK);
    story_session(story, 3);
    /* For a mount, the kernel has already checked the mode. */
    assert_int_equal(story_write(story, "secret", "y"), ERR_OK);
    assert_int_equal(add_id(story, "super:"), ERR_NOT_PERMITTED);
}

/* --- what each operation needs --- */

static void test_each_operation_needs_its_permission(void **arg)
{
    struct story *story = *arg;
    client_session(story, 1, "ip:10.0.0.1");
    client_make_for(story, "all", "", acl_of("rwcda world:anyone"));
    client_make_for(story, "all/none", "x", acl_of("a ip:9.9.9.9"));
    client_make_for(story, "no-create", "", acl_of("rwda world:anyone"));
    client_make_for(story, "no-create/a", "", acl_of("rwcda world:anyone")); /* refused, too */
    assert_int_equal(story_stat(story, "no-create").children, 0);
    client_make_for(story, "no-delete", "x", acl_of("rwca world:anyone"));
    client_make_for(story, "no-delete/a", "x", acl_of("rwcda world:anyone"));

    assert_int_equal(client_make(story, "no-create/a", "x"), ERR_ACCESS);
    /* The ACL is checked before the znode becomes a directory. */
    assert_int_equal(client_make(story, "all/none/a", "x"), ERR_ACCESS);
    assert_int_equal(story_stat(story, "all/none").kind, KIND_FILE);
    assert_int_equal(story_delete(story, "no-delete/a"), ERR_ACCESS);
    assert_int_equal(story_delete(story, "no-delete"), ERR_NOT_EMPTY); /* The parent's ACL decides on a deletion. */
    assert_int_equal(story_write(story, "all/none", "y"), ERR_ACCESS);
    assert_int_equal(client_set_acl(story, "all/none", acl_of("r world:anyone"), 0), ERR_ACCESS);
    struct request check = {.kind = OP_CHECK, .check = {.at = story_at("all/none"), .version = 99}};
    assert_int_equal(story_apply(story, check), ERR_ACCESS); /* The error does not reveal the version. */
    assert_int_equal(story_delete(story, "all/none"), ERR_OK);
    struct request rename = {.kind = OP_RENAME, .rename = {.from = story_at("all"), .to = story_at("b")}};
    struct request multi = {.kind = OP_MULTI, .multi = {&rename, 1}};
    assert_int_equal(story_apply(story, rename), ERR_NOT_PERMITTED); /* ZooKeeper has none */
    assert_int_equal(story_apply(story, multi), ERR_NOT_PERMITTED);
}

static void test_lists_change(void **arg)
{
    struct story *story = *arg;
    client_session(story, 1, "ip:10.0.0.1");
    client_make(story, "f", "x");
    assert_string_equal(story_acl(story, "f"), "rwcda world:anyone");
    struct op_set_acl op = {.at = story_at("f"), .aversion = 1, .acl = acl_of("ra ip:10.0.0.0/24"), .others = 0};
    struct request request = {.kind = OP_SET_ACL, .set_acl = op};
    assert_int_equal(story_apply(story, request), ERR_BAD_VERSION);
    request.set_acl.aversion = 0;
    assert_int_equal(story_apply(story, request), ERR_OK);
    assert_string_equal(story_changes(story), "attr f");
    assert_true(story_stat(story, "f").aversion == 1 && story_stat(story, "f").mode == 0640);
    assert_string_equal(story_acl(story, "f"), "ra ip:10.0.0.0/24");
    assert_true(may(story, "f", ACL_READ) && may(story, "f", ACL_READ | ACL_WRITE) && !may(story, "f", ACL_WRITE));
    story_reload(story);
    assert_string_equal(story_acl(story, "f"), "ra ip:10.0.0.0/24");
    assert_int_equal(client_set_acl(story, "f", acl_of("rwcda world:anyone"), 5), ERR_OK);
    assert_int_equal(story_stat(story, "f").mode, 0644); /* a file: not executable */
    assert_int_equal(client_set_acl(story, "f", (struct bytes){NULL, 0}, 5), ERR_INVALID);
    story_session(story, 2);
    assert_int_equal(client_set_acl(story, "f", (struct bytes){NULL, 0}, 0), ERR_OK);
    assert_true(story_stat(story, "f").mode == 0644 && story_acl(story, "f")[0] == '\0');
}

/* --- what mounts made: no list --- */

static void make(struct story *story, const char *path, enum node_kind kind, uint32_t mode)
{
    struct request request = {.kind = OP_CREATE, .create = {.at = story_at(path), .kind = kind, .mode = mode}};
    assert_int_equal(story_apply(story, request), ERR_OK);
}

static void test_clients_are_the_others(void **arg)
{
    struct story *story = *arg;
    story_session(story, 1);
    make(story, "open", KIND_DIRECTORY, 0757);
    make(story, "open/file", KIND_FILE, 0604);
    make(story, "open/secret", KIND_FILE, 0660);
    make(story, "closed", KIND_DIRECTORY, 0770);
    make(story, "closed/inner", KIND_DIRECTORY, 0777);
    make(story, "closed/inner/file", KIND_FILE, 0666);
    client_session(story, 2, "ip:10.0.0.1");
    assert_true(may(story, "open/file", ACL_READ) && !may(story, "open/file", ACL_WRITE | ACL_ADMIN));
    assert_true(may(story, "open", ACL_CREATE) && may(story, "open", ACL_DELETE) && !may(story, "open", ACL_ADMIN));
    assert_false(may(story, "open/secret", ACL_ALL));
    assert_false(may(story, "closed/inner/file", ACL_ALL)); /* A directory above is closed to clients. */
    assert_int_equal(client_make(story, "open/mine", "x"), ERR_OK);
    assert_int_equal(client_make(story, "closed/inner/mine", "x"), ERR_ACCESS);
    assert_int_equal(story_delete(story, "open/secret"), ERR_OK); /* as unlink(2) */
}

/* --- what is gone --- */

static bool may_hear(const struct story *story, uint64_t session)
{
    const struct changes *changes = &story->changes;
    return change_allows(story->state, &changes->list[changes->count - 1], session, ACL_READ);
}

static void test_who_hears_of_a_deletion(void **arg)
{
    struct story *story = *arg;
    uint64_t a = client_session(story, 1, "ip:10.0.0.1"), b = client_session(story, 2, "ip:10.0.0.2");
    client_make_for(story, "f", "x", acl_of("r ip:10.0.0.1"));
    client_make(story, "g", "x");
    assert_int_equal(story_delete(story, "f"), ERR_OK);
    assert_true(may_hear(story, a) && !may_hear(story, b));
    story_delete(story, "g");
    assert_true(may_hear(story, a) && may_hear(story, b));
    uint64_t mount = story_session(story, 3);
    make(story, "d", KIND_DIRECTORY, 0750);
    make(story, "d/f", KIND_FILE, 0644);
    make(story, "h", KIND_FILE, 0644);
    story_delete(story, "d/f");
    assert_true(!may_hear(story, a) && may_hear(story, mount));
    story_delete(story, "h");
    assert_true(may_hear(story, a));
}

#define story_test(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ids),
        cmocka_unit_test(test_addresses),
        cmocka_unit_test(test_lists),
        story_test(test_a_client_says_who_it_is),
        story_test(test_each_operation_needs_its_permission),
        story_test(test_lists_change),
        story_test(test_clients_are_the_others),
        story_test(test_who_hears_of_a_deletion),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
