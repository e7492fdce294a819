/* The loader refuses a snapshot that describes an impossible state, even if its digest is right. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/base/hash.h"
#include "replica/state/snapshot.h"
#include "tests/support/snapshot_parts.h"

enum {
    HEAD_SEED = 1 /* the seed with which the digest hashes a znode's head */,
    GLOBALS_SEED = 4,
    MEMBER_SEED = 5,
    LOCK_SEED = 6
};
enum { AT_VERSION = RECORD_FRAME_BYTES + SNAPSHOT_MAGIC_BYTES + 4 }; /* in the first record */

static uint64_t get_number(const uint8_t *at, size_t len)
{
    uint64_t value = 0;
    for (size_t i = len; i-- > 0;)
        value = value << 8 | at[i];
    return value;
}

/* Where things are in a NODE record (record.c). */
enum { AT_ID = 5, AT_PARENT = 13, AT_KIND = 21, AT_MORE = 22, AT_NAME_LEN = 23, AT_NAME = 24, FROM_NAME_TO_MODE = 64 };

static uint8_t *node_record(struct snapshot_parts *parts, uint64_t id, size_t *len)
{
    for (size_t i = 0; i < parts->count; i++) {
        uint8_t *at = (uint8_t *)(uintptr_t)parts->records[i].at;
        *len = parts->records[i].len;
        if (at[4] == RECORD_NODE && get_number(at + AT_ID, 8) == id)
            return at;
    }
    fail_msg("no znode %d", (int)id);
    return NULL;
}

/* Hashes the head of a record. The last `tail` bytes are xattrs and data, which are hashed separately. */
static uint64_t head_hash(const uint8_t *record, size_t len, size_t tail)
{
    return hash_bytes(record + RECORD_FRAME_BYTES, len - RECORD_FRAME_BYTES - tail, HEAD_SEED);
}

static void adjust_digest(struct snapshot_parts *parts, uint64_t add)
{
    uint8_t *end = (uint8_t *)(uintptr_t)parts->records[parts->count - 1].at;
    parts_put_number(end + RECORD_FRAME_BYTES + 8, 8, get_number(end + RECORD_FRAME_BYTES + 8, 8) + add);
}

/* Replaces `len` bytes at `at` in a znode's record, corrects the digest, and loads the snapshot. The record ends with
 * `tail` bytes of data and xattrs. The story is freed. */
static int forge_in(struct story *story, uint64_t id, size_t tail, size_t at, size_t len, uint64_t value)
{
    struct snapshot_parts parts = parts_take(story->state);
    size_t record_len = 0;
    uint64_t digest;
    uint8_t *record = node_record(&parts, id, &record_len);
    uint64_t before = head_hash(record, record_len, tail);
    parts_put_number(record + at, len, value);
    adjust_digest(&parts, head_hash(record, record_len, tail) - before);
    int code = parts_load(&parts, &digest);
    free(parts.bytes);
    story_free(story);
    return code;
}

static int forge(uint64_t id, size_t at, size_t len, uint64_t value)
{
    struct story *story = sample_rich();
    struct node_stat stat;
    size_t xattrs = id == 3 ? 5 + 6 + 5 : 0;
    node_stat(state_node(story->state, id), &stat);
    return forge_in(story, id, stat.size + xattrs, at, len, value);
}

/* The znodes of sample_rich. */
enum { D = 2, F = 3, E = 4, LINK = 5, OWNED = 6, C = 7, LAST = 8 };

/* Returns a story whose only file has the id 2 and one byte of data, and was rewritten once. */
static struct story *with_rewrite(void)
{
    struct story *story = story_new();
    story_version(story, STATE_VERSION_REWRITES);
    story_make(story, "f", KIND_FILE);
    story_write(story, "f", "a");
    story_write(story, "f", "b");
    return story;
}

