/* A table of what grants allow. Each kind of principal tries every operation inside a granted directory, in that
 * directory itself, outside it, and in the root. test_grants_names.c adds hard links, lifetimes and clients. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/support/grant_world.h"

/* --- the operations: each asked of a place --- */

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
    return story_make(story, world_path(place, "new"), KIND_FILE);
}

static int create_below(struct story *story, const char *place)
{
    return story_make(story, world_path(place, "none/new"), KIND_FILE);
}

static int delete_file(struct story *story, const char *place)
{
    return story_delete(story, world_path(place, "f"));
}

static int delete_itself(struct story *story, const char *place)
{
    struct op_delete op = {.at = story_at(itself(place)), .version = NO_VERSION_CHECK};
    return story_apply(story, (struct request){.kind = OP_DELETE, .delete = op});
}

static int write_file(struct story *story, const char *place)
{
    return story_write(story, world_path(place, "f"), "x");
}

static int write_itself(struct story *story, const char *place)
{
    return story_write(story, itself(place), "x");
}

static int change_mode(struct story *story, const char *place)
{
    return story_set_attr(story, itself(place), ATTR_MODE, 0755, 0);
}

static int touch(struct story *story, const char *place)
{
    return story_set_attr(story, world_path(place, "f"), ATTR_MTIME_NOW, 0, 0);
}

static int set_xattr(struct story *story, const char *place)
{
    struct op_xattr op = {
        .at = story_at(world_path(place, "f")), .name = bytes_of_text("user.a"), .value = bytes_of_text("1")};
    return story_apply(story, (struct request){.kind = OP_SET_XATTR, .xattr = op});
}

static int remove_xattr(struct story *story, const char *place)
{
    struct op_xattr op = {.at = story_at(world_path(place, "f")), .name = bytes_of_text("user.a")};
    return story_apply(story, (struct request){.kind = OP_REMOVE_XATTR, .xattr = op});
}

static int set_policy(struct story *story, const char *place)
{
    struct op_set_policy op = {story_at(itself(place)), bytes_of_text("{owner}")};
    return story_apply(story, (struct request){.kind = OP_SET_POLICY, .set_policy = op});
}

static int set_quota(struct story *story, const char *place)
{
    return story_quota(story, itself(place), 1000000, 1000);
}

static int check(struct story *story, const char *place)
{
    struct op_check op = {.at = story_at(world_path(place, "f")), .version = NO_VERSION_CHECK};
    return story_apply(story, (struct request){.kind = OP_CHECK, .check = op});
}

static int check_none(struct story *story, const char *place)
{
    struct op_check op = {
        .at = story_at(world_path(place, "none")), .version = NO_VERSION_CHECK, .must_not_exist = true};
    return story_apply(story, (struct request){.kind = OP_CHECK, .check = op});
}

static int move_out(struct story *story, const char *place)
{
    return story_rename(story, world_path(place, "f"), "team/in/moved");
}

static int move_in(struct story *story, const char *place)
{
    return story_rename(story, "team/in/d", world_path(place, "moved"));
}

static int replace(struct story *story, const char *place)
{
    return story_rename(story, "team/in/f", world_path(place, "f"));
}

static int move_itself(struct story *story, const char *place)
{
    return story_rename(story, itself(place), "team/in/d/moved");
}

static int exchange(struct story *story, const char *place)
{
    struct op_rename op = {.from = story_at("team/in/d"), .to = story_at(world_path(place, "f")), .flag = RENAME_SWAP};
    return story_apply(story, (struct request){.kind = OP_RENAME, .rename = op});
}

static int link_from(struct story *story, const char *place)
{
    return story_link(story, world_path(place, "f"), "team/in/linked");
}

static int link_to(struct story *story, const char *place)
{
    return story_link(story, "team/in/f", world_path(place, "linked"));
}

static int set_acl(struct story *story, const char *place)
{
    struct op_set_acl op = {.at = story_at(itself(place)), .aversion = NO_VERSION_CHECK};
    return story_apply(story, (struct request){.kind = OP_SET_ACL, .set_acl = op});
}

