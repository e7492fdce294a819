/* The table of who may do what, for hard links, lifetimes and ZooKeeper's clients. Each answer has a letter for each
 * place of grant_world.h: inside the grant, at its border, outside it, and in the root. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/access/access.h"
#include "replica/state/apply/apply.h"
#include "tests/support/grant_world.h"

#define COUNT(rows) (sizeof(rows) / sizeof *(rows))

/* --- what the administrator prepares --- */

/* The file's oldest name is in the place, and team/in/link is a later one. */
static int link_in(struct story *story, const char *place, int asker)
{
    (void)asker;
    assert_int_equal(story_set_attr(story, world_path(place, "f"), ATTR_MODE, 0666, 0), ERR_OK);
    return story_link(story, world_path(place, "f"), "team/in/link");
}

/* The file's oldest name is team/in/link, and it has a later one in the place. */
static int link_out(struct story *story, const char *place, int asker)
{
    (void)asker;
    assert_int_equal(story_make(story, "team/in/link", KIND_FILE), ERR_OK);
    return story_link(story, "team/in/link", world_path(place, "later"));
}

static int link_in_closed(struct story *story, const char *place, int asker)
{
    assert_int_equal(story_set_attr(story, "other", ATTR_MODE, 0700, 0), ERR_OK);
    return link_in(story, place, asker);
}

static int move_own(struct story *story, const char *place, int asker)
{
    return story_rename(story, world_own_path(asker), world_path(place, "new"));
}

static int move_anothers(struct story *story, const char *place, int asker)
{
    return move_own(story, place, asker == MEMBER ? GUEST : MEMBER);
}

static int set_mode(struct story *story, const char *place, uint32_t mode)
{
    char path[64];
    snprintf(path, sizeof path, "%.*s", *place == '\0' ? 0 : (int)strlen(place) - 1, place);
    return story_set_attr(story, path, ATTR_MODE, mode, 0);
}

static int open_up(struct story *story, const char *place, int asker)
{
    (void)asker;
    return set_mode(story, place, 0777);
}

static int make_sticky(struct story *story, const char *place, int asker)
{
    (void)asker;
    return set_mode(story, place, 01777);
}

static int close_up(struct story *story, const char *place, int asker)
{
    (void)asker;
    return set_mode(story, place, 0700);
}

static int move_anothers_to_sticky(struct story *story, const char *place, int asker)
{
    assert_int_equal(make_sticky(story, place, asker), ERR_OK);
    return move_anothers(story, place, asker);
}

static int link_anothers(struct story *story, const char *place, int asker)
{
    assert_int_equal(make_sticky(story, place, asker), ERR_OK);
    return story_link(story, world_own_path(asker == MEMBER ? GUEST : MEMBER), world_path(place, "new"));
}

/* --- what is asked --- */

static int rename_link(struct story *story, struct lifetime lifetime, struct host_user user)
{
    const struct op_rename op = {
        .from = story_at("team/in/link"), .to = story_at("team/in/link"), .lifetime = lifetime, .user = user};
    return story_apply(story, (struct request){.kind = OP_RENAME, .rename = op});
}

static int give_ttl(struct story *story, const char *place)
{
    (void)place;
    return rename_link(story, (struct lifetime){.ttl_ms = 1000}, (struct host_user){0});
}

static int make_ephemeral(struct story *story, const char *place)
{
    (void)place;
    return rename_link(story, (struct lifetime){.ephemeral = true}, (struct host_user){0});
}

static int give_ttl_as_user(struct story *story, const char *place)
{
    (void)place;
    return rename_link(story, (struct lifetime){.ttl_ms = 1000},
                       (struct host_user){.root = ROOT_ID, .uid = 500, .gid = 500});
}

static int give_ttl_below_team(struct story *story, const char *place)
{
    (void)place;
    return rename_link(story, (struct lifetime){.ttl_ms = 1000},
                       (struct host_user){.root = story_stat(story, "team").id});
}

static int move_link(struct story *story, const char *place)
{
    (void)place;
    return story_rename(story, "team/in/link", "team/in/moved");
}

static int write_link(struct story *story, const char *place)
{
    (void)place;
    return story_write(story, "team/in/link", "x");
}