static void test_forged_rewrites(void **unused)
{
    (void)unused;
    const size_t count = AT_NAME + 1 + FROM_NAME_TO_MODE + 2 + 4 + 8; /* after the mode, and the data's size and hash */
    assert_int_equal(forge_in(with_rewrite(), 2, 1, count, 4, LIMIT_REWRITES), ERR_OK);
    assert_int_equal(forge_in(with_rewrite(), 2, 1, count, 4, LIMIT_REWRITES + 1), ERR_CORRUPT);
    assert_int_equal(forge_in(with_rewrite(), 2, 1, count, 4, 0), ERR_CORRUPT);
}

static void test_forged_znodes(void **unused)
{
    (void)unused;
    const size_t mode = AT_NAME + 1 + FROM_NAME_TO_MODE; /* the offset for a name of one byte */
    assert_int_equal(forge(F, mode, 2, 0600), ERR_OK);   /* A valid value shows that forging works. */
    assert_int_equal(forge(F, mode, 2, 010000), ERR_CORRUPT);
    assert_int_equal(forge(F, AT_PARENT, 8, 99), ERR_CORRUPT);   /* an orphan */
    assert_int_equal(forge(F, AT_PARENT, 8, LAST), ERR_CORRUPT); /* below a file */
    assert_int_equal(forge(F, AT_PARENT, 8, OWNED), ERR_CORRUPT);
    assert_int_equal(forge(F, AT_PARENT, 8, 0), ERR_CORRUPT);
    assert_int_equal(forge(ROOT_ID, AT_PARENT, 8, D), ERR_CORRUPT);
    assert_int_equal(forge(D, AT_PARENT, 8, E), ERR_CORRUPT); /* a cycle of two directories */
    assert_int_equal(forge(D, AT_PARENT, 8, D), ERR_CORRUPT); /* its own parent */
    assert_int_equal(forge(F, AT_NAME, 1, 'e'), ERR_CORRUPT); /* two znodes with one name */
    assert_int_equal(forge(F, AT_NAME, 1, 'g'), ERR_OK);
    assert_int_equal(forge(F, AT_NAME, 1, '/'), ERR_CORRUPT);
    assert_int_equal(forge(F, AT_NAME, 1, '.'), ERR_CORRUPT);
    assert_int_equal(forge(F, AT_NAME, 1, 0), ERR_CORRUPT);
    assert_int_equal(forge(F, AT_ID, 8, E), ERR_CORRUPT); /* two znodes with one id */
    assert_int_equal(forge(F, AT_ID, 8, 0), ERR_CORRUPT);
    assert_int_equal(forge(F, AT_ID, 8, 9), ERR_CORRUPT); /* not given yet */
    assert_int_equal(forge(F, AT_KIND, 1, 4), ERR_CORRUPT);
    assert_int_equal(forge(F, AT_MORE, 1, 2), ERR_CORRUPT);
    assert_int_equal(forge(F, AT_NAME + 1 + 16, 8, UINT64_MAX), ERR_CORRUPT); /* changed after the snapshot */
}

static void test_forged_owners(void **unused)
{
    (void)unused;
    const size_t more = AT_NAME + FROM_NAME_TO_MODE + 14; /* the offset after the attributes, for an empty name */
    assert_int_equal(forge(OWNED, more + 18, 8, 2), ERR_OK);
    assert_int_equal(forge(OWNED, more + 18, 8, 3), ERR_CORRUPT); /* no such session */
    assert_int_equal(forge(OWNED, more + 18 + 8, 8, 2), ERR_OK);  /* unborn */
    assert_int_equal(forge(OWNED, more + 18 + 8, 8, 3), ERR_CORRUPT);
    assert_int_equal(forge(C, more + 1 + 8, 8, 2), ERR_OK);                /* 1.5.0 could leave a directory unborn. */
    assert_int_equal(forge(C, more + 1 + 16, 8, UINT64_MAX), ERR_CORRUPT); /* a TTL beyond the limit */
    assert_int_equal(forge(C, more + 1 + 16, 8, 5), ERR_OK);
}

