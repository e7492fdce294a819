/* The index of an ACL, and the cache of a deep directory's ancestors, must not change any result. Random ACLs are also
 * searched item by item. Random multis run on a deep tree and on a shallow twin. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/base/acl_index.h"
#include "replica/state/base/hash.h"
#include "tests/support/grant_world.h"

static unsigned roll(uint64_t *seed, unsigned sides)
{
    return (unsigned)(hash_mix(++*seed) % sides);
}

/* --- ACL lists --- */

static struct bytes random_id(uint64_t *seed, char id[64], bool may_be_network, struct bytes *scheme)
{
    const unsigned kind = roll(seed, 3), a = roll(seed, 4), b = roll(seed, 256);
    const int len = kind == 0   ? snprintf(id, 64, "user%u", b)
                    : kind == 1 ? snprintf(id, 64, "10.%u.0.%u", a, b)
                                : snprintf(id, 64, a == 0 ? "fd00:0::%x" : "fd00::%x", b);
    if (kind != 0 && may_be_network && roll(seed, 2) == 0) /* Some prefixes are too long to be valid. */
        snprintf(id + len, 64 - (size_t)len, "/%u", kind == 1 ? 12 + roll(seed, 23) : 119 + roll(seed, 12));
    *scheme = bytes_of_text(kind == 0 ? "sasl" : "ip");
    return bytes_of_text(id);
}

static bool search_allows(struct bytes acl, struct bytes all_ids, unsigned perms)
{
    struct bytes id;
    for (struct acl_item item; acl_next(&acl, &item);)
        for (struct bytes ids = all_ids; ids_next(&ids, &id);)
            if ((item.perms & perms) != 0 && id_matches(id, item.id))
                return true;
    return false;
}

static void the_index_of_a_list_agrees_with_a_search(void **unused)
{
    enum { ROUNDS = 3000 };
    uint64_t seed = 0, allowed = 0;
    (void)unused;
    for (int round = 0; round < ROUNDS; round++) {
        uint8_t acl[LIMIT_ACL_BYTES], ids[LIMIT_IDS_BYTES];
        size_t acl_len = 0, ids_len = 0;
        char text[64];
        struct bytes scheme;
        for (unsigned i = roll(&seed, round % 100 == 0 ? 2000 : 40) + 1; i > 0; i--) {
            const struct bytes id = random_id(&seed, text, true, &scheme);
            acl_add(acl, &acl_len, roll(&seed, ACL_ALL + 1), scheme, id);
        }
        if (roll(&seed, 20) == 0)
            acl_add(acl, &acl_len, ACL_READ, bytes_of_text("world"), bytes_of_text("anyone"));
        for (unsigned i = roll(&seed, 4) + 1; i > 0; i--) {
            const struct bytes id = random_id(&seed, text, i == 4, &scheme);
            assert_true(ids_add(ids, &ids_len, scheme, id));
        }
        struct blob *list = acl_blob_new((struct bytes){acl, acl_len});
        struct blob *client = ids_blob_new((struct bytes){ids, ids_len});
        const unsigned perms = 1u << roll(&seed, 5);
        assert_int_equal(acl_allows(list, client, perms), search_allows(blob_bytes(list), blob_bytes(client), perms));
        allowed += acl_allows(list, client, perms);
        blob_unref(list);
        blob_unref(client);
    }
    assert_in_range(allowed, ROUNDS / 10, ROUNDS * 9 / 10);
}

/* --- deep directories --- */

enum { PATH_BYTES = 512, MULTI_OPS = 6, PLACES = 14, SENDERS = 3, DEEP_FILL = 20 };

/* The places are the nodes of a binary tree of three levels. Inside each place is a chain of `fill` directories, and
 * the last of those has the files and the next places. */
struct twin {
    struct story *story;
    int fill;
    uint64_t senders[SENDERS], seed;
    char paths[2 * MULTI_OPS][PATH_BYTES];
    size_t next_path;
};

static int inside_of(const struct twin *twin, int place, char *to)
{
    if (place < 0)
        return 0;
    int len = inside_of(twin, place / 2 - 1, to);
    len += sprintf(to + len, "%c/", "ab"[place % 2]);
    for (int i = 0; i < twin->fill; i++)
        len += sprintf(to + len, "p/");
    return len;
}

/* Returns the path of a name inside a place. The place -1 is the root. */
static struct where name_in(struct twin *twin, int place, char name)
{
    char *path = twin->paths[twin->next_path++ % (2 * MULTI_OPS)];
    sprintf(path + inside_of(twin, place, path), "%c", name);
    return story_at(path);
}

static struct where place_at(struct twin *twin, int place)
{
    return name_in(twin, place / 2 - 1, "ab"[place % 2]);
}

