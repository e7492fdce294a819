/* The order and the cost of the changes that come out of a difference. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "fs/mount/events/ghost_diff.h"

enum { ROOT = 1, OTHER = 2, OUTER = 3, INNER = 4, FIRST_ID = 100 };

static uint64_t parent_of(void *arg, uint64_t id)
{
    (void)arg;
    return id == INNER ? OUTER : 0;
}

static int make_diff(void **state)
{
    *state = ghost_diff_new(parent_of, NULL);
    return 0;
}

static int free_diff(void **state)
{
    ghost_diff_free(*state);
    return 0;
}

/* A name that begins with a capital letter is a directory's. */
static struct ghost_change change_of(enum ghost_kind kind, uint64_t id, uint64_t parent, const char *name)
{
    const enum node_kind node_kind = *name >= 'A' && *name <= 'Z' ? KIND_DIRECTORY : KIND_FILE;
    return (struct ghost_change){.kind = kind, .node_kind = node_kind, .id = id, .parent = parent, .name = name};
}

static void note(struct ghost_diff *diff, enum ghost_kind kind, uint64_t id, uint64_t parent, const char *name)
{
    const struct ghost_change change = change_of(kind, id, parent, name);
    ghost_diff_note(diff, &change);
}

static void note_at(struct ghost_diff *diff, uint64_t zxid, enum ghost_kind kind, uint64_t id, const char *name)
{
    struct ghost_change change = change_of(kind, id, ROOT, name);
    change.zxid = zxid;
    ghost_diff_note_dated(diff, &change);
}

static void note_move_from(struct ghost_diff *diff, uint64_t id, uint64_t parent, const char *name, uint64_t to_parent,
                           const char *to_name)
{
    struct ghost_change change = change_of(GHOST_RENAME, id, parent, name);
    change.to_parent = to_parent;
    change.to_name = to_name;
    ghost_diff_note(diff, &change);
}

static void note_move(struct ghost_diff *diff, uint64_t id, const char *name, uint64_t to_parent, const char *to_name)
{
    note_move_from(diff, id, ROOT, name, to_parent, to_name);
}

static bool is_not_stuck(void *stuck, uint64_t directory)
{
    return directory != *(const uint64_t *)stuck;
}

/* Takes out all that can go on while one directory is stuck. `expected` has a word for each change: +created, -deleted,
 * =written, ~attributes, or from>to. A rename that replaces a file ends with an exclamation mark. */
static void expect_changes(struct ghost_diff *diff, uint64_t stuck, const char *expected)
{
    static const char *const signs[] = {
        [GHOST_CREATE] = "+", [GHOST_DELETE] = "-", [GHOST_RENAME] = "", [GHOST_DATA] = "=", [GHOST_ATTR] = "~"};
    char text[256] = "";
    for (struct ghost_change change; ghost_diff_next(diff, stuck ? is_not_stuck : NULL, &stuck, &change);) {
        const size_t len = strlen(text);
        const bool moves = change.kind == GHOST_RENAME;
        snprintf(text + len, sizeof text - len, "%s%s%s%s%s%s", len ? " " : "", signs[change.kind], change.name,
                 moves ? ">" : "", moves ? change.to_name : "", change.other ? "!" : "");
    }
    assert_string_equal(text, expected);
    assert_true(stuck || ghost_diff_count(diff) == 0);
}

static void test_later_write_keeps_both_places(void **state)
{
    note(*state, GHOST_CREATE, 10, ROOT, "a");
    note(*state, GHOST_DATA, 11, ROOT, "marker");
    for (int i = 0; i < 3; i++) {
        note(*state, GHOST_DATA, 10, ROOT, "a");
        note(*state, GHOST_DATA, 11, ROOT, "marker");
    }
    expect_changes(*state, 0, "+a =marker =a =marker");
}

static void test_name_counts_with_its_last_change(void **state)
{
    note(*state, GHOST_DATA, 10, ROOT, "lock");
    note(*state, GHOST_CREATE, 11, ROOT, "draft");
    note(*state, GHOST_CREATE, 12, ROOT, "part");
    note_move(*state, 11, "draft", ROOT, "index");
    note(*state, GHOST_DELETE, 10, ROOT, "lock");
    expect_changes(*state, 0, "+part >index =index -lock");
}

static void test_entries_do_not_hurry_their_directory(void **state)
{
    note(*state, GHOST_CREATE, 10, ROOT, "A");
    note(*state, GHOST_CREATE, 11, ROOT, "B");
    note(*state, GHOST_CREATE, 12, 11, "inner");
    note(*state, GHOST_DATA, 13, OTHER, "elsewhere");
    expect_changes(*state, ROOT, "=elsewhere");
    expect_changes(*state, 0, "+A +B +inner");
}

static void test_move_keeps_the_order_of_both_directories(void **state)
{
    note(*state, GHOST_DATA, 10, OTHER, "before");
    note_move(*state, 11, "a", OTHER, "b");
    note(*state, GHOST_DATA, 12, ROOT, "after");
    expect_changes(*state, OTHER, "");
    ghost_diff_note_room(*state, OTHER);
    expect_changes(*state, FIRST_ID, "=before a>b =after");
}

/* The kernel refuses to move a directory below itself, so the former child must have left. */
static void test_directory_enters_its_former_child(void **state)
{
    note_move_from(*state, 11, 10, "Child", OTHER, "Free");
    note_move(*state, 10, "Parent", 11, "Below");
    note_move_from(*state, 11, OTHER, "Free", OTHER, "Top");
    expect_changes(*state, 0, "Child>Top Parent>Below");
}