static void test_forged_directories(void **unused)
{
    (void)unused;
    const size_t root_reach = AT_NAME + FROM_NAME_TO_MODE + 14 + 44; /* the offset in a record without an extension */
    const size_t reach = root_reach + 1;                             /* of "d" */
    assert_int_equal(forge(ROOT_ID, root_reach, 2, LIMIT_DEPTH), ERR_OK); /* an upper bound may be higher */
    assert_int_equal(forge(ROOT_ID, root_reach, 2, LIMIT_DEPTH + 1), ERR_CORRUPT);
    assert_int_equal(forge(D, reach, 2, 0), ERR_CORRUPT);     /* there is a child */
    assert_int_equal(forge(D, reach, 2, 2), ERR_CORRUPT);     /* must be lower than its parent's */
    assert_int_equal(forge(D, reach + 3, 1, 0), ERR_CORRUPT); /* has children, never had one */
}

/* The files "g" and "h" have each moved to the place of one of their hard links, and each has one more link. */
enum { DIRECTORY = 2, G = 3, G_NAME = 4, G_LINK = 5, H = 6, H_NAME = 7, H_LINK = 8 };

static int forge_link(uint64_t id, size_t at, size_t len, uint64_t value)
{
    struct story *story = story_new();
    story_version(story, STATE_VERSION_LINKS);
    story_make(story, "d", KIND_DIRECTORY);
    for (int i = 0; i < 2; i++) {
        const char *const names[2][3] = {{"a", "g", "d/g"}, {"b", "h", "d/h"}};
        story_make(story, names[i][0], KIND_FILE);
        story_link(story, names[i][0], names[i][1]);
        story_link(story, names[i][0], names[i][2]);
        story_delete(story, names[i][0]);
    }
    return forge_in(story, id, 0, at, len, value);
}

static void test_forged_links(void **unused)
{
    (void)unused;
    const size_t target = AT_NAME + 1, name_id = AT_NAME + 1 + FROM_NAME_TO_MODE + 14 + 53;
    assert_int_equal(forge_link(H_LINK, target, 8, G), ERR_OK); /* a valid value */
    assert_int_equal(forge_link(H_LINK, target, 8, DIRECTORY), ERR_CORRUPT);
    assert_int_equal(forge_link(H_LINK, target, 8, ROOT_ID), ERR_CORRUPT);
    assert_int_equal(forge_link(H_LINK, target, 8, G_LINK), ERR_CORRUPT); /* no znode */
    assert_int_equal(forge_link(H_LINK, target, 8, G_NAME), ERR_CORRUPT);
    assert_int_equal(forge_link(H_LINK, target, 8, H_LINK), ERR_CORRUPT);
    assert_int_equal(forge_link(G_LINK, target, 8, H), ERR_CORRUPT); /* younger */
    assert_int_equal(forge_link(H_LINK, AT_MORE, 1, 1), ERR_CORRUPT);
    assert_int_equal(forge_link(H_LINK, AT_NAME, 1, 'g'), ERR_CORRUPT); /* two znodes with one name */
    assert_int_equal(forge_link(H, name_id, 8, H_NAME), ERR_OK);
    assert_int_equal(forge_link(G, name_id, 8, H_NAME), ERR_CORRUPT); /* two znodes with one id */
    assert_int_equal(forge_link(G, name_id, 8, H), ERR_CORRUPT);
    assert_int_equal(forge_link(H, name_id, 8, G_NAME), ERR_CORRUPT); /* a name that is older than its znode */
    assert_int_equal(forge_link(H, name_id, 8, 0), ERR_CORRUPT);
    assert_int_equal(forge_link(H, name_id, 8, 9), ERR_CORRUPT); /* not given yet */
}

/* A client made two files: "f" with data and the open ACL, and "g" with an ACL of its own. */
enum { OPEN = 2, LISTED = 3, CLIENT_SYMLINK = 4 };

