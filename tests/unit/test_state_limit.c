/* Tests the memory limit of the tree: what it refuses and what it allows, the reserve for locks, the default, who may
 * set the limit, and that snapshots and backups keep it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "replica/state/access/access.h"
#include "replica/state/apply/apply.h"
#include "replica/state/principal.h"
#include "replica/state/tree_limit.h"
#include "tests/support/error_name.h"
#include "tests/support/seed.h"
#include "tests/support/state_client.h"
#include "tests/support/state_workload.h"

static const char filler[4096];
static const struct lifetime lock_entry = {.sequential = true, .ephemeral = true};

static int set_limit(struct story *story, uint64_t bytes)
{
    return story_apply(story, (struct request){.kind = OP_SET_LIMITS, .set_limits = {LIMITS_TREE, bytes, 0, 0}});
}

static int set_default_as(struct story *story, uint64_t session, uint64_t bytes)
{
    const uint64_t before = story->session;
    story->session = session;
    const int code =
        story_apply(story, (struct request){.kind = OP_SET_LIMITS, .set_limits = {LIMITS_TREE_DEFAULT, 0, bytes, 0}});
    story->session = before;
    return code;
}

static uint64_t limit_of(const struct story *story)
{
    return state_tree_limit(story->state).bytes;
}

static struct request file_of(const char *path, size_t bytes, struct lifetime lifetime)
{
    return (struct request){
        .kind = OP_CREATE,
        .create = {.at = story_at(path), .kind = KIND_FILE, .lifetime = lifetime, .data = {filler, bytes}}};
}

static struct request resize(const char *path, const struct edit *edit)
{
    return (struct request){.kind = OP_WRITE,
                            .write = {.at = story_at(path), .version = NO_VERSION_CHECK, .edits = edit, .count = 1}};
}

static int truncate_file(struct story *story, const char *path, uint64_t size)
{
    return story_apply(story, resize(path, &(struct edit){.kind = EDIT_TRUNCATE, .offset = size}));
}

/* The tree has a directory "d", a file "f" and a file "large" of 1 MiB, and is exactly at its limit. */
static int fill_tree(void **state)
{
    struct story *story = *state = story_new();
    story_version(story, STATE_VERSION);
    story_session(story, 1);
    assert_int_equal(story_make(story, "d", KIND_DIRECTORY), ERR_OK);
    assert_int_equal(story_apply(story, file_of("f", 100, (struct lifetime){0})), ERR_OK);
    assert_int_equal(story_make(story, "large", KIND_FILE), ERR_OK);
    assert_int_equal(truncate_file(story, "large", (uint64_t)LIMIT_DATA_BYTES), ERR_OK);
    assert_int_equal(set_limit(story, state_tree_bytes(story->state)), ERR_OK);
    return 0;
}

static int free_tree(void **state)
{
    story_free(*state);
    return 0;
}

static void every_kind_of_growth_is_refused(void **state)
{
    struct story *story = *state;
    const struct edit append = {.kind = EDIT_APPEND, .data = {filler, 16}};
    const struct request growths[] = {
        file_of("new", 0, (struct lifetime){0}),
        file_of("new", 0, (struct lifetime){.ttl_ms = 1000}),
        file_of("new", LIMIT_RESERVE_NODE_BYTES, (struct lifetime){.ephemeral = true}),
        resize("f", &append),
        resize("d", &append),
        {.kind = OP_LINK, .link = {story_at("f"), story_at("d/link")}},
        {.kind = OP_RENAME, .rename = {.from = story_at("f"), .to = story_at("a name that is kept apart")}},
        {.kind = OP_SET_XATTR, .xattr = {.at = story_at("d"), .name = bytes_of_text("user.a")}},
        {.kind = OP_SET_POLICY, .set_policy = {story_at("d"), bytes_of_text("{seq}")}},
        {.kind = OP_SET_ACL, .set_acl = {story_at("d"), NO_VERSION_CHECK, acl_of("r ip:10.0.0.1"), 0}},
        {.kind = OP_SET_ATTR, .set_attr = {.at = story_at("f"), .aversion = NO_VERSION_CHECK, .mask = ATTR_ATIME}},
        {.kind = OP_RESTORE, .restore = {.create = {.at = story_at("new"), .kind = KIND_FILE}}},
    };
    const uint64_t full = limit_of(story);
    for (size_t i = 0; i < sizeof growths / sizeof *growths; i++) {
        if (story_apply(story, growths[i]) != ERR_TREE_FULL)
            fail_msg("request %zu gave %s", i, error_name(story->result.code));
        assert_int_equal(state_tree_bytes(story->state), full);
    }
    assert_int_equal(error_errno(ERR_TREE_FULL), ENOSPC);
}

