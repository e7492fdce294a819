#include "tests/support/grant_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/access/access.h"
#include "replica/state/principal.h"

static const uint8_t keys[][PRINCIPAL_KEY_BYTES] = {{9, 1}, {9, 2}, {9, 3}, {9, 4}, {9, 5}};

struct bytes world_key(size_t index)
{
    return (struct bytes){keys[index], PRINCIPAL_KEY_BYTES};
}

int story_grant(struct story *story, const char *name, const char *path, bool write, struct bytes new_key)
{
    struct op_grant op = {.name = bytes_of_text(name), .at = story_at(path), .write = write, .key = new_key};
    return story_apply(story, (struct request){.kind = OP_GRANT, .grant = op});
}

int story_revoke(struct story *story, const char *name)
{
    return story_apply(story, (struct request){.kind = OP_REVOKE, .revoke = {.name = bytes_of_text(name)}});
}

int story_rekey(struct story *story, const char *name, struct bytes new_key)
{
    return story_apply(story,
                       (struct request){.kind = OP_REKEY, .rekey = {.name = bytes_of_text(name), .key = new_key}});
}

uint64_t story_principal(const struct story *story, const char *name)
{
    struct principal_info info;
    size_t index = 0;
    while (state_next_principal(story->state, &index, &info))
        if (strcmp(info.name, name) == 0)
            return info.id;
    fail_msg("no principal %s", name);
    return 0;
}

static uint64_t open_session(struct story *story, uint64_t principal, uint8_t nonce, struct bytes ids)
{
    struct request request = {.kind = OP_CREATE_SESSION};
    request.create_session = (struct op_create_session){
        .nonce = {nonce}, .timeout_ms = 10000, .host = {"host", 4}, .principal = principal, .ids = ids};
    story->session = 0;
    assert_int_equal(story_apply(story, request), ERR_OK);
    return story->session = story->result.id;
}

uint64_t story_session_of(struct story *story, uint64_t principal, uint8_t nonce)
{
    return open_session(story, principal, nonce, (struct bytes){0});
}

int story_set_attr(struct story *story, const char *path, uint32_t mask, uint32_t mode, uint32_t owner)
{
    struct op_set_attr op = {story_at(path), NO_VERSION_CHECK, mask, mode, owner, owner, 0, 0, 0};
    return story_apply(story, (struct request){.kind = OP_SET_ATTR, .set_attr = op});
}

/* --- the world --- */

enum { PLACES = 4 };
static const char *const places[PLACES] = {"team/in/", "team/", "other/", ""};
static const char *const names[ASKERS] = {"mount",   "reader",    "writer", "user",
                                          "revoked", "anonymous", "guest",  "member"};

const char *world_path(const char *place, const char *name)
{
    static char paths[4][64];
    static size_t next;
    char *path = paths[next++ % 4];
    snprintf(path, sizeof paths[0], "%s%s", place, name);
    return path;
}

const char *world_own_path(int asker)
{
    return world_path("spare/", names[asker]);
}

static void furnish(struct story *story, const char *place)
{
    char path[64];
    snprintf(path, sizeof path, "%sf", place);
    assert_int_equal(story_make(story, path, KIND_FILE), ERR_OK);
    snprintf(path, sizeof path, "%sd", place);
    assert_int_equal(story_make(story, path, KIND_DIRECTORY), ERR_OK);
}

static void make_tree(struct story *story)
{
    const char *const directories[] = {"team", "other", "team/in", "spare"};
    for (size_t i = 0; i < sizeof directories / sizeof *directories; i++) {
        assert_int_equal(story_make(story, directories[i], KIND_DIRECTORY), ERR_OK);
        assert_int_equal(story_set_attr(story, directories[i], ATTR_MODE, 0755, 0), ERR_OK);
    }
    for (size_t i = 0; i < PLACES; i++)
        furnish(story, places[i]);
    assert_int_equal(story_set_attr(story, "team/in", ATTR_UID | ATTR_GID, 0, 500), ERR_OK);
    assert_int_equal(story_set_attr(story, "spare", ATTR_MODE, 0777, 0), ERR_OK);
    assert_int_equal(client_set_acl(story, "", acl_of("rwcda world:anyone"), 0), ERR_OK);
}