static void test_forged_flags_and_lists(void **unused)
{
    (void)unused;
    const size_t text = 4, list = sizeof "rip:10.0.0.1", target = 6,
                 acl_len = AT_NAME + 1 + FROM_NAME_TO_MODE + 14 + 53;
    enum { ANY = 0x10, NONE = 0x20, EVERYBODY = 0x40, LIST = 4, MORE = 1 };
    assert_int_equal(forge_in(sample_of_clients(), OPEN, text, AT_MORE, 1, ANY | EVERYBODY), ERR_OK); /* as it is */
    assert_int_equal(forge_in(sample_of_clients(), OPEN, text, AT_MORE, 1, ANY), ERR_OK);
    assert_int_equal(forge_in(sample_of_clients(), OPEN, text, AT_MORE, 1, NONE), ERR_CORRUPT); /* it has data */
    assert_int_equal(forge_in(sample_of_clients(), OPEN, text, AT_MORE, 1, 0x80), ERR_CORRUPT);
    assert_int_equal(forge_in(sample_of_clients(), OPEN, text, AT_MORE, 1, 8), ERR_CORRUPT);
    assert_int_equal(forge_in(sample_of_clients(), OPEN, text, AT_MORE, 1, LIST), ERR_CORRUPT); /* nowhere to be */
    assert_int_equal(forge_in(sample_of_clients(), LISTED, list, AT_MORE, 1, ANY | LIST | MORE), ERR_OK);
    assert_int_equal(forge_in(sample_of_clients(), LISTED, list, AT_MORE, 1, EVERYBODY | LIST | MORE), ERR_CORRUPT);
    assert_int_equal(forge_in(sample_of_clients(), LISTED, list, acl_len, 4, list - 1), ERR_CORRUPT);
    assert_int_equal(forge_in(sample_of_clients(), LISTED, list, acl_len + 4, 8, 0), ERR_CORRUPT); /* another hash */
    assert_int_equal(forge_in(sample_of_clients(), CLIENT_SYMLINK, target, AT_MORE, 1, EVERYBODY), ERR_OK);
    assert_int_equal(forge_in(sample_of_clients(), CLIENT_SYMLINK, target, AT_MORE, 1, ANY), ERR_CORRUPT);
    assert_int_equal(forge_in(sample_of_clients(), ROOT_ID, 0, AT_MORE, 1, ANY), ERR_CORRUPT);
}

/* Forges the state version of the snapshot. */
static int forge_version(struct story *story, uint32_t version)
{
    struct snapshot_parts parts = parts_take(story->state);
    struct bytes hashed = {parts.bytes + AT_VERSION, parts.records[0].len - AT_VERSION};
    uint64_t digest, before = hash_bytes(hashed.at, hashed.len, GLOBALS_SEED);
    parts_put_number(parts.bytes + AT_VERSION, 4, version);
    adjust_digest(&parts, hash_bytes(hashed.at, hashed.len, GLOBALS_SEED) - before);
    int code = parts_load(&parts, &digest);
    free(parts.bytes);
    story_free(story);
    return code;
}

static void test_clients_need_their_version(void **unused)
{
    (void)unused;
    struct story *story = story_new();
    story_version(story, STATE_VERSION_CLIENTS);
    assert_int_equal(forge_version(story, STATE_VERSION_LINKS), ERR_OK);
    assert_int_equal(forge_version(sample_of_clients(), STATE_VERSION_CLIENTS), ERR_OK);
    assert_int_equal(forge_version(sample_of_clients(), STATE_VERSION_LINKS), ERR_CORRUPT);
    story = story_new();
    story_version(story, STATE_VERSION_CLIENTS);
    client_session(story, 1, "ip:10.0.0.1");
    assert_int_equal(forge_version(story, STATE_VERSION_LINKS), ERR_CORRUPT);
    assert_int_equal(forge_version(with_rewrite(), STATE_VERSION_REWRITES), ERR_OK);
    assert_int_equal(forge_version(with_rewrite(), STATE_VERSION_REWRITES - 1), ERR_CORRUPT);
}

