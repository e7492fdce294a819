/* Tests changing grants, moves across their border, guessed ids, and keys. test_grants_table.c has the table of who may
 * do what. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/access/access.h"
#include "replica/state/principal.h"
#include "tests/support/grant_world.h"
#include "tests/support/seed.h"

/* --- reading --- */

static bool may_read(const struct story *story, const char *principal, const char *path)
{
    int code;
    const struct node *node = state_find(story->state, story_at(path), &code);
    return principal_may_read(story->state, story_principal(story, principal), node);
}

static void test_reading(void **unused)
{
    (void)unused;
    uint64_t sessions[ASKERS];
    struct story *story = world_new(sessions);
    assert_true(may_read(story, "reader", "team") && may_read(story, "reader", "team/in/f"));
    assert_false(may_read(story, "reader", "") || may_read(story, "reader", "other/f") ||
                 may_read(story, "reader", "f"));
    assert_int_equal(story_set_attr(story, "team/in/f", ATTR_MODE, 0600, 0), ERR_OK);
    assert_true(may_read(story, "writer", "team/in/f"));
    assert_false(may_read(story, "user", "team/in/f"));
    assert_int_equal(story_set_attr(story, "team", ATTR_MODE, 0700, 0), ERR_OK);
    assert_false(may_read(story, "user", "team/in/d")); /* The user may not search a directory above. */
    assert_true(principal_may_all(story->state, PRINCIPAL_MOUNT) && principal_may_all(story->state, PRINCIPAL_REPLICA));
    assert_false(principal_may_all(story->state, story_principal(story, "writer")));
    assert_false(principal_may_all(story->state, 999999));
    story_reload(story);
    assert_true(may_read(story, "reader", "team/in/d"));
    story_free(story);
}

/* --- what moves, what was guessed, what has several names --- */

static void test_moves(void **unused)
{
    (void)unused;
    uint64_t sessions[ASKERS];
    struct story *story = world_new(sessions);
    uint64_t admin = story->session;
    assert_int_equal(story_rename(story, "team", "renamed"), ERR_OK); /* The grant follows the directory. */
    assert_true(may_read(story, "reader", "renamed/in/f"));
    assert_int_equal(story_rename(story, "renamed/in", "other/in"), ERR_OK);
    story->session = sessions[WRITER];
    assert_int_equal(story_write(story, "other/in/f", "x"), ERR_ACCESS);
    assert_int_equal(story_make(story, "renamed/mine", KIND_FILE), ERR_OK);
    story->session = admin;
    /* This name puts the file inside the grant too. */
    assert_int_equal(story_link(story, "other/in/f", "renamed/f2"), ERR_OK);
    story->session = sessions[WRITER];
    assert_int_equal(story_write(story, "renamed/f2", "x"), ERR_OK);
    story_free(story);
}

static void test_guessed_ids(void **unused)
{
    (void)unused;
    uint64_t sessions[ASKERS];
    struct story *story = world_new(sessions);
    uint64_t last = story_stat(story, "d").id + 2, written = 0;
    story->session = sessions[WRITER];
    for (uint64_t id = 1; id <= last; id++) {
        const struct edit edit = {.kind = EDIT_APPEND, .data = bytes_of_text("mine")};
        const struct op_write op = {.at = {.id = id}, .version = NO_VERSION_CHECK, .edits = &edit, .count = 1};
        int code = story_apply(story, (struct request){.kind = OP_WRITE, .write = op});
        written += code == ERR_OK;
        assert_true(code == ERR_OK || code == ERR_ACCESS || state_node(story->state, id) == NULL);
    }
    assert_int_equal(written, 6); /* "team" and "in", each with its f and d */
    assert_string_equal(story_text(story, "other/f"), "");
    story_free(story);
}

/* --- grants that change --- */