static void twin_begin(struct twin *twin, int fill)
{
    *twin = (struct twin){.story = story_new(), .fill = fill};
    struct story *story = twin->story;
    story->changes.for_clients = true;
    story_version(story, STATE_VERSION);
    twin->senders[0] = story_session(story, 1);
    for (int place = 0; place < PLACES; place++) {
        struct request ops[1 + DEEP_FILL];
        char path[PATH_BYTES];
        const int len = inside_of(twin, place, path) - 1;
        for (int i = 0; i <= fill; i++)
            ops[i] = (struct request){.kind = OP_CREATE,
                                      .create = {.at = {ROOT_ID, {path, (size_t)(len - 2 * (fill - i))}},
                                                 .kind = KIND_DIRECTORY,
                                                 .mode = 0777}};
        assert_int_equal(story_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, (size_t)fill + 1}}), 0);
    }
    const struct op_grant grant = {.name = {"user", 4}, story_at("a"), true, true, 500, 500, world_key(USER)};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_GRANT, .grant = grant}), ERR_OK);
    twin->senders[1] = story_session_of(story, story_principal(story, "user"), 2);
    twin->senders[2] = client_session(story, 3, "ip:10.0.0.1");
}

/* Most operations of a multi are at its `home`. */
static struct request random_op(struct twin *twin, int home, bool is_admin)
{
    static const struct edit sizes[] = {{.kind = EDIT_TRUNCATE}, {.kind = EDIT_TRUNCATE, .offset = 30}};
    uint64_t *seed = &twin->seed;
    const int place = roll(seed, 4) == 0 ? (int)roll(seed, PLACES) : home, other = (int)roll(seed, PLACES);
    const unsigned kind = roll(seed, is_admin ? 12 : 6), choice = roll(seed, 8);
    const struct where file = name_in(twin, place, 'f');
    if (kind < 3)
        return (struct request){.kind = OP_CREATE,
                                .create = {.at = file,
                                           .kind = KIND_FILE,
                                           .mode = 0666,
                                           .data = {"data", 4},
                                           .lifetime = {.sequential = kind == 0},
                                           .open_existing = true}};
    if (kind == 3)
        return (struct request){.kind = OP_DELETE, .delete = {.at = file, .version = NO_VERSION_CHECK}};
    if (kind < 7)
        return (struct request){
            .kind = OP_WRITE,
            .write = {kind == 6 ? place_at(twin, other) : file, NO_VERSION_CHECK, &sizes[choice % 2], .count = 1}};
    if (kind == 7)
        return (struct request){.kind = OP_SET_QUOTA, .set_quota = {place_at(twin, other), choice * 50, 0}};
    if (kind == 8)
        return (struct request){.kind = OP_SET_ATTR,
                                .set_attr = {.at = place_at(twin, other),
                                             .mask = ATTR_MODE,
                                             .mode = choice == 0 ? 0700 : 0777,
                                             .aversion = NO_VERSION_CHECK}};
    if (kind == 9)
        return (struct request){.kind = OP_RENAME, .rename = {.from = file, .to = name_in(twin, other, 'f')}};
    const int cousin = place < 2 ? other % 2 : place < 6 ? 2 + other % 4 : 6 + other % 8;
    twin->next_path--;
    return (struct request){
        .kind = OP_RENAME,
        .rename = {.from = place_at(twin, place), .to = place_at(twin, cousin), .flag = RENAME_SWAP}};
}

static int random_multi(struct twin *twin)
{
    struct request ops[MULTI_OPS];
    const unsigned sender = roll(&twin->seed, SENDERS), count = 1 + roll(&twin->seed, MULTI_OPS);
    const int home = (int)roll(&twin->seed, PLACES);
    for (unsigned i = 0; i < count; i++)
        ops[i] = random_op(twin, home, sender == 0);
    twin->story->session = twin->senders[sender];
    return story_apply(twin->story, (struct request){.kind = OP_MULTI, .multi = {ops, count}});
}

/* story_apply also checks all subtree sums. */
static void a_deep_tree_answers_like_a_shallow_one(void **unused)
{
    static struct twin shallow, deep;
    int done = 0, over_quota = 0, forbidden = 0;
    (void)unused;
    twin_begin(&shallow, 1);
    twin_begin(&deep, DEEP_FILL);
    for (int round = 0; round < 1000; round++) {
        const int code = random_multi(&shallow);
        assert_int_equal(random_multi(&deep), code);
        assert_int_equal(deep.story->result.failed, shallow.story->result.failed);
        assert_int_equal(state_bytes(deep.story->state), state_bytes(shallow.story->state));
        done += code == ERR_OK;
        over_quota += code == ERR_QUOTA;
        forbidden += code == ERR_ACCESS;
    }
    assert_true(done > 100 && over_quota > 20 && forbidden > 20);
    story_free(shallow.story);
    story_free(deep.story);
}

static void a_quota_far_above_counts_each_operation_of_a_multi(void **unused)
{
    static struct twin deep;
    struct request ops[4];
    (void)unused;
    twin_begin(&deep, DEEP_FILL);
    struct story *story = deep.story;
    story->session = deep.senders[0];
    assert_int_equal(story_quota(story, "a", 0, story_stat(story, "a").subtree_nodes - 1 + 3), ERR_OK);
    for (int i = 0; i < 4; i++)
        ops[i] = (struct request){.kind = OP_CREATE, .create = {name_in(&deep, 6, "wxyz"[i]), .kind = KIND_FILE}};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, 4}}), ERR_QUOTA);
    assert_int_equal(story->result.failed, 3);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, 3}}), ERR_OK);
    story_free(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_index_of_a_list_agrees_with_a_search),
        cmocka_unit_test(a_deep_tree_answers_like_a_shallow_one),
        cmocka_unit_test(a_quota_far_above_counts_each_operation_of_a_multi),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
