/* The history gives way: to the log, the epochs and snapshots on a disk that is too small, and when one of its files is
 * damaged. The newest snapshot and the log after it never do. */
#include "replica/store/store.h"
#include "tests/support/store_rig.h"

#include <errno.h>
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "replica/store/format.h"

/* Each entry takes one sector, and a segment has seven entries. */
enum { SECTOR = LOG_SECTOR_BYTES, SEGMENT = 8 * SECTOR, SNAPSHOT = 4 * SECTOR, NEWEST = 30, LAST = 40 };

static const struct store_options options = {.segment_bytes = SEGMENT, .snapshots_kept = 100};

static int append(struct store *store)
{
    const uint64_t zxid = store_last_zxid(store) + 1;
    const int code = store_append(store, zxid, (struct bytes){&zxid, sizeof zxid});
    return code == ERR_OK ? store_sync(store) : code;
}

/* Six segments with the entries 1 to LAST, and snapshots at 10, 20 and NEWEST, which is in the fifth segment. */
static struct simdisk *make_image(void)
{
    struct simdisk *sim = simdisk_new();
    struct store *store = store_rig_open_well(sim, &options);
    for (uint64_t zxid = 1; zxid <= LAST; zxid++) {
        assert_int_equal(append(store), ERR_OK);
        if (zxid % 10 == 0 && zxid <= NEWEST)
            store_rig_snapshot(store, zxid);
    }
    store_close(store);
    return sim;
}

static const char *segment(uint64_t number)
{
    static char name[NAME_BYTES];
    segment_name(number, name);
    return name;
}

static const char *snapshot(uint64_t zxid)
{
    static char name[NAME_BYTES];
    snapshot_name(zxid, name);
    return name;
}

static void damage_entry(struct simdisk *sim, uint64_t zxid)
{
    simdisk_flip(sim, segment((zxid - 1) / 7 + 1), ((zxid - 1) % 7 + 1) * SECTOR * 8 + 300);
}

/* Reads the log from its base, and returns the error that ends it early. */
static int read_log(struct store *store, uint64_t last)
{
    struct log_reader *reader;
    struct bytes entry;
    uint64_t zxid, expected = store_base_zxid(store);
    int code = log_reader_open(store, expected, &reader);
    while (code == ERR_OK && (code = log_reader_next(reader, &zxid, &entry)) == ERR_OK && zxid != 0) {
        assert_int_equal(zxid, ++expected);
        assert_memory_equal(entry.at, &zxid, sizeof zxid);
    }
    log_reader_close(reader);
    assert_true(code != ERR_OK || expected == last);
    return code;
}

/* Opens the store after a power loss, and returns where its log begins. */
static uint64_t expect_state(struct simdisk *sim, uint64_t last)
{
    simdisk_power_loss(sim, 1);
    struct store *store = store_rig_open_well(sim, &options);
    const uint64_t base = store_base_zxid(store);
    assert_int_equal(store_snapshot_zxid(store), NEWEST);
    assert_true(base <= NEWEST);
    assert_int_equal(read_log(store, last), ERR_OK);
    store_close(store);
    return base;
}

static void fill(struct simdisk *sim)
{
    simdisk_set_capacity(sim, simdisk_used(sim));
}

/* --- space --- */

static void test_log_takes_the_oldest_history_first(void **state)
{
    (void)state;
    struct simdisk *sim = make_image();
    struct store *store = store_rig_open_well(sim, &options);
    fill(sim);
    while (store_history_losses(store) == 0)
        assert_int_equal(append(store), ERR_OK);
    assert_int_equal(store_base_zxid(store), 7);
    assert_int_equal(simdisk_size(sim, snapshot(10)), SNAPSHOT);
    assert_non_null(strstr(store_history_loss(store), "space"));
    int code;
    while ((code = append(store)) == ERR_OK)
        continue;
    assert_int_equal(code, ERR_NO_SPACE);
    assert_non_null(strstr(store_error(store), "No space left on device"));
    assert_int_equal(store_last_zxid(store), 11 * 7); /* Four segments and two snapshots have made five segments. */
    simdisk_set_capacity(sim, 0);
    assert_int_equal(append(store), ERR_OK);
    store_close(store);
    assert_int_equal(expect_state(sim, 11 * 7 + 1), 28);
    simdisk_free(sim);
}

/* The batch has entries in the old segment while the older segments go. */
static void test_batch_across_a_drop(void **state)
{
    (void)state;
    struct simdisk *sim = make_image();
    struct store *store = store_rig_open_well(sim, &options);
    fill(sim);
    for (uint64_t zxid = LAST + 1; zxid <= LAST + 60; zxid++)
        assert_int_equal(store_append(store, zxid, (struct bytes){&zxid, sizeof zxid}), ERR_OK);
    assert_int_equal(store_history_losses(store), 1);
    assert_int_equal(store_sync(store), ERR_OK);
    store_close(store);
    expect_state(sim, LAST + 60);
    simdisk_free(sim);
}