static void test_directory_waits_for_an_earlier_move_above_its_target(void **state)
{
    note_move_from(*state, OUTER, OTHER, "Outer", OTHER, "Renamed");
    note_move(*state, 10, "A", INNER, "B");
    expect_changes(*state, OTHER, "");
    ghost_diff_note_room(*state, OTHER);
    expect_changes(*state, 0, "Outer>Renamed A>B");
}

/* This mount takes the old name of Inner. The kernel may still keep Inner below Parent, and no record says so. */
static void test_directory_enters_a_child_that_has_lost_its_name(void **state)
{
    const struct ghost_change local = change_of(GHOST_CREATE, 12, 10, "Inner");
    struct ghost_change late[2];
    note_move_from(*state, INNER, 10, "Inner", OUTER, "Inner");
    assert_int_equal(ghost_diff_overtake(*state, &local, late), 0);
    note_move(*state, 10, "Parent", INNER, "Below");
    note_move_from(*state, OUTER, OTHER, "Outer", OTHER, "Renamed");
    expect_changes(*state, 0, "Outer>Renamed +Inner Parent>Below");
}

static void test_replacement_is_a_rename(void **state)
{
    note(*state, GHOST_DELETE, 10, ROOT, "conf");
    note(*state, GHOST_DATA, 11, ROOT, "between");
    note(*state, GHOST_CREATE, 12, ROOT, "conf");
    expect_changes(*state, 0, "=between >conf! =conf");
    note_move(*state, 12, "conf", ROOT, "backup");
    note_move(*state, 13, "known", ROOT, "conf");
    note(*state, GHOST_DELETE, 12, ROOT, "backup");
    expect_changes(*state, 0, "known>conf!");
}

static void test_what_cannot_replace(void **state)
{
    struct ghost_change link = change_of(GHOST_CREATE, 12, ROOT, "link");
    link.name_id = 20;
    note(*state, GHOST_DELETE, 10, ROOT, "D");
    note(*state, GHOST_CREATE, 11, ROOT, "D");
    note(*state, GHOST_DELETE, 12, ROOT, "link");
    ghost_diff_note(*state, &link);
    note(*state, GHOST_DELETE, 13, ROOT, "gone");
    note(*state, GHOST_CREATE, 14, ROOT, "gone");
    note(*state, GHOST_DELETE, 14, ROOT, "gone");
    expect_changes(*state, 0, "-D +D -link +link -gone");
}

static void test_write_outlasts_its_name(void **state)
{
    struct ghost_change change = change_of(GHOST_DELETE, 10, ROOT, "brief");
    change.linked = true;
    note(*state, GHOST_CREATE, 10, ROOT, "brief");
    note(*state, GHOST_DATA, 10, ROOT, "brief");
    ghost_diff_note(*state, &change);
    assert_true(ghost_diff_next(*state, NULL, NULL, &change));
    assert_true(change.kind == GHOST_DATA && change.id == 10 && change.nameless);
    expect_changes(*state, 0, "");
}

static void test_steps_of_two_trees_follow_their_zxids(void **state)
{
    note_at(*state, 7, GHOST_CREATE, 10, "third");
    note_at(*state, 5, GHOST_CREATE, 11, "second");
    note_at(*state, 8, GHOST_DATA, 12, "fourth");
    note_at(*state, 2, GHOST_DELETE, 13, "first");
    note(*state, GHOST_ATTR, 14, ROOT, "live");
    expect_changes(*state, 0, "-first +second +third =fourth ~live");
}

struct one_at_a_time {
    bool has_room;
    size_t questions;
};

static bool take_room(void *arg, uint64_t directory)
{
    struct one_at_a_time *lane = arg;
    const bool has_room = directory == OTHER && lane->has_room;
    lane->has_room &= !has_room;
    lane->questions++;
    return has_room;
}

/* One directory goes on change by change, and all others are stuck. */
static void test_cost_is_linear(void **state)
{
    enum { CHANGES = 20000, STUCK = 1000 };
    struct one_at_a_time lane = {0};
    struct ghost_change change;
    char name[16];
    for (uint64_t i = 0; i < CHANGES + STUCK; i++) {
        snprintf(name, sizeof name, "%u", (unsigned)i);
        note(*state, GHOST_CREATE, FIRST_ID + STUCK + i, i < CHANGES ? OTHER : FIRST_ID + i - CHANGES, name);
    }
    for (uint64_t i = 0; i < CHANGES; i++) {
        lane.has_room = true;
        ghost_diff_note_room(*state, OTHER);
        assert_true(ghost_diff_next(*state, take_room, &lane, &change));
        assert_int_equal(change.id, FIRST_ID + STUCK + i);
        assert_false(ghost_diff_next(*state, take_room, &lane, &change));
    }
    assert_in_range(lane.questions, CHANGES, 2 * CHANGES + STUCK);
}

#define DIFF_TEST(name) cmocka_unit_test_setup_teardown(name, make_diff, free_diff)

int main(void)
{
    const struct CMUnitTest tests[] = {
        DIFF_TEST(test_later_write_keeps_both_places),
        DIFF_TEST(test_name_counts_with_its_last_change),
        DIFF_TEST(test_entries_do_not_hurry_their_directory),
        DIFF_TEST(test_move_keeps_the_order_of_both_directories),
        DIFF_TEST(test_directory_enters_its_former_child),
        DIFF_TEST(test_directory_waits_for_an_earlier_move_above_its_target),
        DIFF_TEST(test_directory_enters_a_child_that_has_lost_its_name),
        DIFF_TEST(test_replacement_is_a_rename),
        DIFF_TEST(test_what_cannot_replace),
        DIFF_TEST(test_write_outlasts_its_name),
        DIFF_TEST(test_steps_of_two_trees_follow_their_zxids),
        DIFF_TEST(test_cost_is_linear),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