static void what_adds_nothing_goes_on_above_the_limit(void **state)
{
    struct story *story = *state;
    const struct op_lock lock = {.id = story_stat(story, "f").id, .space = LOCK_FLOCK, .end = UINT64_MAX};
    const struct op_set_attr mode = {.at = story_at("f"), .aversion = NO_VERSION_CHECK, .mask = ATTR_MODE};
    assert_int_equal(set_limit(story, 1), ERR_OK);
    story_session(story, 2);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_LOCK, .lock = lock}), ERR_OK);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_SET_ATTR, .set_attr = mode}), ERR_OK);
    assert_int_equal(story_apply(story, resize("large", &(struct edit){EDIT_PUT, 5000, {filler, 4096}})), ERR_OK);
    assert_int_equal(story_write(story, "f", "shorter"), ERR_OK);
    assert_int_equal(story_rename(story, "f", "d/g"), ERR_OK);
    assert_int_equal(story_delete(story, "large"), ERR_OK);
    assert_int_equal(story_close(story, story->session), ERR_OK);
}

static void a_deletion_makes_exactly_its_room(void **state)
{
    struct story *story = *state;
    assert_int_equal(story_delete(story, "f"), ERR_OK);
    assert_int_equal(story_apply(story, file_of("g", 116, (struct lifetime){0})), ERR_TREE_FULL);
    assert_int_equal(story_apply(story, file_of("g", 100, (struct lifetime){0})), ERR_OK);
}

static void a_multi_is_judged_as_a_whole(void **state)
{
    struct story *story = *state;
    struct request ops[] = {{.kind = OP_CHECK, .check = {.at = story_at("d"), .version = NO_VERSION_CHECK}},
                            file_of("g", 200, (struct lifetime){0}),
                            {.kind = OP_DELETE, .delete = {.at = story_at("f"), .version = NO_VERSION_CHECK}}};
    const struct request multi = {.kind = OP_MULTI, .multi = {ops, 3}};
    assert_int_equal(story_apply(story, multi), ERR_TREE_FULL);
    assert_int_equal(story->result.failed, 1);
    assert_string_equal(story_list(story, ""), "d f large");
    ops[1] = file_of("g", 100, (struct lifetime){0});
    assert_int_equal(story_apply(story, multi), ERR_OK);
    ops[1] = file_of("h", 0, (struct lifetime){0});
    /* An ephemeral does not open the reserve to the other operations of its multi. */
    ops[2] = file_of("d/", 0, lock_entry);
    assert_int_equal(story_apply(story, multi), ERR_TREE_FULL);
}

/* Returns how many lock entries the session could make. */
static unsigned make_lock_entries(struct story *story)
{
    unsigned count = 0;
    while (story_apply(story, file_of("d/", 1500, lock_entry)) == ERR_OK)
        count++;
    assert_int_equal(story->result.code, ERR_TREE_FULL);
    return count;
}

static void the_reserve_is_bounded_and_one_session_gets_half(void **state)
{
    struct story *story = *state;
    const uint64_t full = limit_of(story), reserve = (uint64_t)LIMIT_RESERVE_MIN_BYTES;
    assert_int_equal(set_limit(story, 1), ERR_OK); /* The reserve begins at the size of the existing tree. */
    assert_true(make_lock_entries(story) > LIMIT_RESERVE_EPHEMERALS);
    assert_in_range(state_tree_bytes(story->state) - full, reserve / 2 - LIMIT_RESERVE_NODE_BYTES, reserve / 2);
    story_session(story, 2);
    assert_int_equal(make_lock_entries(story), LIMIT_RESERVE_EPHEMERALS);
    uint8_t nonce = 3;
    do
        story_session(story, nonce++);
    while (make_lock_entries(story) > 0);
    assert_in_range(state_tree_bytes(story->state) - full, reserve - LIMIT_RESERVE_NODE_BYTES, reserve);
}