static void make_principals(struct story *story)
{
    struct op_grant as = {.name = bytes_of_text("user"),
                          .at = story_at("team"),
                          .write = true,
                          .fixed = true,
                          .uid = 500,
                          .gid = 500,
                          .key = world_key(USER)};
    assert_int_equal(story_grant(story, "reader", "team", false, world_key(READER)), ERR_OK);
    assert_int_equal(story_grant(story, "writer", "team", true, world_key(WRITER)), ERR_OK);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_GRANT, .grant = as}), ERR_OK);
    assert_int_equal(story_grant(story, "revoked", "", true, world_key(REVOKED)), ERR_OK);
    for (int i = READER; i <= USER; i++)
        assert_int_equal(story_grant(story, names[i], "spare", true, (struct bytes){0}), ERR_OK);
}

static uint64_t begin_asker(struct story *story, int asker)
{
    static const char id[] = "ip:10.0.0.1";
    const bool client = asker >= ANONYMOUS;
    const int acts_for = client ? asker - ANONYMOUS : asker;
    open_session(story, acts_for == MOUNT ? PRINCIPAL_MOUNT : story_principal(story, names[acts_for]),
                 (uint8_t)(asker + 1), (struct bytes){id, client ? sizeof id : 0});
    struct request request =
        client_create(world_own_path(asker), "x", client ? acl_of("rwcda world:anyone") : (struct bytes){0});
    request.create.any_kind = client;
    request.create.kind = client ? KIND_DIRECTORY : KIND_FILE;
    request.create.lifetime.ephemeral = true;
    assert_int_equal(story_apply(story, request), ERR_OK);
    return story->session;
}

struct story *world_new(uint64_t sessions[ASKERS])
{
    struct story *story = story_new();
    story_version(story, STATE_VERSION);
    const uint64_t admin = story_session(story, 200);
    make_tree(story);
    make_principals(story);
    for (int i = 0; i < ASKERS; i++)
        sessions[i] = begin_asker(story, i);
    story->session = admin;
    assert_int_equal(story_revoke(story, "revoked"), ERR_OK);
    for (int i = READER; i <= USER; i++) {
        const struct op_revoke spare = {bytes_of_text(names[i]), story_at("spare")};
        assert_int_equal(story_apply(story, (struct request){.kind = OP_REVOKE, .revoke = spare}), ERR_OK);
    }
    return story;
}

/* --- tables --- */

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
    case ERR_NOT_DIR:
        return 'd';
    default:
        return code == ERR_NO_XATTR ? 'x' : '?';
    }
}

static char answer_of(const struct world_row *row, int asker, const char *place)
{
    uint64_t sessions[ASKERS];
    struct story *story = world_new(sessions);
    if (row->prepare != NULL)
        assert_int_equal(row->prepare(story, place, asker), ERR_OK);
    const uint64_t nodes = state_nodes(story->state);
    story->session = sessions[asker];
    const char answer = letter_of(row->ask(story, place));
    assert_true(answer == '+' || state_nodes(story->state) == nodes);
    story_free(story);
    return answer;
}

void world_check(const struct world_row *rows, size_t count, int first_asker)
{
    size_t wrong = 0;
    for (const struct world_row *row = rows; row < rows + count; row++)
        for (int column = 0; column < WORLD_COLUMNS && row->answers[column] != NULL; column++) {
            const int asker = first_asker + column;
            char answers[PLACES + 1] = "";
            for (size_t place = 0; place < PLACES; place++)
                answers[place] = answer_of(row, asker, places[place]);
            if (strcmp(answers, row->answers[column]) != 0) {
                print_message("%s by %s: %s, not %s\n", row->name, names[asker], answers, row->answers[column]);
                wrong++;
            }
        }
    assert_int_equal(wrong, 0);
}
