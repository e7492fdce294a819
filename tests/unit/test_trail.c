/* The trail of `pactctl log`: whose records give way, what expires, what a new state drops, and its file. */
#include "replica/runtime/history/trail.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "replica/runtime/history/trail_file.h"
#include "tests/support/simdisk.h"

enum { MAX_BYTES = 64 * 1024, SPAN = 1000000 };

static const uint8_t identity[REPLICA_IDENTITY_BYTES] = {1};

/* In these tests, the stamp of an entry equals its zxid. */
static struct trail_point point(uint64_t zxid)
{
    return (struct trail_point){zxid, (int64_t)zxid};
}

static void add(struct audit_trail *trail, const char *owner, uint64_t zxid)
{
    trail_advance(trail, point(zxid));
    trail_add(trail, &(struct trail_record){bytes_of_text(owner), zxid - 1, point(zxid), 0, {"change", 6}});
}

struct tally {
    uint64_t begin, count, oldest, gap_after, gap_last;
};

static struct tally tally_of(struct audit_trail *trail, const char *owner)
{
    struct buffer packed = {0};
    struct trail_image image;
    trail_pack(trail, UINT64_MAX, &packed);
    assert_true(trail_image_open((struct bytes){packed.at, packed.len}, &image));
    struct tally tally = {.begin = image.begin.zxid};
    for (struct trail_record record; trail_image_next(&image, &record);) {
        if (!bytes_are(record.owner, owner))
            continue;
        if (record.body.len == 0) {
            tally.gap_after = record.previous;
            tally.gap_last = record.at.zxid;
        } else if (tally.count++ == 0) {
            tally.oldest = record.at.zxid;
        }
    }
    buffer_free(&packed);
    return tally;
}

/* "quiet" has the entries 1 to 100, and "loud" has the rest. */
static struct audit_trail *flooded(void)
{
    struct audit_trail *trail = trail_new(SPAN, MAX_BYTES);
    for (uint64_t zxid = 1; zxid <= 20000; zxid++) {
        add(trail, zxid <= 100 ? "quiet" : "loud", zxid);
        assert_true(trail_bytes(trail) <= MAX_BYTES);
    }
    return trail;
}

static void expect_flooded(struct audit_trail *trail)
{
    const struct tally quiet = tally_of(trail, "quiet"), loud = tally_of(trail, "loud");
    assert_true(quiet.count == 100 && quiet.gap_last == 0);
    assert_true(loud.gap_after == 100 && loud.gap_last == loud.oldest - 1);
    assert_int_equal(loud.oldest + loud.count, 20001);
}

static void the_largest_owner_gives_way(void **state)
{
    (void)state;
    struct audit_trail *trail = flooded();
    expect_flooded(trail);
    for (uint64_t zxid = 20001; zxid <= 20100; zxid++)
        add(trail, "late", zxid);
    assert_int_equal(tally_of(trail, "late").count, 100);
    assert_int_equal(tally_of(trail, "quiet").count, 100);
    trail_free(trail);
}

static void owners_beyond_the_limit_are_anybody(void **state)
{
    (void)state;
    struct audit_trail *trail = trail_new(SPAN, SIZE_MAX);
    for (unsigned i = 1; i <= LIMIT_TRAIL_OWNERS + 5; i++) {
        char owner[16];
        snprintf(owner, sizeof owner, "%u", i);
        add(trail, owner, i);
    }
    assert_int_equal(tally_of(trail, "").count, 5);
    trail_free(trail);
}

static void records_and_gaps_expire(void **state)
{
    (void)state;
    struct audit_trail *trail = flooded();
    trail_advance(trail, point(SPAN + 40));
    const struct tally quiet = tally_of(trail, "quiet");
    assert_true(quiet.begin == 40 && quiet.oldest == 41 && quiet.gap_last == 0);
    assert_true(trail_spans(trail, 41) && !trail_spans(trail, 40));
    trail_advance(trail, point(SPAN + 20000));
    const struct tally loud = tally_of(trail, "loud");
    assert_true(loud.begin == 20000 && loud.count == 0 && loud.gap_last == 0);
    assert_int_equal(trail_bytes(trail), 0);
    trail_free(trail);
}

static void an_earlier_state_drops_later_records(void **state)
{
    (void)state;
    struct audit_trail *trail = flooded();
    trail_commit(trail);
    trail_resume(trail, point(150));
    const struct tally loud = tally_of(trail, "loud");
    assert_true(loud.count == 0 && loud.gap_last == 150);
    trail_resume(trail, point(60));
    assert_int_equal(tally_of(trail, "quiet").count, 60);
    assert_true(tally_of(trail, "loud").gap_last == 0 && tally_of(trail, "").gap_last == 0);
    trail_free(trail);
}