static void test_epochs_take_history(void **state)
{
    (void)state;
    struct simdisk *sim = make_image();
    fill(sim);
    struct store *store = store_rig_open_well(sim, &options);
    assert_int_equal(store_set_epochs(store, (struct epochs){2, 1, true}), ERR_OK);
    assert_int_equal(store_history_losses(store), 1);
    store_close(store);
    assert_int_equal(expect_state(sim, LAST), 7);
    simdisk_free(sim);
}

static void test_room_is_made_as_far_as_needed(void **state)
{
    (void)state;
    struct simdisk *sim = make_image();
    struct store *store = store_rig_open_well(sim, &options);
    fill(sim);
    assert_true(store_make_room(store, 2 * SEGMENT));
    assert_int_equal(store_base_zxid(store), 14);
    assert_false(store_make_room(store, 100 * SEGMENT));
    assert_int_equal(store_base_zxid(store), 28);
    assert_false(store_snapshot_frees_log(store, 34));
    assert_true(store_snapshot_frees_log(store, 35));
    store_close(store);
    expect_state(sim, LAST);
    simdisk_free(sim);
}

static void test_damaged_snapshot_does_not_become_the_only_one(void **state)
{
    (void)state;
    struct simdisk *sim = make_image();
    simdisk_flip(sim, snapshot(NEWEST), 600 * 8);
    struct store *store = store_rig_open_well(sim, &options);
    fill(sim);
    assert_false(store_make_room(store, 100 * SEGMENT));
    assert_int_equal(store_snapshot_zxid(store), 20);
    assert_int_equal(store_base_zxid(store), 14);
    assert_int_equal(read_log(store, LAST), ERR_OK);
    store_close(store);
    simdisk_free(sim);
}

static void test_log_leaves_room_for_a_snapshot(void **state)
{
    (void)state;
    struct simdisk *sim = make_image();
    struct store *store = store_rig_open_well(sim, &options);
    struct snapshot_writer *writer;
    while (store_drop_history(store))
        continue;
    simdisk_set_capacity(sim, simdisk_used(sim) + SEGMENT + SECTOR);
    assert_int_equal(snapshot_writer_begin(store, LAST, &writer), ERR_OK);
    snapshot_writer_reserve(writer, SNAPSHOT);
    assert_int_equal(store_prepare(store), ERR_NO_SPACE);
    store_rig_finish_snapshot(store, writer, LAST);
    assert_int_equal(store_prepare(store), ERR_OK);
    store_close(store);
    simdisk_free(sim);
}

static void test_power_lost_while_history_goes(void **state)
{
    (void)state;
    struct simdisk *image = make_image();
    damage_entry(image, 9);
    bool off = true;
    for (uint64_t call = 1; off; call++) {
        for (uint64_t fate = 0; fate < 5; fate++) {
            struct simdisk *sim = simdisk_copy(image);
            struct store *store;
            simdisk_reset(sim);
            simdisk_power_off(sim, call);
            if (store_rig_open(sim, &options, &store) == ERR_OK)
                store_make_room(store, UINT64_MAX);
            store_close(store);
            off = simdisk_is_off(sim);
            simdisk_power_loss(sim, 5 * call + fate);
            expect_state(sim, LAST);
            simdisk_free(sim);
        }
    }
    simdisk_free(image);
}

/* --- damage --- */

static void test_each_damaged_entry(void **state)
{
    (void)state;
    struct simdisk *image = make_image();
    for (uint64_t zxid = 1; zxid <= LAST; zxid++) {
        struct simdisk *sim = simdisk_copy(image);
        struct store *store;
        char lost[64];
        damage_entry(sim, zxid);
        if (zxid <= NEWEST) {
            assert_int_equal(expect_state(sim, LAST), zxid);
            assert_int_equal(expect_state(sim, LAST), zxid);
        } else {
            assert_int_equal(store_rig_open(sim, &options, &store), ERR_CORRUPT);
            snprintf(lost, sizeof lost, "loses every write after zxid 0x%" PRIx64 "%s", zxid - 1,
                     zxid < LAST ? ", at least up to zxid 0x28" : "");
            assert_non_null(strstr(store_rig_text, lost));
            assert_int_equal(simdisk_used(sim), simdisk_used(image));
        }
        simdisk_free(sim);
    }
    simdisk_free(image);
}