/* Like forge, for the MEMBER record of replica 1. `version` is the state version to put into GLOBALS. */
static int forge_member(size_t at, size_t len, uint64_t value, uint32_t version)
{
    struct story *story = sample_rich();
    struct snapshot_parts parts = parts_take(story->state);
    uint8_t *globals = parts.bytes, *record = globals + parts.records[0].len;
    struct bytes hashed = {globals + AT_VERSION, parts.records[0].len - AT_VERSION};
    uint64_t digest, before = hash_bytes(hashed.at, hashed.len, GLOBALS_SEED);
    assert_int_equal(record[4], RECORD_MEMBER);
    before += hash_bytes(record + RECORD_FRAME_BYTES, parts.records[1].len - RECORD_FRAME_BYTES, MEMBER_SEED);
    parts_put_number(globals + AT_VERSION, 4, version);
    parts_put_number(record + RECORD_FRAME_BYTES + at, len, value);
    uint64_t after = hash_bytes(hashed.at, hashed.len, GLOBALS_SEED);
    after += hash_bytes(record + RECORD_FRAME_BYTES, parts.records[1].len - RECORD_FRAME_BYTES, MEMBER_SEED);
    adjust_digest(&parts, after - before);
    int code = parts_load(&parts, &digest);
    free(parts.bytes);
    story_free(story);
    return code;
}

static void test_forged_members(void **unused)
{
    (void)unused;
    enum { AT_INCARNATION = 4, AT_ZXID = 20 };
    assert_int_equal(forge_member(0, 4, 3, STATE_VERSION), ERR_OK);      /* a valid value */
    assert_int_equal(forge_member(0, 4, 2, STATE_VERSION), ERR_CORRUPT); /* there already */
    assert_int_equal(forge_member(0, 4, 0, STATE_VERSION), ERR_CORRUPT);
    assert_int_equal(forge_member(0, 4, LIMIT_REPLICA_ID + 1, STATE_VERSION), ERR_CORRUPT);
    assert_int_equal(forge_member(AT_INCARNATION, 1, 11, STATE_VERSION), ERR_OK);
    assert_int_equal(forge_member(AT_INCARNATION, 1, 0, STATE_VERSION), ERR_CORRUPT); /* all zeros */
    assert_int_equal(forge_member(AT_ZXID, 8, 1, STATE_VERSION), ERR_OK);
    assert_int_equal(forge_member(AT_ZXID, 8, 1000, STATE_VERSION), ERR_CORRUPT); /* of the future */
    assert_int_equal(forge_member(0, 4, 3, 1), ERR_CORRUPT);                      /* State version 1 has no members. */
}

static void test_too_many_members(void **unused)
{
    (void)unused;
    struct story *story = sample_rich();
    struct snapshot_parts parts = parts_take(story->state);
    static uint8_t more[LIMIT_REPLICAS][64];
    size_t len = parts.records[1].len;
    uint64_t digest;
    for (size_t i = 0; i < LIMIT_REPLICAS; i++) { /* Inserts the members 3, 4 and so on after the first record. */
        memcpy(more[i], parts.records[1].at, len);
        parts_put_number(more[i] + RECORD_FRAME_BYTES, 4, 3 + i);
        memmove(&parts.records[2], &parts.records[1], (parts.count - 1) * sizeof *parts.records);
        parts.records[1] = (struct bytes){more[i], len};
        parts.count++;
        adjust_digest(&parts, hash_bytes(more[i] + RECORD_FRAME_BYTES, len - RECORD_FRAME_BYTES, MEMBER_SEED));
        assert_int_equal(parts_load(&parts, &digest), i + 3 <= LIMIT_REPLICAS ? ERR_OK : ERR_CORRUPT);
    }
    free(parts.bytes);
    story_free(story);
}

enum { LOCK_OF_D, LOCK_OF_F, WAITER_OF_F, LOCK_OF_LAST };

/* Like forge, for the LOCK records. */
static int forge_lock(size_t which, size_t at, size_t len, uint64_t value)
{
    struct story *story = sample_rich();
    struct snapshot_parts parts = parts_take(story->state);
    size_t i = 0, record_len;
    uint64_t digest;
    while (((const uint8_t *)parts.records[i].at)[4] != RECORD_LOCK || which-- > 0)
        i++;
    uint8_t *record = (uint8_t *)(uintptr_t)parts.records[i].at + RECORD_FRAME_BYTES;
    record_len = parts.records[i].len - RECORD_FRAME_BYTES;
    uint64_t before = hash_bytes(record, record_len, LOCK_SEED);
    parts_put_number(record + at, len, value);
    adjust_digest(&parts, hash_bytes(record, record_len, LOCK_SEED) - before);
    int code = parts_load(&parts, &digest);
    free(parts.bytes);
    story_free(story);
    return code;
}