static void locks_of_every_recipe_use_the_reserve(void **state)
{
    struct story *story = *state;
    struct request lock_file = file_of("lock", 1, (struct lifetime){0});
    lock_file.create.for_lock = true;
    assert_int_equal(story_apply(story, lock_file), ERR_TREE_FULL);
    lock_file.create.data.len = 0;
    assert_int_equal(story_apply(story, lock_file), ERR_OK);
    assert_int_equal(story_write(story, "lock", "data"), ERR_TREE_FULL);
    assert_int_equal(story_make_as(story, "c", KIND_DIRECTORY, (struct lifetime){.container = true}), ERR_OK);
    assert_int_equal(story_make_as(story, "c/", KIND_DIRECTORY, lock_entry), ERR_OK);
    assert_int_equal(story_make_as(story, "leader", KIND_FILE, (struct lifetime){.ephemeral = true}), ERR_OK);
    assert_int_equal(story_write(story, "leader", "a host"), ERR_OK);
    assert_int_equal(truncate_file(story, "leader", (uint64_t)LIMIT_RESERVE_NODE_BYTES), ERR_TREE_FULL);
}

static void a_clients_file_becomes_the_directory_of_a_lock(void **state)
{
    struct story *story = *state;
    struct request parent = client_create("z", "data", acl_of("rwcda world:anyone"));
    assert_int_equal(set_limit(story, 0), ERR_OK);
    assert_int_equal(story_apply(story, parent), ERR_OK);
    assert_int_equal(set_limit(story, 1), ERR_OK);
    client_session(story, 2, "ip:10.0.0.1");
    assert_int_equal(client_make(story, "z/persistent", NULL), ERR_TREE_FULL);
    struct request entry = client_create("z/", NULL, acl_of("rwcda world:anyone"));
    entry.create.lifetime = lock_entry;
    assert_int_equal(story_apply(story, entry), ERR_OK);
}

static void the_default_yields_to_a_set_limit_and_to_the_existing_tree(void **state)
{
    struct story *story = *state;
    const uint64_t used = limit_of(story), kept = used + used / 16;
    assert_int_equal(set_default_as(story, 0, 10 * used), ERR_OK);
    assert_int_equal(limit_of(story), used);
    assert_int_equal(set_limit(story, 0), ERR_OK);
    assert_int_equal(limit_of(story), 10 * used);
    assert_int_equal(set_default_as(story, 0, 5000), ERR_OK);
    assert_int_equal(limit_of(story), kept);
    assert_int_equal(story_apply(story, file_of("g", 4096, (struct lifetime){0})), ERR_OK);
    assert_int_equal(set_default_as(story, 0, 6000), ERR_OK); /* The headroom is not given twice. */
    assert_int_equal(limit_of(story), kept);
    assert_int_equal(story_delete(story, "large"), ERR_OK);
    assert_int_equal(set_default_as(story, 0, 6000), ERR_OK);
    assert_int_equal(limit_of(story), 6000);
}

static void only_a_key_with_full_access_sets_the_limit(void **state)
{
    static const uint8_t key[PRINCIPAL_KEY_BYTES] = {9};
    struct story *story = *state;
    struct principal_info team;
    size_t index = 0;
    assert_int_equal(set_default_as(story, story->session, 1), ERR_NOT_PERMITTED);
    const struct op_grant grant = {bytes_of_text("team"), story_at("d"), .write = true, .key = {key, sizeof key}};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_GRANT, .grant = grant}), ERR_OK);
    assert_true(state_next_principal(story->state, &index, &team));
    story->session = 0;
    const struct op_create_session session = {.nonce = {2}, .timeout_ms = 10000, .principal = team.id};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_CREATE_SESSION, .create_session = session}),
                     ERR_OK);
    story->session = story->result.id;
    assert_int_equal(set_limit(story, 0), ERR_NOT_PERMITTED);
    client_session(story, 3, "super:");
    assert_int_equal(set_limit(story, 0), ERR_NOT_PERMITTED);
}

static void malformed_limits_are_refused(void **state)
{
    struct story *story = *state;
    const struct op_set_limits malformed[] = {{0, 0, 0, 0},
                                              {LIMITS_ALL + 1, 0, 0, 0},
                                              {LIMITS_TREE, 1, 1, 0},
                                              {LIMITS_TREE, 1, 0, MIB},
                                              {LIMITS_TREE_DEFAULT, 1, 1, 0},
                                              {LIMITS_TREE_DEFAULT, 0, 0, 0}};
    story->session = 0;
    for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++)
        assert_int_equal(story_apply(story, (struct request){.kind = OP_SET_LIMITS, .set_limits = malformed[i]}),
                         ERR_INVALID);
    assert_int_equal(set_limit(story, LIMIT_TREE_BYTES + 1), ERR_TOO_BIG);
}