static int restore(struct story *story, const char *place)
{
    struct op_restore op = {
        .create = {.at = story_at(world_path(place, "new")), .kind = KIND_DIRECTORY, .any_kind = true}};
    return story_apply(story, (struct request){.kind = OP_RESTORE, .restore = op});
}

static int lock(struct story *story, const char *place, bool exclusive)
{
    struct op_lock op = {.id = story_stat(story, world_path(place, "f")).id,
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
        {.kind = OP_DELETE, .delete = {.at = story_at(world_path(place, "f")), .version = NO_VERSION_CHECK}}};
    return story_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, 2}});
}

static int grant_another(struct story *story, const char *place)
{
    return story_grant(story, "another", itself(place), false, world_key(0));
}

static int revoke_another(struct story *story, const char *place)
{
    (void)place;
    return story_revoke(story, "writer") == ERR_BUSY ? ERR_NOT_PERMITTED : story->result.code;
}

static int rekey_another(struct story *story, const char *place)
{
    (void)place;
    return story_rekey(story, "reader", world_key(0));
}

/* The columns are mount, reader, writer, user and revoked. The letters are: inside the grant, at its border, outside
 * it, and in the root. */
static const struct world_row table[] = {
    {"create", create, {"++++", "----", "++--", "+---", "----"}, NULL},
    {"create below nothing", create_below, {"nnnn", "nn--", "nn--", "nn--", "----"}, NULL},
    {"delete", delete_file, {"++++", "----", "++--", "+---", "----"}, NULL},
    {"delete itself", delete_itself, {"cccb", "----", "c---", "----", "----"}, NULL},
    {"write", write_file, {"++++", "----", "++--", "----", "----"}, NULL},
    {"write itself", write_itself, {"++++", "----", "++--", "+---", "----"}, NULL},
    {"chmod itself", change_mode, {"++++", "----", "++--", "+---", "----"}, NULL},
    {"touch", touch, {"++++", "----", "++--", "----", "----"}, NULL},
    {"setxattr", set_xattr, {"++++", "----", "++--", "----", "----"}, NULL},
    {"removexattr", remove_xattr, {"xxxx", "----", "xx--", "----", "----"}, NULL},
    {"policy", set_policy, {"++++", "----", "++--", "+---", "----"}, NULL},
    {"quota", set_quota, {"++++", "----", "+---", "+---", "----"}, NULL},
    {"check", check, {"++++", "++--", "++--", "++--", "----"}, NULL},
    {"check that none is there", check_none, {"++++", "++--", "++--", "++--", "----"}, NULL},
    {"move from there", move_out, {"++++", "----", "++--", "+---", "----"}, NULL},
    {"move there", move_in, {"++++", "----", "++--", "+---", "----"}, NULL},
    {"replace there", replace, {"++++", "----", "++--", "+---", "----"}, NULL},
    {"move itself", move_itself, {"ii+b", "----", "i---", "----", "----"}, NULL},
    {"exchange", exchange, {"++++", "----", "++--", "+---", "----"}, NULL},
    {"link from there", link_from, {"++++", "----", "++--", "----", "----"}, NULL},
    {"link there", link_to, {"++++", "----", "++--", "----", "----"}, NULL},
    {"ACL list", set_acl, {"++++", "----", "++--", "+---", "----"}, NULL},
    {"restore", restore, {"++++", "----", "++--", "+---", "----"}, NULL},
    {"shared lock", lock_shared, {"++++", "++--", "++--", "++--", "----"}, NULL},
    {"exclusive lock", lock_exclusive, {"++++", "----", "++--", "++--", "----"}, NULL},
    {"multi", multi, {"++++", "----", "++--", "+---", "----"}, NULL},
    {"grant", grant_another, {"++++", "pppp", "pppp", "pppp", "pppp"}, NULL},
    {"revoke", revoke_another, {"++++", "pppp", "pppp", "pppp", "pppp"}, NULL},
    {"rekey", rekey_another, {"++++", "pppp", "pppp", "pppp", "pppp"}, NULL},
};

static void test_table(void **unused)
{
    (void)unused;
    world_check(table, sizeof table / sizeof *table, MOUNT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_table)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
