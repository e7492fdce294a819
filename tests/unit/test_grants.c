/* Who may do what by his principal's grants: a table of every operation, asked by each kind of principal, of what is
 * inside a granted directory, of that directory itself, of what is outside, and of the root. Then grants that change,
 * moves across the border, ids that somebody guesses, and keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/principal.h"
#include "tests/support/state_client.h"

static const uint8_t keys[][PRINCIPAL_KEY_BYTES] = {{9, 1}, {9, 2}, {9, 3}, {9, 4}, {9, 5}};

static struct bytes key(size_t index)
{
    return (struct bytes){keys[index], PRINCIPAL_KEY_BYTES};
}

static struct bytes word(const char *text)
{
    return (struct bytes){text, strlen(text)};
}

static int grant(struct story *story, const char *name, const char *path, bool write, struct bytes new_key)
{
    struct op_grant op = {.name = word(name), .at = story_at(path), .write = write, .key = new_key};
    return story_apply(story, (struct request){.kind = OP_GRANT, .grant = op});
}

static int revoke(struct story *story, const char *name)
{
    return story_apply(story, (struct request){.kind = OP_REVOKE, .revoke = {.name = word(name)}});
}

static int rekey(struct story *story, const char *name, struct bytes new_key)
{
    return story_apply(story, (struct request){.kind = OP_REKEY, .rekey = {word(name), new_key}});
}

static uint64_t principal_named(const struct story *story, const char *name)
{
    struct principal_info info;
    size_t index = 0;
    while (state_next_principal(story->state, &index, &info))
        if (strcmp(info.name, name) == 0)
            return info.id;
    fail_msg("no principal %s", name);
    return 0;
}

/* A session whose link was made with a key of that principal; it asks from now on. */
static uint64_t session_of(struct story *story, uint64_t principal, uint8_t nonce)
{
    struct request request = {.kind = OP_CREATE_SESSION};
    request.create_session =
        (struct op_create_session){.nonce = {nonce}, .timeout_ms = 10000, .host = {"host", 4}, .principal = principal};
    story->session = 0;
    assert_int_equal(story_apply(story, request), ERR_OK);
    return story->session = story->result.id;
}

static int set_attr(struct story *story, const char *path, uint32_t mask, uint32_t mode, uint32_t owner)
{
    struct op_set_attr op = {story_at(path), NO_VERSION_CHECK, mask, mode, owner, owner, 0, 0};
    return story_apply(story, (struct request){.kind = OP_SET_ATTR, .set_attr = op});
}

/* --- the world of the table --- */

enum { MOUNT, READER, WRITER, USER, REVOKED, PRINCIPALS };
static const char *const names[] = {"mount", "reader", "writer", "user", "revoked"};

/* The directories asked about: each has a file f and a directory d. `team` was granted. */
enum { INSIDE, BORDER, OUTSIDE, TOP, PLACES };
static const char *const places[] = {"team/in/", "team/", "other/", ""};

static void furnish(struct story *story, const char *place)
{
    char path[64];
    snprintf(path, sizeof path, "%sf", place);
    assert_int_equal(story_make(story, path, KIND_FILE), ERR_OK);
    snprintf(path, sizeof path, "%sd", place);
    assert_int_equal(story_make(story, path, KIND_DIRECTORY), ERR_OK);
}

/* `user` acts as user 500, to whom team/in belongs, and nothing else. */
static struct story *world_new(uint64_t sessions[PRINCIPALS])
{
    struct story *story = story_new();
    story_version(story, STATE_VERSION);
    story_session(story, 200);
    const char *const directories[] = {"team", "other", "team/in"};
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(story_make(story, directories[i], KIND_DIRECTORY), ERR_OK);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(set_attr(story, directories[i], ATTR_MODE, 0755, 0), ERR_OK);
    for (size_t i = 0; i < PLACES; i++)
        furnish(story, places[i]);
    assert_int_equal(set_attr(story, "team/in", ATTR_UID | ATTR_GID, 0, 500), ERR_OK);
    struct op_grant as = {.name = word("user"),
                          .at = story_at("team"),
                          .write = true,
                          .fixed = true,
                          .uid = 500,
                          .gid = 500,
                          .key = key(USER)};
    assert_int_equal(grant(story, "reader", "team", false, key(READER)), ERR_OK);
    assert_int_equal(grant(story, "writer", "team", true, key(WRITER)), ERR_OK);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_GRANT, .grant = as}), ERR_OK);
    assert_int_equal(grant(story, "revoked", "", true, key(REVOKED)), ERR_OK);
    uint64_t admin = story->session;
    for (int i = 0; i < PRINCIPALS; i++)
        sessions[i] =
            session_of(story, i == MOUNT ? PRINCIPAL_MOUNT : principal_named(story, names[i]), (uint8_t)(i + 1));
    story->session = admin;
    assert_int_equal(revoke(story, "revoked"), ERR_OK);
    return story;
}

