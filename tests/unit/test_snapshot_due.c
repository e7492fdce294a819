/* Tests how often snapshots are written, for trees of every size and for small and large writes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/limits.h"
#include "replica/store/snapshot_due.h"

enum { STEP_ENTRIES = 100, SMALL_ENTRY_BYTES = 80 };

/* Writes entries until a snapshot is due. */
static struct snapshot_facts write_until_due(struct snapshot_facts facts, uint64_t entry_bytes)
{
    while (!snapshot_is_due(&facts)) {
        facts.log_entries += STEP_ENTRIES;
        facts.log_bytes += STEP_ENTRIES * entry_bytes;
    }
    return facts;
}

static void snapshots_write_at_most_three_times_the_log(void **state)
{
    (void)state;
    for (uint64_t tree_bytes = KIB; tree_bytes <= (uint64_t)16 * 1024 * MIB; tree_bytes *= 4)
        for (uint64_t entry_bytes = SMALL_ENTRY_BYTES; entry_bytes < 64 * KIB; entry_bytes *= 8) {
            const struct snapshot_facts due =
                write_until_due((struct snapshot_facts){.tree_bytes = tree_bytes}, entry_bytes);
            assert_true(3 * due.log_bytes >= tree_bytes);
            /* The log stays bounded too. */
            assert_true(due.log_bytes - STEP_ENTRIES * entry_bytes <= 256 * MIB ||
                        3 * (due.log_bytes - STEP_ENTRIES * entry_bytes) < tree_bytes);
        }
}

static void a_snapshot_that_exceeds_its_estimate_counts_in_full(void **state)
{
    const struct snapshot_facts facts = {.tree_bytes = MIB, .written_bytes = 900 * MIB};
    (void)state;
    assert_int_equal(write_until_due(facts, SMALL_ENTRY_BYTES).log_bytes / MIB, 300);
}

static void a_small_tree_is_written_after_100000_entries_or_32_mib(void **state)
{
    const struct snapshot_facts facts = {.tree_bytes = MIB};
    (void)state;
    assert_int_equal(write_until_due(facts, SMALL_ENTRY_BYTES).log_entries, 100000);
    assert_int_equal(write_until_due(facts, KIB).log_bytes / MIB, 32);
}

static void a_given_number_of_entries_holds(void **state)
{
    const struct snapshot_facts often = {.tree_bytes = 1024 * MIB, .every_entries = 500};
    const struct snapshot_facts seldom = {.tree_bytes = MIB, .every_entries = 300000};
    (void)state;
    assert_int_equal(write_until_due(often, SMALL_ENTRY_BYTES).log_entries, 500);
    assert_int_equal(write_until_due(seldom, SMALL_ENTRY_BYTES).log_entries, 300000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(snapshots_write_at_most_three_times_the_log),
                                       cmocka_unit_test(a_snapshot_that_exceeds_its_estimate_counts_in_full),
                                       cmocka_unit_test(a_small_tree_is_written_after_100000_entries_or_32_mib),
                                       cmocka_unit_test(a_given_number_of_entries_holds)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