static void test_changes(void **unused)
{
    (void)unused;
    uint64_t sessions[ASKERS];
    struct story *story = world_new(sessions);
    uint64_t admin = story->session;
    assert_int_equal(story_grant(story, "reader", "team/in", true, (struct bytes){0}), ERR_OK); /* more, further down */
    story->session = sessions[READER];
    assert_int_equal(story_write(story, "team/in/f", "x"), ERR_OK);
    assert_int_equal(story_write(story, "team/f", "x"), ERR_ACCESS);
    story->session = admin;
    struct op_revoke part = {bytes_of_text("reader"), story_at("team")};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_REVOKE, .revoke = part}), ERR_OK);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_REVOKE, .revoke = part}), ERR_NO_NODE);
    assert_true(may_read(story, "reader", "team/in/f"));
    assert_false(may_read(story, "reader", "team/f"));
    /* A new principal needs a key. */
    assert_int_equal(story_grant(story, "new", "team", true, (struct bytes){0}), ERR_NO_NODE);
    assert_int_equal(story_grant(story, "new", "team", true, world_key(READER)), ERR_EXISTS); /* another's */
    assert_int_equal(story_grant(story, "reader", "team", true, world_key(0)), ERR_EXISTS);   /* it has one */
    assert_int_equal(story_grant(story, "reader", "team/f", true, (struct bytes){0}), ERR_NOT_DIR);
    assert_int_equal(story_grant(story, "a/b", "team", true, world_key(0)), ERR_INVALID);
    assert_int_equal(story_grant(story, "replica", "team", true, world_key(0)), ERR_INVALID);
    story_free(story);
}

/* The rights of mount.key can be restricted with replica.key. */
static void test_mount_narrowed(void **unused)
{
    (void)unused;
    uint64_t sessions[ASKERS];
    struct story *story = world_new(sessions);
    assert_int_equal(story_grant(story, "mount", "other", true, (struct bytes){0}), ERR_BUSY);
    assert_int_equal(story_revoke(story, "mount"), ERR_BUSY);
    uint64_t admin = story_session_of(story, PRINCIPAL_REPLICA, 99);
    assert_int_equal(story_grant(story, "mount", "other", true, (struct bytes){0}), ERR_OK);
    story->session = sessions[MOUNT];
    assert_int_equal(story_write(story, "other/f", "x"), ERR_OK);
    assert_int_equal(story_write(story, "team/f", "x"), ERR_ACCESS);
    assert_int_equal(story_grant(story, "reader", "other", true, (struct bytes){0}), ERR_NOT_PERMITTED);
    story->session = admin;
    assert_int_equal(story_grant(story, "mount", "", true, (struct bytes){0}), ERR_OK);
    story->session = sessions[MOUNT];
    assert_int_equal(story_write(story, "team/f", "x"), ERR_OK);
    story->session = admin;
    assert_int_equal(story_revoke(story, "mount"), ERR_OK);
    story->session = sessions[MOUNT];
    assert_int_equal(story_write(story, "other/f", "x"), ERR_ACCESS);
    story_reload(story);
    assert_false(principal_may_all(story->state, PRINCIPAL_MOUNT));
    story_free(story);
}

/* --- keys --- */

static uint64_t owner_of(const struct story *story, size_t index)
{
    uint64_t principal = 0;
    uint8_t whole[PRINCIPAL_KEY_BYTES];
    return state_principal_key(story->state, principal_key_name(world_key(index).at), &principal, whole) ? principal
                                                                                                         : 0;
}