/* --- the operations: each asked of a place --- */

static const char *below(const char *place, const char *name)
{
    static char paths[4][64];
    static size_t next;
    char *path = paths[next++ % 4];
    snprintf(path, sizeof paths[0], "%s%s", place, name);
    return path;
}

/* The directory itself. */
static const char *itself(const char *place)
{
    static char path[64];
    size_t len = strlen(place);
    snprintf(path, sizeof path, "%.*s", len == 0 ? 0 : (int)len - 1, place);
    return path;
}

static int create(struct story *story, const char *place)
{
    return story_make(story, below(place, "new"), KIND_FILE);
}

static int create_below(struct story *story, const char *place)
{
    return story_make(story, below(place, "none/new"), KIND_FILE);
}

static int delete_file(struct story *story, const char *place)
{
    return story_delete(story, below(place, "f"));
}

static int delete_itself(struct story *story, const char *place)
{
    struct op_delete op = {.at = story_at(itself(place)), .version = NO_VERSION_CHECK};
    return story_apply(story, (struct request){.kind = OP_DELETE, .delete = op});
}

static int write_file(struct story *story, const char *place)
{
    return story_write(story, below(place, "f"), "x");
}

static int write_itself(struct story *story, const char *place)
{
    return story_write(story, itself(place), "x");
}

static int change_mode(struct story *story, const char *place)
{
    return set_attr(story, itself(place), ATTR_MODE, 0755, 0);
}

static int touch(struct story *story, const char *place)
{
    return set_attr(story, below(place, "f"), ATTR_MTIME_NOW, 0, 0);
}

static int set_xattr(struct story *story, const char *place)
{
    struct op_xattr op = {.at = story_at(below(place, "f")), .name = word("user.a"), .value = word("1")};
    return story_apply(story, (struct request){.kind = OP_SET_XATTR, .xattr = op});
}

static int remove_xattr(struct story *story, const char *place)
{
    struct op_xattr op = {.at = story_at(below(place, "f")), .name = word("user.a")};
    return story_apply(story, (struct request){.kind = OP_REMOVE_XATTR, .xattr = op});
}

static int set_policy(struct story *story, const char *place)
{
    struct op_set_policy op = {story_at(itself(place)), word("{owner}")};
    return story_apply(story, (struct request){.kind = OP_SET_POLICY, .set_policy = op});
}

static int set_quota(struct story *story, const char *place)
{
    return story_quota(story, itself(place), 1000000, 1000);
}

static int check(struct story *story, const char *place)
{
    struct op_check op = {.at = story_at(below(place, "f")), .version = NO_VERSION_CHECK};
    return story_apply(story, (struct request){.kind = OP_CHECK, .check = op});
}

static int check_none(struct story *story, const char *place)
{
    struct op_check op = {.at = story_at(below(place, "none")), .version = NO_VERSION_CHECK, .must_not_exist = true};
    return story_apply(story, (struct request){.kind = OP_CHECK, .check = op});
}

static int move_out(struct story *story, const char *place)
{
    return story_rename(story, below(place, "f"), "team/in/moved");
}

static int move_in(struct story *story, const char *place)
{
    return story_rename(story, "team/in/d", below(place, "moved"));
}

static int replace(struct story *story, const char *place)
{
    return story_rename(story, "team/in/f", below(place, "f"));
}

static int move_itself(struct story *story, const char *place)
{
    return story_rename(story, itself(place), "team/in/d/moved");
}