static int delete_by_id(struct story *story, const char *path, enum delete_type type)
{
    const struct op_delete op = {.at = {.id = story_stat(story, path).id}, .type = type, .version = NO_VERSION_CHECK};
    return story_apply(story, (struct request){.kind = OP_DELETE, .delete = op});
}

static int delete_all_names(struct story *story, const char *place)
{
    (void)place;
    return delete_by_id(story, "team/in/link", DELETE_ANY);
}

static int delete_if_owned(struct story *story, const char *place)
{
    return delete_by_id(story, world_path(place, "new"), DELETE_OWNED);
}

static int delete_new_by_id(struct story *story, const char *place)
{
    return delete_by_id(story, world_path(place, "new"), DELETE_ANY);
}

static int delete_new(struct story *story, const char *place)
{
    return story_delete(story, world_path(place, "new"));
}

static int delete_file(struct story *story, const char *place)
{
    return story_delete(story, world_path(place, "f"));
}

static int delete_directory(struct story *story, const char *place)
{
    return story_delete(story, world_path(place, "d"));
}

static int write_new(struct story *story, const char *place)
{
    return story_write(story, world_path(place, "new"), "x");
}

static int write_file(struct story *story, const char *place)
{
    return story_write(story, world_path(place, "f"), "x");
}

static int check_file(struct story *story, const char *place)
{
    const struct op_check op = {.at = story_at(world_path(place, "f")), .version = NO_VERSION_CHECK};
    return story_apply(story, (struct request){.kind = OP_CHECK, .check = op});
}

static int create_below_file(struct story *story, const char *place)
{
    return story_make(story, world_path(place, "f/new"), KIND_FILE);
}

/* The request claims to come from root. Returns ERR_OK if root's file has inherited the ACL list. */
static int hand_to_clients(struct story *story, const char *place)
{
    const char *znode = world_path(place, "new");
    const struct op_rename op = {.from = story_at("team/in/f"), .to = story_at(znode), .user = {.root = ROOT_ID}};
    const int code = story_apply(story, (struct request){.kind = OP_RENAME, .rename = op});
    if (code != ERR_OK || story_acl(story, znode)[0] != '\0')
        return code;
    assert_int_equal(story_make(story, "team/in/f", KIND_FILE), ERR_OK); /* A refusal keeps the number of znodes. */
    return ERR_NOT_PERMITTED;
}

static int create(struct story *story, const char *place)
{
    return client_make(story, world_path(place, "new"), "x");
}

static int read_file(struct story *story, const char *place)
{
    int code;
    const struct node *name = state_find(story->state, story_at(world_path(place, "f")), &code);
    return access_allows(story->state, name, story->session, ACL_READ) ? ERR_OK : ERR_ACCESS;
}

/* --- the tables --- */

/* The columns are mount, reader, writer, user and revoked. The file's other name is in the place. */
static void test_hard_links(void **unused)
{
    (void)unused;
    static const struct world_row rows[] = {
        {"a TTL by the later name", give_ttl, {"++++", "----", "++--", "+---", "----"}, link_in},
        {"a TTL by the oldest name", give_ttl, {"++++", "----", "++--", "+---", "----"}, link_out},
        {"making it ephemeral", make_ephemeral, {"++++", "----", "++--", "+---", "----"}, link_in},
        {"a TTL by a host's user", give_ttl_as_user, {"+---", "----", "+---", "+---", "----"}, link_in},
        {"a TTL in a mount of team", give_ttl_below_team, {"++--", "----", "++--", "+---", "----"}, link_in},
        {"a move without a lifetime", move_link, {"++++", "----", "++++", "++++", "----"}, link_in},
        {"delete by id, the oldest name there", delete_all_names, {"++++", "----", "++--", "+---", "----"}, link_in},
        {"delete by id, a later name there", delete_all_names, {"++++", "----", "++--", "+---", "----"}, link_out},
        {"write by the granted name", write_link, {"++++", "----", "++++", "++++", "----"}, link_in},
        {"write by the other name", write_file, {"++++", "----", "++--", "++--", "----"}, link_in},
        {"check the other name", check_file, {"++++", "++--", "++--", "++--", "----"}, link_in},
        {"create below the other name", create_below_file, {"dddd", "dd--", "dd--", "dd--", "----"}, link_in},
    };
    world_check(rows, COUNT(rows), MOUNT);
}