static void test_old_segment_is_missing_short_or_blank(void **state)
{
    (void)state;
    static const uint8_t zeros[SEGMENT];
    struct simdisk *image = make_image();
    for (uint64_t number = 1; number <= 4; number++) {
        for (unsigned kind = 0; kind < 4; kind++) {
            struct simdisk *sim = simdisk_copy(image);
            if (kind == 3)
                simdisk_patch(sim, segment(number), 7 * SECTOR, zeros, SECTOR);
            else
                simdisk_put(sim, segment(number), kind == 0 ? NULL : zeros, kind == 1 ? 100 : SEGMENT);
            assert_int_equal(expect_state(sim, LAST), 7 * number);
            assert_int_equal(simdisk_size(sim, segment(1)) + simdisk_size(sim, segment(number)), 0);
            simdisk_free(sim);
        }
    }
    simdisk_free(image);
}

/* One read fails, whichever. The store then either refuses or has lost only history, and mostly the latter. */
static void test_unreadable_history(void **state)
{
    (void)state;
    struct simdisk *image = make_image();
    unsigned shortened = 0;
    bool failed = true;
    for (uint64_t call = 1; failed; call++) {
        struct simdisk *sim = simdisk_copy(image);
        struct store *store;
        simdisk_reset(sim);
        simdisk_fail(sim, call, 1, EIO);
        const int code = store_rig_open(sim, &options, &store);
        assert_true(code == ERR_OK || code == ERR_IO);
        shortened += code == ERR_OK && store_history_losses(store) > 0;
        store_close(store);
        failed = simdisk_failed(sim);
        expect_state(sim, LAST);
        simdisk_free(sim);
    }
    assert_true(shortened >= 4 * 4 + 2 * 3); /* the calls for four segments and two snapshots */
    simdisk_free(image);
}

/* A cut at the first damage would lose the entries 31 to 37 as well. */
static void test_refusal_names_the_damage_that_counts(void **state)
{
    (void)state;
    static const uint8_t zeros[SEGMENT];
    struct simdisk *sim = make_image();
    struct store *store;
    damage_entry(sim, 3);
    damage_entry(sim, 38);
    assert_int_equal(store_rig_open(sim, &options, &store), ERR_CORRUPT);
    assert_non_null(strstr(store_rig_text, "log-0000000000000006: corrupt at offset 1536"));
    assert_non_null(strstr(store_rig_text, "after zxid 0x25, at least up to zxid 0x28"));
    simdisk_patch(sim, segment(6), 1536, zeros, SEGMENT - 1536);
    expect_state(sim, 0x25);
    simdisk_free(sim);
}

static void test_damaged_snapshot_makes_up_for_nothing(void **state)
{
    (void)state;
    struct simdisk *sim = make_image();
    struct store *store;
    damage_entry(sim, 25);
    simdisk_flip(sim, snapshot(NEWEST), 600 * 8);
    const uint64_t used = simdisk_used(sim);
    assert_int_equal(store_rig_open(sim, &options, &store), ERR_CORRUPT);
    assert_non_null(strstr(store_rig_text, "loses every write after zxid 0x18"));
    assert_int_equal(simdisk_used(sim), used);
    simdisk_free(sim);
}

static void test_damage_that_a_reader_finds(void **state)
{
    (void)state;
    struct simdisk *sim = make_image();
    struct store *store = store_rig_open_well(sim, &options);
    damage_entry(sim, 9);
    assert_int_equal(read_log(store, LAST), ERR_NO_NODE);
    assert_non_null(strstr(store_history_loss(store), segment(2)));
    assert_int_equal(store_base_zxid(store), 14);
    assert_int_equal(read_log(store, LAST), ERR_OK);
    damage_entry(sim, 32);
    assert_int_equal(read_log(store, LAST), ERR_CORRUPT);
    assert_non_null(strstr(store_error(store), segment(5)));
    store_close(store);
    simdisk_free(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_log_takes_the_oldest_history_first),
        cmocka_unit_test(test_batch_across_a_drop),
        cmocka_unit_test(test_epochs_take_history),
        cmocka_unit_test(test_room_is_made_as_far_as_needed),
        cmocka_unit_test(test_damaged_snapshot_does_not_become_the_only_one),
        cmocka_unit_test(test_log_leaves_room_for_a_snapshot),
        cmocka_unit_test(test_power_lost_while_history_goes),
        cmocka_unit_test(test_each_damaged_entry),
        cmocka_unit_test(test_old_segment_is_missing_short_or_blank),
        cmocka_unit_test(test_unreadable_history),
        cmocka_unit_test(test_refusal_names_the_damage_that_counts),
        cmocka_unit_test(test_damaged_snapshot_makes_up_for_nothing),
        cmocka_unit_test(test_damage_that_a_reader_finds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