static int exchange(struct story *story, const char *place)
{
    struct op_rename op = {.from = story_at("team/in/d"), .to = story_at(below(place, "f")), .flag = RENAME_SWAP};
    return story_apply(story, (struct request){.kind = OP_RENAME, .rename = op});
}

static int link_from(struct story *story, const char *place)
{
    return story_link(story, below(place, "f"), "team/in/linked");
}

static int link_to(struct story *story, const char *place)
{
    return story_link(story, "team/in/f", below(place, "linked"));
}

static int set_acl(struct story *story, const char *place)
{
    struct op_set_acl op = {.at = story_at(itself(place)), .aversion = NO_VERSION_CHECK};
    return story_apply(story, (struct request){.kind = OP_SET_ACL, .set_acl = op});
}

static int restore(struct story *story, const char *place)
{
    struct op_restore op = {.create = {.at = story_at(below(place, "new")), .kind = KIND_DIRECTORY, .any_kind = true}};
    return story_apply(story, (struct request){.kind = OP_RESTORE, .restore = op});
}

static int lock(struct story *story, const char *place, bool exclusive)
{
    struct op_lock op = {.id = story_stat(story, below(place, "f")).id,
                         .space = LOCK_FLOCK,
                         .exclusive = exclusive,
                         .owner = 1,
                         .end = UINT64_MAX};
    return story_apply(story, (struct request){.kind = OP_LOCK, .lock = op});
}

static int lock_shared(struct story *story, const char *place)
{
    return lock(story, place, false);
}

static int lock_exclusive(struct story *story, const char *place)
{
    return lock(story, place, true);
}

static int multi(struct story *story, const char *place)
{
    const struct request ops[] = {
        {.kind = OP_CHECK, .check = {.at = story_at("team/in"), .version = NO_VERSION_CHECK}},
        {.kind = OP_DELETE, .delete = {.at = story_at(below(place, "f")), .version = NO_VERSION_CHECK}}};
    return story_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, 2}});
}

static int grant_another(struct story *story, const char *place)
{
    return grant(story, "another", itself(place), false, key(0));
}

static int revoke_another(struct story *story, const char *place)
{
    (void)place;
    return revoke(story, "writer") == ERR_BUSY ? ERR_NOT_PERMITTED : story->result.code;
}

static int rekey_another(struct story *story, const char *place)
{
    (void)place;
    return rekey(story, "reader", key(0));
}

/* For each principal the answers inside, at the border, outside and at the root.
 *   + done   - ACCESS   p NOT_PERMITTED   n NO_NODE   b BUSY: the root   i INVALID: into itself   c NOT_EMPTY */
static const struct row {
    const char *name;
    int (*ask)(struct story *story, const char *place);
    const char *answers[PRINCIPALS]; /* mount, reader, writer, user, revoked */
} table[] = {
    {"create", create, {"++++", "----", "++--", "+---", "----"}},
    {"create below nothing", create_below, {"nnnn", "nn--", "nn--", "nn--", "----"}},
    {"delete", delete_file, {"++++", "----", "++--", "+---", "----"}},
    {"delete itself", delete_itself, {"cccb", "----", "c---", "----", "----"}},
    {"write", write_file, {"++++", "----", "++--", "----", "----"}},
    {"write itself", write_itself, {"++++", "----", "++--", "+---", "----"}},
    {"chmod itself", change_mode, {"++++", "----", "++--", "+---", "----"}},
    {"touch", touch, {"++++", "----", "++--", "----", "----"}},
    {"setxattr", set_xattr, {"++++", "----", "++--", "----", "----"}},
    {"removexattr", remove_xattr, {"xxxx", "----", "xx--", "----", "----"}},
    {"policy", set_policy, {"++++", "----", "++--", "+---", "----"}},
    {"quota", set_quota, {"++++", "----", "+---", "+---", "----"}},
    {"check", check, {"++++", "++--", "++--", "++--", "----"}},
    {"check that none is there", check_none, {"++++", "++--", "++--", "++--", "----"}},
    {"move from there", move_out, {"++++", "----", "++--", "+---", "----"}},
    {"move there", move_in, {"++++", "----", "++--", "+---", "----"}},
    {"replace there", replace, {"++++", "----", "++--", "+---", "----"}},
    {"move itself", move_itself, {"ii+b", "----", "i---", "----", "----"}},
    {"exchange", exchange, {"++++", "----", "++--", "+---", "----"}},
    {"link from there", link_from, {"++++", "----", "++--", "----", "----"}},
    {"link there", link_to, {"++++", "----", "++--", "----", "----"}},
    {"ACL list", set_acl, {"++++", "----", "++--", "+---", "----"}},
    {"restore", restore, {"++++", "----", "++--", "+---", "----"}},
    {"shared lock", lock_shared, {"++++", "++--", "++--", "++--", "----"}},
    {"exclusive lock", lock_exclusive, {"++++", "----", "++--", "++--", "----"}},
    {"multi", multi, {"++++", "----", "++--", "+---", "----"}},
    {"grant", grant_another, {"++++", "pppp", "pppp", "pppp", "pppp"}},
    {"revoke", revoke_another, {"++++", "pppp", "pppp", "pppp", "pppp"}},
    {"rekey", rekey_another, {"++++", "pppp", "pppp", "pppp", "pppp"}},
};