static void test_keys(void **unused)
{
    (void)unused;
    uint64_t sessions[ASKERS];
    struct principal_info info;
    struct story *story = world_new(sessions);
    uint64_t writer = story_principal(story, "writer");
    assert_int_equal(story_rekey(story, "writer", world_key(0)), ERR_OK);
    /* Both keys are valid for a while. */
    assert_true(owner_of(story, WRITER) == writer && owner_of(story, 0) == writer);
    assert_int_equal(story_rekey(story, "writer", world_key(REVOKED)), ERR_TOO_MANY);
    assert_int_equal(story_rekey(story, "writer", (struct bytes){0}), ERR_OK);
    assert_true(owner_of(story, WRITER) == 0 && owner_of(story, 0) == writer);
    story_reload(story);
    assert_int_equal(owner_of(story, 0), writer);

    /* The principal would have no key left. */
    assert_int_equal(story_rekey(story, "mount", (struct bytes){0}), ERR_NO_NODE);
    assert_int_equal(story_rekey(story, "mount", world_key(REVOKED)), ERR_OK);
    assert_true(state_principal(story->state, PRINCIPAL_MOUNT, &info) && !info.ended && info.whole);
    assert_int_equal(story_rekey(story, "mount", (struct bytes){0}), ERR_OK);
    assert_true(state_principal(story->state, PRINCIPAL_MOUNT, &info) && info.ended && info.whole);
    assert_int_equal(story_make(story, "still", KIND_FILE), ERR_OK);
    story_free(story);
}

enum { OLDER_KEY = 101, PRESENT_KEY = 102, NEXT_KEY = 103 }; /* names of the replicas' keys */

static int record_end(struct story *story)
{
    const uint64_t session = story->session;
    story->session = 0;
    const int code = story_apply(
        story, (struct request){.kind = OP_REKEY,
                                .rekey = {.name = bytes_of_text("mount"), .ended_under = {PRESENT_KEY, OLDER_KEY}}});
    story->session = session;
    return code;
}

static void test_a_later_mount_key_is_valid(void **unused)
{
    (void)unused;
    uint64_t sessions[ASKERS];
    struct story *story = world_new(sessions);
    assert_int_equal(record_end(story), ERR_INVALID);
    assert_int_equal(story_rekey(story, "mount", world_key(REVOKED)), ERR_OK);
    assert_int_equal(story_rekey(story, "mount", (struct bytes){0}), ERR_OK);
    assert_false(state_mount_key_is_valid(story->state, NEXT_KEY));
    assert_int_equal(record_end(story), ERR_OK);
    story_reload(story);
    assert_false(state_mount_key_is_valid(story->state, OLDER_KEY));
    assert_false(state_mount_key_is_valid(story->state, PRESENT_KEY));
    assert_true(state_mount_key_is_valid(story->state, NEXT_KEY));

    assert_int_equal(story_rekey(story, "mount", (struct bytes){0}), ERR_OK); /* No key was made since. */
    assert_true(state_mount_key_is_valid(story->state, NEXT_KEY));
    assert_int_equal(story_rekey(story, "mount", world_key(0)), ERR_OK);
    assert_int_equal(story_rekey(story, "mount", (struct bytes){0}), ERR_OK);
    assert_false(state_mount_key_is_valid(story->state, NEXT_KEY));
    assert_true(state_mount_key_awaits_record(story->state));
    story_free(story);
}

/* --- by chance: requests and grants in any order --- */

enum { RUNS = 40, STEPS = 250, TEAMS = 3 };

static uint64_t chance(uint64_t *random, uint64_t below_this)
{
    *random ^= *random << 13;
    *random ^= *random >> 7;
    *random ^= *random << 17;
    return *random % below_this;
}

/* One of 39 paths, up to three deep. */
static const char *some_path(uint64_t *random)
{
    char name[16] = "";
    for (uint64_t deep = 1 + chance(random, 3); deep > 0; deep--)
        snprintf(name + strlen(name), sizeof name - strlen(name), "%s%c", *name ? "/" : "", "abc"[chance(random, 3)]);
    return world_path(name, "");
}

/* A second, simple implementation of the grants, for comparison. */
static bool is_within(const struct story *story, const char *team, uint64_t id)
{
    struct principal_info info;
    bool there = state_principal(story->state, story_principal(story, team), &info);
    for (const struct node *node = state_node(story->state, id); there && node != NULL;
         node = node_parent(story->state, node)) {
        struct node_stat stat;
        node_stat(node, &stat);
        for (uint32_t i = 0; i < info.grant_count; i++)
            if (info.grants[i].id == stat.id && info.grants[i].write)
                return true;
    }
    return false;
}