static void test_forged_locks(void **unused)
{
    (void)unused;
    enum { SPACE = 8, KIND = 9, SESSION = 10, START = 34, END = 42, NAMED = 50, GRANTED = 58, COMMAND = 78 };
    assert_int_equal(forge_lock(LOCK_OF_D, AT_ID - RECORD_FRAME_BYTES, 8, E), ERR_OK); /* a valid value */
    assert_int_equal(forge_lock(LOCK_OF_D, AT_ID - RECORD_FRAME_BYTES, 8, 0), ERR_CORRUPT);
    assert_int_equal(forge_lock(LOCK_OF_D, AT_ID - RECORD_FRAME_BYTES, 8, 99), ERR_CORRUPT);   /* no id yet */
    assert_int_equal(forge_lock(LOCK_OF_D, AT_ID - RECORD_FRAME_BYTES, 8, LAST), ERR_CORRUPT); /* two in conflict */
    assert_int_equal(forge_lock(LOCK_OF_LAST, AT_ID - RECORD_FRAME_BYTES, 8, D), ERR_CORRUPT);
    assert_int_equal(forge_lock(LOCK_OF_D, SPACE, 1, 0), ERR_CORRUPT);
    assert_int_equal(forge_lock(LOCK_OF_D, SPACE, 1, LOCK_FLOCK), ERR_CORRUPT); /* an flock on a byte range */
    assert_int_equal(forge_lock(LOCK_OF_F, SPACE, 1, LOCK_POSIX), ERR_OK);
    assert_int_equal(forge_lock(LOCK_OF_D, KIND, 1, 2), ERR_CORRUPT);
    assert_int_equal(forge_lock(LOCK_OF_D, SESSION, 8, 2), ERR_OK);
    assert_int_equal(forge_lock(LOCK_OF_D, SESSION, 8, 3), ERR_CORRUPT); /* no such session */
    assert_int_equal(forge_lock(LOCK_OF_D, START, 8, 10), ERR_CORRUPT);  /* behind its end */
    assert_int_equal(forge_lock(LOCK_OF_D, END, 8, 8), ERR_OK);
    assert_int_equal(forge_lock(LOCK_OF_D, NAMED, 8, 0), ERR_CORRUPT);
    assert_int_equal(forge_lock(LOCK_OF_D, NAMED, 8, 1), ERR_OK);
    assert_int_equal(forge_lock(LOCK_OF_D, NAMED, 8, UINT64_MAX), ERR_CORRUPT);   /* granted before it was asked for */
    assert_int_equal(forge_lock(LOCK_OF_D, GRANTED, 8, UINT64_MAX), ERR_CORRUPT); /* of the future */
    assert_int_equal(forge_lock(WAITER_OF_F, NAMED, 8, UINT64_MAX), ERR_CORRUPT);
    assert_int_equal(forge_lock(WAITER_OF_F, GRANTED, 8, 19), ERR_CORRUPT); /* two hold it */
    assert_int_equal(forge_lock(LOCK_OF_D, COMMAND, 1, 6), ERR_CORRUPT);    /* a byte too many */
    assert_int_equal(forge_lock(LOCK_OF_D, COMMAND + 1, 1, 0), ERR_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_forged_znodes),
        cmocka_unit_test(test_forged_rewrites),
        cmocka_unit_test(test_forged_owners),
        cmocka_unit_test(test_forged_directories),
        cmocka_unit_test(test_forged_links),
        cmocka_unit_test(test_forged_flags_and_lists),
        cmocka_unit_test(test_clients_need_their_version),
        cmocka_unit_test(test_forged_members),
        cmocka_unit_test(test_too_many_members),
        cmocka_unit_test(test_forged_locks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