static char letter_of(int code)
{
    switch (code) {
    case ERR_OK:
        return '+';
    case ERR_ACCESS:
        return '-';
    case ERR_NOT_PERMITTED:
        return 'p';
    case ERR_NO_NODE:
        return 'n';
    case ERR_BUSY:
        return 'b';
    case ERR_INVALID:
        return 'i';
    case ERR_NOT_EMPTY:
        return 'c';
    default:
        return code == ERR_NO_XATTR ? 'x' : '?';
    }
}

static void test_table(void **unused)
{
    (void)unused;
    size_t wrong = 0;
    for (const struct row *row = table; row < table + sizeof table / sizeof *table; row++)
        for (size_t who = 0; who < PRINCIPALS; who++) {
            char answers[PLACES + 1] = "";
            for (size_t place = 0; place < PLACES; place++) {
                uint64_t sessions[PRINCIPALS];
                struct story *story = world_new(sessions);
                uint64_t nodes = state_nodes(story->state);
                story->session = sessions[who];
                answers[place] = letter_of(row->ask(story, places[place]));
                assert_true(answers[place] == '+' || state_nodes(story->state) == nodes);
                story_free(story);
            }
            if (strcmp(answers, row->answers[who]) != 0) {
                print_message("%s by %s: %s, not %s\n", row->name, names[who], answers, row->answers[who]);
                wrong++;
            }
        }
    assert_int_equal(wrong, 0);
}

/* --- reading --- */

static bool may_read(const struct story *story, const char *principal, const char *path)
{
    int code;
    const struct node *node = state_find(story->state, story_at(path), &code);
    return principal_may_read(story->state, principal_named(story, principal), node);
}

static void test_reading(void **unused)
{
    (void)unused;
    uint64_t sessions[PRINCIPALS];
    struct story *story = world_new(sessions);
    assert_true(may_read(story, "reader", "team") && may_read(story, "reader", "team/in/f"));
    assert_false(may_read(story, "reader", "") || may_read(story, "reader", "other/f") ||
                 may_read(story, "reader", "f"));
    assert_int_equal(set_attr(story, "team/in/f", ATTR_MODE, 0600, 0), ERR_OK);
    assert_true(may_read(story, "writer", "team/in/f"));
    assert_false(may_read(story, "user", "team/in/f"));
    assert_int_equal(set_attr(story, "team", ATTR_MODE, 0700, 0), ERR_OK);
    assert_false(may_read(story, "user", "team/in/d")); /* it may not search the way there */
    assert_true(principal_may_all(story->state, PRINCIPAL_MOUNT) && principal_may_all(story->state, PRINCIPAL_REPLICA));
    assert_false(principal_may_all(story->state, principal_named(story, "writer")));
    assert_false(principal_may_all(story->state, 999999));
    story_reload(story);
    assert_true(may_read(story, "reader", "team/in/d"));
    story_free(story);
}

/* --- what moves, what was guessed, what has several names --- */

