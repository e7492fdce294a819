/* Snapshots: chunks of any size, records in any order, damage, earlier versions and cursors. */
#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/base/hash.h"
#include "replica/state/load/loader.h"
#include "replica/state/snapshot.h"
#include "tests/support/snapshot_parts.h"
#include "tests/support/state_workload.h"

static void test_pieces_of_any_size(void **unused)
{
    (void)unused;
    struct story *story = sample_rich();
    struct snapshot_parts parts = parts_take(story->state);
    static const size_t steps[] = {1, 2, 3, 4, 5, 6, 7, 100, 1000, 1 << 20};
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        uint64_t digest = 0;
        assert_int_equal(load_in_steps(parts.bytes, parts.len, steps[i], &digest), ERR_OK);
        assert_true(digest == state_digest(story->state));
    }
    free(parts.bytes);
    story_free(story);
}

static void test_records_in_any_order(void **unused)
{
    (void)unused;
    struct story *story = sample_rich();
    struct snapshot_parts parts = parts_take(story->state);
    struct workload dice = {.random = 3};
    for (int round = 0; round < 200; round++) {
        for (size_t i = 1; i < parts.count - 1; i++) { /* all but the first and the last */
            size_t other = 1 + workload_random(&dice, parts.count - 2);
            struct bytes record = parts.records[i];
            parts.records[i] = parts.records[other];
            parts.records[other] = record;
        }
        uint64_t digest = 0;
        assert_int_equal(parts_load(&parts, &digest), ERR_OK);
        assert_true(digest == state_digest(story->state));
    }
    free(parts.bytes);
    story_free(story);
}

static void flip_and_cut(struct story *story)
{
    struct snapshot_parts parts = parts_take(story->state);
    uint64_t digest;
    for (size_t i = 0; i < parts.len; i++) {
        parts.bytes[i] ^= (uint8_t)(1u << i % 8);
        assert_int_not_equal(load_in_steps(parts.bytes, parts.len, parts.len, &digest), ERR_OK);
        parts.bytes[i] ^= (uint8_t)(1u << i % 8);
        assert_int_equal(load_in_steps(parts.bytes, i, 100, &digest), ERR_CORRUPT);
    }
    parts.bytes[parts.len] = 0; /* and anything behind the end */
    assert_int_equal(load_in_steps(parts.bytes, parts.len + 1, parts.len + 1, &digest), ERR_CORRUPT);
    print_message("%d bytes: each flipped, each cut found\n", (int)parts.len);
    free(parts.bytes);
    story_free(story);
}

static void test_any_flipped_bit_and_any_cut_is_found(void **unused)
{
    (void)unused;
    flip_and_cut(sample_rich());
    flip_and_cut(sample_of_clients());
}

static void test_wrong_set_of_records(void **unused)
{
    (void)unused;
    struct story *story = sample_rich();
    struct snapshot_parts parts = parts_take(story->state);
    uint64_t digest;
    for (size_t i = 0; i < parts.count; i++) {
        struct snapshot_parts wrong = parts;
        wrong.records[wrong.count++] = parts.records[i]; /* twice, the second behind the end */
        assert_int_equal(parts_load(&wrong, &digest), ERR_CORRUPT);
        wrong = parts;
        memmove(&wrong.records[i + 1], &wrong.records[i], (wrong.count - i) * sizeof *wrong.records);
        wrong.count++;
        assert_int_equal(parts_load(&wrong, &digest), ERR_CORRUPT); /* twice in a row */
        wrong = parts;
        memmove(&wrong.records[i], &wrong.records[i + 1], (wrong.count - i - 1) * sizeof *wrong.records);
        wrong.count--;
        assert_int_equal(parts_load(&wrong, &digest), ERR_CORRUPT); /* missing */
    }
    free(parts.bytes);
    story_free(story);
}

/* What version 1 knows is written, hashed and refused as code that ended at version 1 did: the figures are its. */
static void test_the_first_version_stays_as_it_was(void **unused)
{
    (void)unused;
    struct story *story = sample_first_version();
    struct snapshot_parts parts = parts_take(story->state);
    uint64_t digest;
    assert_int_equal(state_version(story->state), 1);
    assert_int_equal(parts.len, 1601);
    assert_true(hash_bytes(parts.bytes, parts.len, 0) == 0x26e909a208c186b4);
    assert_true(state_digest(story->state) == 0x29f11989835c4e0d);
    assert_int_equal(load_in_steps(parts.bytes, parts.len, parts.len, &digest), ERR_OK);
    assert_true(digest == 0x29f11989835c4e0d);
    struct request unknown = {.kind = OP_SET_MEMBER, .set_member = {1, {7}}};
    story->session = 1; /* its window moves */
    assert_int_equal(story_apply(story, unknown), ERR_INVALID);
    assert_true(state_digest(story->state) == 0x8088ed5e998bfee7);
    story->session = 0;
    assert_int_equal(story_apply(story, unknown), ERR_INVALID);
    assert_true(state_digest(story->state) == 0x276fbf76ff516483);
    free(parts.bytes);
    story_free(story);
}