static void the_limit_is_in_the_digest_in_snapshots_and_in_backups(void **state)
{
    struct story *story = *state;
    struct story *other;
    fill_tree((void **)&other);
    const uint64_t used = limit_of(story);
    assert_int_equal(set_limit(story, used), ERR_OK);
    assert_int_equal(set_limit(other, used + 1), ERR_OK);
    assert_int_not_equal(state_digest(story->state), state_digest(other->state));
    story_free(other);
    story_reload(story);
    assert_true(state_leave_ensemble(story->state));
    story_reload(story);
    story_session(story, 2);
    assert_int_equal(limit_of(story), used);
    assert_int_equal(state_tree_bytes(story->state), used);
    assert_int_equal(story_make(story, "new", KIND_FILE), ERR_TREE_FULL);
}

static void an_older_state_version_has_no_limit(void **state)
{
    struct story *story = *state = story_new();
    struct request lock_file = file_of("lock", 0, (struct lifetime){0});
    lock_file.create.for_lock = true;
    story_version(story, STATE_VERSION_LIMITS - 1);
    assert_int_equal(set_limit(story, 1), ERR_INVALID);
    assert_int_equal(story_apply(story, lock_file), ERR_INVALID);
    assert_int_equal(limit_of(story), 0);
}

/* One of two states goes through a snapshot now and then, which changes what it shares in memory. */
static void a_loaded_state_refuses_the_same_entries(void **state)
{
    (void)state;
    FOR_SEEDS (seed, 6) {
        struct story *stories[] = {story_new(), story_new()};
        struct workload workload = {.random = seed, .zxid = 2, .clients = seed % 2 == 0};
        unsigned refusals = 0;
        for (size_t i = 0; i < 2; i++) {
            story_version(stories[i], STATE_VERSION);
            assert_int_equal(set_limit(stories[i], 20000), ERR_OK);
        }
        for (unsigned entries = 1; entries <= 2000; entries++) {
            struct work *work = workload_next(&workload, stories[0]->state);
            for (size_t i = 0; i < 2; i++)
                state_apply(stories[i]->state, &work->entry, &stories[i]->result, NULL);
            assert_int_equal(stories[0]->result.code, stories[1]->result.code);
            assert_int_equal(state_tree_bytes(stories[0]->state), state_tree_bytes(stories[1]->state));
            refusals += stories[0]->result.code == ERR_TREE_FULL;
            assert_false(stories[0]->result.code == ERR_TREE_FULL && work->entry.request.kind == OP_DELETE);
            if (entries % 50 == 0)
                story_reload(stories[1]);
            free(work);
        }
        assert_true(refusals > 0);
        story_free(stories[0]);
        story_free(stories[1]);
    }
}

#define FULL_TREE_TEST(test) cmocka_unit_test_setup_teardown(test, fill_tree, free_tree)

int main(void)
{
    const struct CMUnitTest tests[] = {
        FULL_TREE_TEST(every_kind_of_growth_is_refused),
        FULL_TREE_TEST(what_adds_nothing_goes_on_above_the_limit),
        FULL_TREE_TEST(a_deletion_makes_exactly_its_room),
        FULL_TREE_TEST(a_multi_is_judged_as_a_whole),
        FULL_TREE_TEST(the_reserve_is_bounded_and_one_session_gets_half),
        FULL_TREE_TEST(locks_of_every_recipe_use_the_reserve),
        FULL_TREE_TEST(a_clients_file_becomes_the_directory_of_a_lock),
        FULL_TREE_TEST(the_default_yields_to_a_set_limit_and_to_the_existing_tree),
        FULL_TREE_TEST(only_a_key_with_full_access_sets_the_limit),
        FULL_TREE_TEST(malformed_limits_are_refused),
        FULL_TREE_TEST(the_limit_is_in_the_digest_in_snapshots_and_in_backups),
        cmocka_unit_test_teardown(an_older_state_version_has_no_limit, free_tree),
        cmocka_unit_test(a_loaded_state_refuses_the_same_entries),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