static void test_moves(void **unused)
{
    (void)unused;
    uint64_t sessions[PRINCIPALS];
    struct story *story = world_new(sessions);
    uint64_t admin = story->session;
    assert_int_equal(story_rename(story, "team", "renamed"), ERR_OK); /* the grant goes with it */
    assert_true(may_read(story, "reader", "renamed/in/f"));
    assert_int_equal(story_rename(story, "renamed/in", "other/in"), ERR_OK);
    story->session = sessions[WRITER];
    assert_int_equal(story_write(story, "other/in/f", "x"), ERR_ACCESS);
    assert_int_equal(story_make(story, "renamed/mine", KIND_FILE), ERR_OK);
    story->session = admin;
    assert_int_equal(story_link(story, "other/in/f", "renamed/f2"), ERR_OK); /* by this name it is theirs, too */
    story->session = sessions[WRITER];
    assert_int_equal(story_write(story, "renamed/f2", "x"), ERR_OK);
    story_free(story);
}

static void test_guessed_ids(void **unused)
{
    (void)unused;
    uint64_t sessions[PRINCIPALS];
    struct story *story = world_new(sessions);
    uint64_t last = story_stat(story, "d").id + 2, written = 0;
    story->session = sessions[WRITER];
    for (uint64_t id = 1; id <= last; id++) {
        const struct edit edit = {.kind = EDIT_APPEND, .data = word("mine")};
        const struct op_write op = {.at = {.id = id}, .version = NO_VERSION_CHECK, .edits = &edit, .count = 1};
        int code = story_apply(story, (struct request){.kind = OP_WRITE, .write = op});
        written += code == ERR_OK;
        assert_true(code == ERR_OK || code == ERR_ACCESS || state_node(story->state, id) == NULL);
    }
    assert_int_equal(written, 6); /* team and in, each with f and d */
    assert_string_equal(story_text(story, "other/f"), "");
    story_free(story);
}

/* --- grants that change --- */

static void test_changes(void **unused)
{
    (void)unused;
    uint64_t sessions[PRINCIPALS];
    struct story *story = world_new(sessions);
    uint64_t admin = story->session;
    assert_int_equal(grant(story, "reader", "team/in", true, (struct bytes){0}), ERR_OK); /* more, further down */
    story->session = sessions[READER];
    assert_int_equal(story_write(story, "team/in/f", "x"), ERR_OK);
    assert_int_equal(story_write(story, "team/f", "x"), ERR_ACCESS);
    story->session = admin;
    struct op_revoke part = {word("reader"), story_at("team")};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_REVOKE, .revoke = part}), ERR_OK);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_REVOKE, .revoke = part}), ERR_NO_NODE);
    assert_true(may_read(story, "reader", "team/in/f"));
    assert_false(may_read(story, "reader", "team/f"));
    assert_int_equal(grant(story, "new", "team", true, (struct bytes){0}), ERR_NO_NODE); /* it has no key */
    assert_int_equal(grant(story, "new", "team", true, key(READER)), ERR_EXISTS);        /* another's */
    assert_int_equal(grant(story, "reader", "team", true, key(0)), ERR_EXISTS);          /* it has one */
    assert_int_equal(grant(story, "reader", "team/f", true, (struct bytes){0}), ERR_NOT_DIR);
    assert_int_equal(grant(story, "a/b", "team", true, key(0)), ERR_INVALID);
    assert_int_equal(grant(story, "replica", "team", true, key(0)), ERR_INVALID);
    story_free(story);
}

/* Who holds mount.key is narrowed by somebody else: by who has replica.key. */
static void test_mount_narrowed(void **unused)
{
    (void)unused;
    uint64_t sessions[PRINCIPALS];
    struct story *story = world_new(sessions);
    assert_int_equal(grant(story, "mount", "other", true, (struct bytes){0}), ERR_BUSY);
    assert_int_equal(revoke(story, "mount"), ERR_BUSY);
    uint64_t admin = session_of(story, PRINCIPAL_REPLICA, 99);
    assert_int_equal(grant(story, "mount", "other", true, (struct bytes){0}), ERR_OK);
    story->session = sessions[MOUNT];
    assert_int_equal(story_write(story, "other/f", "x"), ERR_OK);
    assert_int_equal(story_write(story, "team/f", "x"), ERR_ACCESS);
    assert_int_equal(grant(story, "reader", "other", true, (struct bytes){0}), ERR_NOT_PERMITTED);
    story->session = admin;
    assert_int_equal(grant(story, "mount", "", true, (struct bytes){0}), ERR_OK);
    story->session = sessions[MOUNT];
    assert_int_equal(story_write(story, "team/f", "x"), ERR_OK);
    story->session = admin;
    assert_int_equal(revoke(story, "mount"), ERR_OK);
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
    return state_principal_key(story->state, principal_key_name(keys[index]), &principal, whole) ? principal : 0;
}