/* And version 2 as code that ended there. */
static void test_the_second_version_stays_as_it_was(void **unused)
{
    (void)unused;
    struct story *story = sample_first_version();
    struct request unknown = {.kind = OP_LOCK, .lock = {.id = ROOT_ID, .space = LOCK_FLOCK, .end = UINT64_MAX}};
    story_version(story, 2);
    story_set_member(story, 1, 10);
    story_set_member(story, 2, 20);
    struct snapshot_parts parts = parts_take(story->state);
    assert_int_equal(parts.len, 1667);
    assert_true(hash_bytes(parts.bytes, parts.len, 0) == 0xe0b3635823877e5b);
    assert_true(state_digest(story->state) == 0xb0adfa6e95a6259d);
    assert_int_equal(story_apply(story, unknown), ERR_INVALID);
    free(parts.bytes);
    story_free(story);
}

static void test_other_formats(void **unused)
{
    (void)unused;
    struct story *story = sample_rich();
    struct snapshot_parts parts = parts_take(story->state);
    uint64_t digest;
    uint8_t *format = parts.bytes + RECORD_FRAME_BYTES + SNAPSHOT_MAGIC_BYTES;
    parts_put_number(format, 4, SNAPSHOT_FORMAT + 1);
    assert_int_equal(load_in_steps(parts.bytes, parts.len, 100, &digest), ERR_BAD_FORMAT);
    parts_put_number(format, 4, SNAPSHOT_FORMAT);
    parts_put_number(format + 4, 4, STATE_VERSION + 1);
    assert_int_equal(load_in_steps(parts.bytes, parts.len, 100, &digest), ERR_BAD_FORMAT);
    assert_int_equal(load_in_steps("garbage, garbage, garbage", 25, 25, &digest), ERR_CORRUPT);
    assert_int_equal(load_in_steps("", 0, 1, &digest), ERR_CORRUPT);
    free(parts.bytes);
    story_free(story);
}

/* A frame that promises much takes no memory until the bytes come. */
static void test_promises_take_no_memory(void **unused)
{
    (void)unused;
    static const uint8_t promise[RECORD_FRAME_BYTES] = {0, 0, 0x10, 0, RECORD_NODE}; /* 1 MiB */
    static const uint8_t too_much[RECORD_FRAME_BYTES] = {0, 0, 0, 0x7f, RECORD_NODE};
    struct snapshot_loader *loader = loader_new();
    size_t before = mallinfo2().uordblks + mallinfo2().hblkhd;
    assert_int_equal(loader_feed(loader, promise, sizeof promise), ERR_OK);
    assert_in_range(mallinfo2().uordblks + mallinfo2().hblkhd - before, 0, 1024);
    loader_free(loader);
    loader = loader_new();
    assert_int_equal(loader_feed(loader, too_much, sizeof too_much), ERR_CORRUPT);
    assert_int_equal(loader_feed(loader, promise, sizeof promise), ERR_CORRUPT); /* after an error: still that */
    loader_free(loader);
}

/* --- cursors --- */

static void test_eight_cursors_at_once(void **unused)
{
    (void)unused;
    struct story *story = sample_rich();
    struct snapshot_cursor *cursors[LIMIT_SNAPSHOT_CURSORS];
    for (size_t i = 0; i < LIMIT_SNAPSHOT_CURSORS; i++)
        assert_non_null(cursors[i] = snapshot_begin(story->state));
    assert_null(snapshot_begin(story->state));
    snapshot_end(cursors[3]); /* given up */
    assert_non_null(cursors[3] = snapshot_begin(story->state));
    for (size_t i = 0; i < LIMIT_SNAPSHOT_CURSORS; i++)
        snapshot_end(cursors[i]);
    story_free(story);
}

/* A snapshot begun before a crowd of changes is that of its beginning, down to closed sessions and replaced trees. */
static void test_a_snapshot_is_of_its_beginning(void **unused)
{
    (void)unused;
    struct story *story = sample_rich();
    uint64_t before = state_digest(story->state), digest = 0;
    struct snapshot_cursor *cursor = snapshot_begin(story->state);
    story_close(story, 1);
    story_session(story, 3);
    story_set_member(story, 1, 11);
    story_set_member(story, 3, 30);
    story_write(story, "d/f", "other data");
    story_rename(story, "d", "renamed");
    story_make(story, "d", KIND_DIRECTORY);
    story_delete(story, "link");
    story_rename(story, "renamed/f", "last");
    for (int i = 0; i < 300; i++) { /* a full window of results, and a table that grows under the sweep */
        char name[16];
        snprintf(name, sizeof name, "d/n%d", i);
        story_make(story, name, KIND_FILE);
    }
    uint8_t *bytes = malloc(1 << 20);
    size_t len = snapshot_read(cursor, bytes, 1 << 20);
    snapshot_end(cursor);
    assert_int_equal(load_in_steps(bytes, len, 77, &digest), ERR_OK);
    assert_true(digest == before);
    cursor = snapshot_begin(story->state);
    len = snapshot_read(cursor, bytes, 1 << 20);
    snapshot_end(cursor);
    assert_int_equal(load_in_steps(bytes, len, 77, &digest), ERR_OK);
    assert_true(digest == state_digest(story->state));
    free(bytes);
    story_free(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pieces_of_any_size),
        cmocka_unit_test(test_records_in_any_order),
        cmocka_unit_test(test_any_flipped_bit_and_any_cut_is_found),
        cmocka_unit_test(test_wrong_set_of_records),
        cmocka_unit_test(test_the_first_version_stays_as_it_was),
        cmocka_unit_test(test_the_second_version_stays_as_it_was),
        cmocka_unit_test(test_other_formats),
        cmocka_unit_test(test_promises_take_no_memory),
        cmocka_unit_test(test_eight_cursors_at_once),
        cmocka_unit_test(test_a_snapshot_is_of_its_beginning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