static void a_later_state_drops_what_may_be_uncommitted(void **state)
{
    (void)state;
    struct audit_trail *trail = trail_new(SPAN, MAX_BYTES);
    add(trail, "web", 1);
    trail_commit(trail);
    add(trail, "web", 2);
    trail_resume(trail, point(2));
    assert_int_equal(tally_of(trail, "web").count, 2);
    trail_resume(trail, point(50));
    const struct tally anybody = tally_of(trail, "");
    assert_int_equal(tally_of(trail, "web").count, 1);
    assert_true(anybody.gap_after == 1 && anybody.gap_last == 50);
    trail_free(trail);
}

static void an_image_restores_the_trail(void **state)
{
    (void)state;
    struct audit_trail *trail = flooded(), *copy = trail_new(SPAN, MAX_BYTES);
    struct buffer image = {0};
    trail_pack(trail, UINT64_MAX, &image);
    assert_false(trail_unpack(copy, (struct bytes){image.at, 7}));
    assert_false(trail_unpack(copy, (struct bytes){image.at, image.len - 1}));
    assert_true(trail_unpack(copy, (struct bytes){image.at, image.len}));
    expect_flooded(copy);
    buffer_free(&image);
    trail_free(trail);
    trail_free(copy);
}

static void a_damaged_image_is_taken_whole_or_not_at_all(void **state)
{
    (void)state;
    struct audit_trail *trail = trail_new(SPAN, MAX_BYTES);
    struct buffer image = {0};
    add(trail, "web", 1);
    add(trail, "db", 2);
    trail_pack(trail, UINT64_MAX, &image);
    for (size_t bit = 0; bit < 8 * image.len; bit++) {
        struct audit_trail *copy = trail_new(SPAN, MAX_BYTES);
        image.at[bit / 8] ^= (uint8_t)(1u << bit % 8);
        const bool is_taken = trail_unpack(copy, (struct bytes){image.at, image.len});
        assert_int_equal(is_taken, trail_bytes(copy) > 0);
        image.at[bit / 8] ^= (uint8_t)(1u << bit % 8);
        trail_free(copy);
    }
    buffer_free(&image);
    trail_free(trail);
}

static void an_image_with_records_out_of_order_is_refused(void **state)
{
    (void)state;
    struct audit_trail *trail = trail_new(SPAN, MAX_BYTES), *copy = trail_new(SPAN, MAX_BYTES);
    struct buffer image = {0}, swapped = {0};
    struct trail_image reader;
    add(trail, "web", 1);
    add(trail, "web", 2);
    trail_pack(trail, UINT64_MAX, &image);
    assert_true(trail_image_open((struct bytes){image.at, image.len}, &reader));
    const size_t row = reader.rest.len / 2, head = image.len - reader.rest.len;
    buffer_append(&swapped, (struct bytes){image.at, head});
    buffer_append(&swapped, (struct bytes){image.at + head + row, row});
    buffer_append(&swapped, (struct bytes){image.at + head, row});
    assert_false(trail_unpack(copy, (struct bytes){swapped.at, swapped.len}));
    assert_true(trail_unpack(copy, (struct bytes){image.at, image.len}));
    buffer_free(&swapped);
    buffer_free(&image);
    trail_free(copy);
    trail_free(trail);
}

static void expect_file(const struct disk *disk, const uint8_t *of, int rc, const char *text)
{
    struct buffer image = {0};
    assert_int_equal(trail_file_load(disk, of, &image), rc);
    assert_true(rc != 0 || bytes_are((struct bytes){image.at, image.len}, text));
    buffer_free(&image);
}

static void the_file_outlasts_a_full_disk(void **state)
{
    (void)state;
    static const uint8_t other[REPLICA_IDENTITY_BYTES] = {2};
    struct simdisk *sim = simdisk_new();
    struct disk disk;
    simdisk_interface(sim, &disk);
    expect_file(&disk, identity, -ENOENT, "");
    assert_int_equal(trail_file_save(&disk, identity, bytes_of_text("old")), 0);
    expect_file(&disk, other, -EBADMSG, "");
    const uint64_t used = simdisk_used(sim);
    simdisk_set_capacity(sim, used + 5);
    assert_int_equal(trail_file_save(&disk, identity, bytes_of_text("new")), -ENOSPC);
    assert_int_equal(simdisk_used(sim), used);
    expect_file(&disk, identity, 0, "old");
    trail_file_remove(&disk);
    assert_int_equal(simdisk_used(sim), 0);
    simdisk_free(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_largest_owner_gives_way),
        cmocka_unit_test(owners_beyond_the_limit_are_anybody),
        cmocka_unit_test(records_and_gaps_expire),
        cmocka_unit_test(an_earlier_state_drops_later_records),
        cmocka_unit_test(a_later_state_drops_what_may_be_uncommitted),
        cmocka_unit_test(an_image_restores_the_trail),
        cmocka_unit_test(a_damaged_image_is_taken_whole_or_not_at_all),
        cmocka_unit_test(an_image_with_records_out_of_order_is_refused),
        cmocka_unit_test(the_file_outlasts_a_full_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