/* The columns are mount, reader, writer, user and revoked. An ephemeral was moved to the place. */
static void test_ephemerals(void **unused)
{
    (void)unused;
    static const struct world_row rows[] = {
        {"delete one's own", delete_new, {"++++", "++++", "++++", "++++", "++++"}, move_own},
        {"delete one's own by id", delete_new_by_id, {"++++", "++++", "++++", "++++", "++++"}, move_own},
        {"delete one's own if owned", delete_if_owned, {"++++", "++++", "++++", "++++", "++++"}, move_own},
        {"write one's own", write_new, {"++++", "----", "++--", "++--", "----"}, move_own},
        {"delete another's", delete_new, {"++++", "----", "++--", "+---", "----"}, move_anothers},
        {"replace a client's and inherit", hand_to_clients, {"++++", "----", "++--", "p---", "----"}, move_anothers},
        {"delete another's if owned", delete_if_owned, {"nnnn", "nnnn", "nnnn", "nnnn", "nnnn"}, move_anothers},
    };
    world_check(rows, COUNT(rows), MOUNT);
}

/* Anonymous, guest, member. */
static void test_clients(void **unused)
{
    (void)unused;
    static const struct world_row rows[] = {
        {"create", create, {"---+", "----", "----"}, NULL},
        {"create under mode 1777", create, {"++++", "----", "++--"}, make_sticky},
        {"read a mount's file", read_file, {"++++", "++--", "++--"}, NULL},
        {"read it under mode 0700", read_file, {"----", "----", "----"}, close_up},
        {"delete a mount's file", delete_file, {"----", "----", "----"}, NULL},
        {"delete a mount's directory", delete_directory, {"----", "----", "----"}, NULL},
        {"delete a mount's file under mode 0777", delete_file, {"++++", "----", "++--"}, open_up},
        {"delete a mount's file under mode 1777", delete_file, {"----", "----", "----"}, make_sticky},
        {"delete a client's znode", delete_new, {"---+", "----", "----"}, move_anothers},
        {"delete a client's znode under mode 1777", delete_new, {"++++", "----", "++--"}, move_anothers_to_sticky},
        {"delete a mount's link to it", delete_new, {"----", "----", "----"}, link_anothers},
        {"delete one's own ephemeral", delete_new, {"++++", "++++", "++++"}, move_own},
        {"read by another name", read_file, {"++-+", "++--", "++--"}, link_in_closed},
        {"write by another name", write_file, {"++-+", "----", "++--"}, link_in_closed},
        {"write by the open name", write_link, {"++++", "----", "++++"}, link_in_closed},
    };
    world_check(rows, COUNT(rows), ANONYMOUS);
}

/* --- the user of a mount --- */

static void test_modes_of_the_other_name(void **unused)
{
    (void)unused;
    static const uint8_t groups[] = {7, 0, 0, 0, 88, 2, 0, 0}; /* 7 and 600 */
    static const struct {
        uint32_t above, mode, owner, file_owner; /* the modes of `other` and of other/d, and who owns other/d */
        int code;
    } cases[] = {
        {0755, 0755, 500, 0, ERR_OK},     {0755, 0555, 500, 0, ERR_ACCESS}, {0755, 0770, 600, 0, ERR_OK},
        {0755, 0770, 601, 0, ERR_ACCESS}, {0755, 0707, 600, 0, ERR_ACCESS}, {0755, 0777, 0, 0, ERR_OK},
        {0700, 0777, 0, 0, ERR_ACCESS},   {0755, 0776, 0, 0, ERR_ACCESS},   {0755, 01777, 0, 0, ERR_ACCESS},
        {0755, 01777, 0, 500, ERR_OK},    {0755, 01777, 500, 0, ERR_OK},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        uint64_t sessions[ASKERS];
        struct story *story = world_new(sessions);
        story_link(story, "team/in/f", "team/in/link");
        story_link(story, "team/in/f", "other/d/third");
        story_set_attr(story, "other", ATTR_MODE, cases[i].above, 0);
        story_set_attr(story, "other/d", ATTR_MODE | ATTR_UID | ATTR_GID, cases[i].mode, cases[i].owner);
        story_set_attr(story, "team/in/f", ATTR_UID, 0, cases[i].file_owner);
        const struct host_user user = {ROOT_ID, 500, 500, {groups, sizeof groups}};
        if (rename_link(story, (struct lifetime){.ttl_ms = 1000}, user) != cases[i].code)
            fail_msg("case %zu gives %s", i, error_text(story->result.code));
        story_free(story);
    }
}