/* Checks that a team's request has changed only the team's own directories. */
static void check_changes(const struct story *story, const char *team)
{
    for (size_t i = 0; i < story->changes.count; i++) {
        const struct change *change = &story->changes.list[i];
        bool of_name = change->kind == CHANGE_CREATE || change->kind == CHANGE_DELETE || change->kind == CHANGE_RENAME;
        assert_true(is_within(story, team, of_name ? change->parent : change->id));
        assert_true(change->kind != CHANGE_RENAME || is_within(story, team, change->to_parent));
    }
}

static int ask_something(struct story *story, uint64_t *random)
{
    const char *path = some_path(random);
    switch (chance(random, 7)) {
    case 0:
        return story_make(story, path, KIND_FILE);
    case 1:
        return story_delete(story, path);
    case 2:
        return story_write(story, path, "x");
    case 3:
        return story_rename(story, path, some_path(random));
    case 4:
        return story_set_attr(story, path, ATTR_MODE, 0755, 0);
    case 5:
        return story_apply(
            story, (struct request){.kind = OP_SET_POLICY, .set_policy = {story_at(path), bytes_of_text("{owner}")}});
    default:
        return story_make(story, path, KIND_DIRECTORY);
    }
}

static void change_grants(struct story *story, uint64_t *random, const char *team)
{
    struct op_revoke part = {bytes_of_text(team), story_at(some_path(random))};
    if (chance(random, 3) == 0)
        story_apply(story, (struct request){.kind = OP_REVOKE, .revoke = part});
    else
        story_grant(story, team, some_path(random), chance(random, 2) == 0, (struct bytes){0});
}

static void run_by_chance(uint64_t seed, unsigned done[2])
{
    static const char *const teams[TEAMS] = {"one", "two", "three"};
    uint64_t random = 0x9e3779b97f4a7c15u * seed, sessions[TEAMS];
    struct story *story = story_new();
    story_version(story, STATE_VERSION);
    uint64_t admin = story_session(story, 200);
    for (int i = 0; i < TEAMS; i++) {
        assert_int_equal(story_make(story, world_path("", (const char *const[]){"a", "b", "c"}[i]), KIND_DIRECTORY),
                         ERR_OK);
        assert_int_equal(
            story_grant(story, teams[i], (const char *const[]){"a", "b", "c"}[i], true, world_key((uint8_t)i)), ERR_OK);
        sessions[i] = story_session_of(story, story_principal(story, teams[i]), (uint8_t)(i + 1));
        story->session = admin;
    }
    for (unsigned step = 0; step < STEPS; step++) {
        size_t team = chance(&random, TEAMS);
        story->session = chance(&random, 4) == 0 ? admin : sessions[team];
        if (story->session == admin && chance(&random, 2) == 0) {
            change_grants(story, &random, teams[team]);
            continue;
        }
        int code = ask_something(story, &random);
        if (story->session == admin) {
            assert_int_not_equal(code, ERR_ACCESS);
            continue;
        }
        done[code == ERR_OK]++;
        if (code == ERR_OK)
            check_changes(story, teams[team]);
    }
    story_reload(story);
    story_free(story);
}

static void test_by_chance(void **unused)
{
    (void)unused;
    unsigned done[2] = {0};
    FOR_SEEDS (seed, RUNS)
        run_by_chance(seed, done);
    print_message("%u requests of teams were carried out, %u refused\n", done[1], done[0]);
    assert_true(done[0] > RUNS * 10 && done[1] > RUNS * 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reading),
        cmocka_unit_test(test_moves),
        cmocka_unit_test(test_guessed_ids),
        cmocka_unit_test(test_changes),
        cmocka_unit_test(test_mount_narrowed),
        cmocka_unit_test(test_keys),
        cmocka_unit_test(test_a_later_mount_key_is_valid),
        cmocka_unit_test(test_by_chance),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