static void test_keys(void **unused)
{
    (void)unused;
    uint64_t sessions[PRINCIPALS];
    struct principal_info info;
    struct story *story = world_new(sessions);
    uint64_t writer = principal_named(story, "writer");
    assert_int_equal(rekey(story, "writer", key(0)), ERR_OK);
    assert_true(owner_of(story, WRITER) == writer && owner_of(story, 0) == writer); /* both, for a while */
    assert_int_equal(rekey(story, "writer", key(REVOKED)), ERR_TOO_MANY);
    assert_int_equal(rekey(story, "writer", (struct bytes){0}), ERR_OK);
    assert_true(owner_of(story, WRITER) == 0 && owner_of(story, 0) == writer);
    story_reload(story);
    assert_int_equal(owner_of(story, 0), writer);

    assert_int_equal(rekey(story, "mount", (struct bytes){0}), ERR_NO_NODE); /* it would be left with none */
    assert_int_equal(rekey(story, "mount", key(REVOKED)), ERR_OK);
    assert_true(state_principal(story->state, PRINCIPAL_MOUNT, &info) && !info.ended && info.whole);
    assert_int_equal(rekey(story, "mount", (struct bytes){0}), ERR_OK);
    assert_true(state_principal(story->state, PRINCIPAL_MOUNT, &info) && info.ended && info.whole);
    assert_int_equal(story_make(story, "still", KIND_FILE), ERR_OK);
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
    return below(name, "");
}

/* What the grants say, told once more in the simplest way. */
static bool is_within(const struct story *story, const char *team, uint64_t id)
{
    struct principal_info info;
    bool there = state_principal(story->state, principal_named(story, team), &info);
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

/* All that a team's request has led to is in its own directories. */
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
        return set_attr(story, path, ATTR_MODE, 0755, 0);
    case 5:
        return set_policy(story, below(path, "/"));
    default:
        return story_make(story, path, KIND_DIRECTORY);
    }
}

static void change_grants(struct story *story, uint64_t *random, const char *team)
{
    struct op_revoke part = {word(team), story_at(some_path(random))};
    if (chance(random, 3) == 0)
        story_apply(story, (struct request){.kind = OP_REVOKE, .revoke = part});
    else
        grant(story, team, some_path(random), chance(random, 2) == 0, (struct bytes){0});
}

static void run_by_chance(uint64_t seed, unsigned done[2])
{
    static const char *const teams[TEAMS] = {"one", "two", "three"};
    uint64_t random = 0x9e3779b97f4a7c15u * seed, sessions[TEAMS];
    struct story *story = story_new();
    story_version(story, STATE_VERSION);
    uint64_t admin = story_session(story, 200);
    for (int i = 0; i < TEAMS; i++) {
        assert_int_equal(story_make(story, below("", (const char *const[]){"a", "b", "c"}[i]), KIND_DIRECTORY), ERR_OK);
        assert_int_equal(grant(story, teams[i], (const char *const[]){"a", "b", "c"}[i], true, key((uint8_t)i)),
                         ERR_OK);
        sessions[i] = session_of(story, principal_named(story, teams[i]), (uint8_t)(i + 1));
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
    for (uint64_t seed = 1; seed <= RUNS; seed++)
        run_by_chance(seed, done);
    print_message("%u requests of teams were carried out, %u refused\n", done[1], done[0]);
    assert_true(done[0] > RUNS * 10 && done[1] > RUNS * 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_table),       cmocka_unit_test(test_reading),   cmocka_unit_test(test_moves),
        cmocka_unit_test(test_guessed_ids), cmocka_unit_test(test_changes),   cmocka_unit_test(test_mount_narrowed),
        cmocka_unit_test(test_keys),        cmocka_unit_test(test_by_chance),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