static void test_malformed_groups(void **unused)
{
    (void)unused;
    static const uint8_t groups[(LIMIT_USER_GROUPS + 1) * sizeof(uint32_t)];
    struct request request = {.kind = OP_RENAME, .rename = {.from = story_at("a"), .to = story_at("b")}};
    request.rename.user = (struct host_user){.root = ROOT_ID, .groups = {groups, sizeof groups}};
    assert_int_equal(request_check(&request), ERR_INVALID);
    request.rename.user.groups.len -= sizeof(uint32_t);
    assert_int_equal(request_check(&request), ERR_OK);
    request.rename.user.groups.len--;
    assert_int_equal(request_check(&request), ERR_INVALID);
}

static void test_unborn_file_out_of_reach(void **unused)
{
    (void)unused;
    uint64_t sessions[ASKERS];
    struct story *story = world_new(sessions);
    const struct op_create create = {.at = story_at("team/in/new"), .kind = KIND_FILE, .unborn = true};
    story->session = sessions[WRITER];
    assert_int_equal(story_apply(story, (struct request){.kind = OP_CREATE, .create = create}), ERR_OK);
    story->session = sessions[MOUNT];
    assert_int_equal(story_rename(story, "team/in", "other/in"), ERR_OK);
    story->session = sessions[WRITER];
    assert_int_equal(story_write(story, "other/in/new", "x"), ERR_ACCESS);
    assert_int_equal(delete_by_id(story, "other/in/new", DELETE_NOT_DIRECTORY), ERR_OK);
    story_free(story);
}

static void test_only_an_own_unborn_file_is_abandoned(void **unused)
{
    (void)unused;
    uint64_t sessions[ASKERS];
    struct story *story = world_new(sessions);
    const struct op_create create = {
        .at = story_at("team/in/new"), .kind = KIND_FILE, .unborn = true, .lifetime.ephemeral = true};
    story->session = sessions[WRITER];
    assert_int_equal(story_apply(story, (struct request){.kind = OP_CREATE, .create = create}), ERR_OK);
    story->session = sessions[MOUNT];
    assert_int_equal(delete_by_id(story, "team/in/new", DELETE_UNBORN), ERR_NO_NODE);
    story->session = sessions[WRITER];
    assert_int_equal(delete_by_id(story, "team/in/new", DELETE_UNBORN), ERR_OK);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_CREATE, .create = create}), ERR_OK);
    assert_int_equal(story_write(story, "team/in/new", ""), ERR_OK);
    assert_int_equal(delete_by_id(story, "team/in/new", DELETE_UNBORN), ERR_NO_NODE);
    story_free(story);
}

/* Logs of earlier versions must replay as they were applied. */
static void test_version_11_keeps_its_rules(void **unused)
{
    (void)unused;
    struct story *story = story_new();
    story_version(story, STATE_VERSION_NAME_RIGHTS - 1);
    story_session(story, 1);
    client_set_acl(story, "", acl_of("rwcda world:anyone"), 0);
    story_make(story, "f", KIND_FILE);
    assert_int_equal(delete_by_id(story, "f", DELETE_OWNED), ERR_INVALID);
    assert_int_equal(rename_link(story, (struct lifetime){0}, (struct host_user){.root = ROOT_ID}), ERR_INVALID);
    client_make(story, "znode", "x");
    assert_int_equal(story_rename(story, "f", "znode"), ERR_OK);
    assert_string_equal(story_acl(story, "znode"), "");
    client_session(story, 2, "ip:10.0.0.1");
    assert_int_equal(story_delete(story, "znode"), ERR_OK);
    story_free(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hard_links),
        cmocka_unit_test(test_ephemerals),
        cmocka_unit_test(test_clients),
        cmocka_unit_test(test_modes_of_the_other_name),
        cmocka_unit_test(test_malformed_groups),
        cmocka_unit_test(test_unborn_file_out_of_reach),
        cmocka_unit_test(test_only_an_own_unborn_file_is_abandoned),
        cmocka_unit_test(test_version_11_keeps_its_rules),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
