/* State versions 14 and 15: the count of rewrites, the edits that spare other writers' bytes, the times that a writer
 * gives, and an mtime that differs after each change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "replica/state/apply/changes.h"
#include "replica/state/tree_limit.h"
#include "replica/zk/convert/convert.h"
#include "tests/support/grant_world.h"

#define SECOND_NS INT64_C(1000000000)
#define NOW_NS    (1000000 * SECOND_NS)

static const struct edit append = {.kind = EDIT_APPEND, .data = {"more", 4}};

/* Returns a story with a session, a directory d and a file d/f that has content. All were made an hour ago. */
static struct story *story_in(uint32_t version)
{
    struct story *story = story_new();
    story->now_ns = NOW_NS - 3600 * SECOND_NS;
    story_version(story, version);
    story_session(story, 1);
    assert_int_equal(story_make(story, "d", KIND_DIRECTORY), ERR_OK);
    assert_int_equal(story_make(story, "d/f", KIND_FILE), ERR_OK);
    assert_int_equal(story_write(story, "d/f", "first"), ERR_OK);
    story->now_ns = NOW_NS;
    return story;
}

static int begin(void **story)
{
    *story = story_in(STATE_VERSION);
    return 0;
}

static int end(void **story)
{
    story_free(*story);
    return 0;
}

/* Returns a write with one edit, or without edits if `edit` is NULL. */
static struct request write_of(const char *path, const struct edit *edit, int64_t mtime_ns, int64_t ctime_ns)
{
    const struct op_write op = {story_at(path), NO_VERSION_CHECK,     edit,
                                edit != NULL,   .mtime_ns = mtime_ns, .ctime_ns = ctime_ns};
    return (struct request){.kind = OP_WRITE, .write = op};
}

static struct request set_attr_of(uint32_t mask, int64_t ctime_ns)
{
    const struct op_set_attr op = {story_at("d/f"), NO_VERSION_CHECK, mask, 0600, .mtime_ns = 7, .ctime_ns = ctime_ns};
    return (struct request){.kind = OP_SET_ATTR, .set_attr = op};
}

static void must_apply(struct story *story, struct request request)
{
    assert_int_equal(story_apply(story, request), ERR_OK);
}

static void apply_both(struct story *story, struct request first, struct request second)
{
    const struct request ops[] = {first, second};
    must_apply(story, (struct request){.kind = OP_MULTI, .multi = {ops, 2}});
}

static void create_unborn(struct story *story, const char *path)
{
    must_apply(story, (struct request){.kind = OP_CREATE, .create = {story_at(path), KIND_FILE, .unborn = true}});
}

static void expect_times(const struct story *story, const char *path, int64_t mtime_ns, int64_t ctime_ns)
{
    assert_int_equal(story_stat(story, path).mtime_ns, mtime_ns);
    assert_int_equal(story_stat(story, path).ctime_ns, ctime_ns);
}

/* --- rewrites --- */

static uint32_t rewrites_after(struct story *story, struct edit edit)
{
    must_apply(story, write_of("d/f", &edit, 0, 0));
    return story_stat(story, "d/f").rewrites;
}

static void test_only_a_write_that_discards_content_counts(void **state)
{
    (void)state;
    struct story *story = story_in(STATE_VERSION_REWRITES);
    assert_int_equal(rewrites_after(story, append), 0);
    assert_int_equal(rewrites_after(story, (struct edit){.kind = EDIT_PUT, .data = {"in its place", 12}}), 0);
    assert_int_equal(rewrites_after(story, (struct edit){.kind = EDIT_TRUNCATE, .offset = 1}), 0);
    assert_int_equal(rewrites_after(story, (struct edit){.kind = EDIT_TRUNCATE}), 1);
    assert_int_equal(rewrites_after(story, (struct edit){.kind = EDIT_TRUNCATE}), 1);
    assert_int_equal(rewrites_after(story, append), 1);
    assert_int_equal(rewrites_after(story, (struct edit){.kind = EDIT_DROP}), 2);
    assert_int_equal(story_link(story, "d/f", "link"), ERR_OK);
    assert_int_equal(story_write(story, "link", "second"), ERR_OK);
    assert_int_equal(story_write(story, "link", "second"), ERR_OK);
    assert_int_equal(story_delete(story, "d/f"), ERR_OK);
    story_reload(story);
    assert_int_equal(story_stat(story, "link").rewrites, 3);
    story_version(story, STATE_VERSION_EMPTY_REWRITES);
    for (uint32_t expected = 4; expected <= 5; expected++) {
        must_apply(story, write_of("link", &(struct edit){.kind = EDIT_TRUNCATE}, 0, 0));
        assert_int_equal(story_stat(story, "link").rewrites, expected);
    }
    story_free(story);
}

/* --- edits that spare other writers' bytes --- */

static struct data *content_of(const struct story *story)
{
    return node_data(state_node(story->state, story_stat(story, "d/f").id));
}

static void expect_content(const struct story *story, const char *expected, size_t len)
{
    char content[16];
    assert_int_equal(data_read(content_of(story), 0, content, sizeof content), len);
    assert_memory_equal(content, expected, len);
}

static void test_growth_changes_no_byte(void **state)
{
    (void)state;
    struct story *story = story_in(STATE_VERSION_SPARING_EDITS - 1);
    const struct edit longer = {.kind = EDIT_GROW, .offset = 7};
    assert_int_equal(story_apply(story, write_of("d/f", &longer, 0, 0)), ERR_INVALID);
    story_version(story, STATE_VERSION_SPARING_EDITS);
    assert_int_equal(rewrites_after(story, (struct edit){.kind = EDIT_GROW, .offset = 2}), 0);
    assert_int_equal(rewrites_after(story, longer), 0);
    expect_content(story, "first\0\0", 7);
    story_free(story);
}

/* The write in place repeats the old byte. The history has no content, so the result must not depend on that byte. */
static void test_a_head_is_removed_only_after_appends(void **state)
{
    struct story *story = *state;
    uint8_t mark[HEAD_MARK_BYTES];
    struct edit removal = {EDIT_REMOVE_HEAD, 4, {mark, sizeof mark}};
    const struct edit rewrite[] = {{.kind = EDIT_TRUNCATE}, append}, patch = {EDIT_PUT, 0, {"m", 1}};
    assert_int_equal(story_write(story, "d/f", "more"), ERR_OK);
    data_head_mark(story_stat(story, "d/f").version, story_stat(story, "d/f").rewrites, mark);
    for (size_t i = 0; i < 2; i++) {
        must_apply(story, write_of("d/f", &rewrite[i], 0, 0));
        assert_int_equal(story_apply(story, write_of("d/f", &removal, 0, 0)), ERR_BASE_CHANGED);
    }
    data_head_mark(story_stat(story, "d/f").version, story_stat(story, "d/f").rewrites, mark);
    const uint64_t tree_bytes = state_tree_bytes(story->state);
    const uint32_t rewrites = rewrites_after(story, patch);
    assert_int_equal(state_tree_bytes(story->state), tree_bytes);
    assert_int_equal(story_apply(story, write_of("d/f", &removal, 0, 0)), ERR_BASE_CHANGED);
    data_head_mark(story_stat(story, "d/f").version, rewrites, mark);
    must_apply(story, write_of("d/f", &append, 0, 0));
    assert_int_equal(rewrites_after(story, removal), rewrites + 1);
    expect_content(story, "more", 4);
    removal.data.len--;
    assert_int_equal(story_apply(story, write_of("d/f", &removal, 0, 0)), ERR_INVALID);
}

/* --- a writer's times --- */

static void test_a_write_stores_the_times_of_its_writer(void **state)
{
    struct story *story = *state;
    must_apply(story, write_of("d/f", &append, NOW_NS - 5, NOW_NS - 3));
    expect_times(story, "d/f", NOW_NS - 5, NOW_NS - 3);
    assert_int_equal(story_stat(story, "d/f").aversion, 0);
    assert_false(changes_have(&story->changes, CHANGE_ATTR));
    must_apply(story, write_of("d/f", &append, NOW_NS - 5, NOW_NS - 2));
    expect_times(story, "d/f", NOW_NS - 4, NOW_NS - 2);
    must_apply(story, write_of("d/f", NULL, NOW_NS - 9, NOW_NS - 9));
    expect_times(story, "d/f", NOW_NS - 4, NOW_NS - 2);
    create_unborn(story, "new");
    must_apply(story, write_of("new", NULL, NOW_NS - 9, NOW_NS - 8));
    expect_times(story, "new", NOW_NS - 9, NOW_NS - 8);
}

static void test_a_ctime_survives_changes_of_attributes(void **state)
{
    struct story *story = *state;
    apply_both(story, set_attr_of(ATTR_MODE, 0), write_of("d/f", &append, NOW_NS - 5, NOW_NS - 3));
    expect_times(story, "d/f", NOW_NS - 5, NOW_NS - 3);
    apply_both(story, write_of("d/f", &append, NOW_NS - 2, NOW_NS - 2), set_attr_of(ATTR_MTIME, NOW_NS - 1));
    expect_times(story, "d/f", 7, NOW_NS - 1);
}

static void test_a_writer_cannot_give_any_time(void **state)
{
    (void)state;
    const int64_t oldest_ns = NOW_NS - 86400 * SECOND_NS, newest_ns = NOW_NS + 60 * SECOND_NS;
    const int64_t cases[][2] = {{oldest_ns, oldest_ns},  {newest_ns, newest_ns}, {oldest_ns - 1, NOW_NS},
                                {newest_ns + 1, NOW_NS}, {INT64_MIN, NOW_NS},    {INT64_MAX, NOW_NS}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct story *story = story_in(STATE_VERSION);
        must_apply(story, write_of("d/f", &append, cases[i][0], cases[i][0]));
        expect_times(story, "d/f", cases[i][1], cases[i][1]);
        must_apply(story, set_attr_of(ATTR_MTIME, cases[i][0]));
        expect_times(story, "d/f", 7, cases[i][1]);
        must_apply(story, write_of("d", &append, cases[i][0], cases[i][0]));
        expect_times(story, "d", NOW_NS, NOW_NS);
        story_free(story);
    }
}

static void test_the_right_to_write_is_enough(void **state)
{
    (void)state;
    uint64_t sessions[ASKERS];
    struct story *story = world_new(sessions);
    assert_int_equal(story_set_attr(story, "team/f", ATTR_MODE, 0666, 0), ERR_OK);
    story->now_ns = NOW_NS;
    story->session = sessions[USER];
    assert_int_equal(story_set_attr(story, "team/f", ATTR_MTIME, 0, 0), ERR_ACCESS);
    must_apply(story, write_of("team/f", &append, NOW_NS - 5, NOW_NS - 3));
    expect_times(story, "team/f", NOW_NS - 5, NOW_NS - 3);
    story_free(story);
}

static void test_a_ttl_runs_from_the_entry(void **state)
{
    struct story *story = *state;
    struct op_delete due;
    assert_int_equal(story_make_as(story, "short", KIND_FILE, (struct lifetime){.ttl_ms = 1000}), ERR_OK);
    must_apply(story, write_of("short", &append, NOW_NS - 9 * SECOND_NS, NOW_NS + 9 * SECOND_NS));
    assert_false(state_next_due(story->state, NOW_NS + SECOND_NS - 1, 0, &due));
    assert_true(state_next_due(story->state, NOW_NS + SECOND_NS, 0, &due));
}

/* --- distinct times --- */

static void expect_later(const struct story *story, const char *path, int64_t *last_ns)
{
    const struct node_stat stat = story_stat(story, path);
    assert_true(stat.mtime_ns > *last_ns && stat.ctime_ns == stat.mtime_ns);
    *last_ns = stat.mtime_ns;
}

static void test_writes_of_one_date_differ(void **state)
{
    struct story *story = *state;
    int64_t last_ns = NOW_NS - 1;
    for (int i = 0; i < 3; i++) {
        assert_int_equal(story_write(story, "d/f", "same"), ERR_OK);
        expect_later(story, "d/f", &last_ns);
    }
}

static void test_each_change_of_a_listing_gives_a_new_time(void **state)
{
    struct story *story = *state;
    int64_t last_ns = NOW_NS - 1;
    create_unborn(story, "d/new");
    expect_later(story, "d", &last_ns);
    must_apply(story, write_of("d/new", &append, NOW_NS - 5, NOW_NS - 5));
    expect_later(story, "d", &last_ns);
    assert_int_equal(story_link(story, "d/f", "d/link"), ERR_OK);
    expect_later(story, "d", &last_ns);
    assert_int_equal(story_rename(story, "d/new", "d/link"), ERR_OK);
    expect_later(story, "d", &last_ns);
    assert_int_equal(story_rename(story, "d/link", "away"), ERR_OK);
    expect_later(story, "d", &last_ns);
    assert_int_equal(story_delete(story, "d/f"), ERR_OK);
    expect_later(story, "d", &last_ns);
    assert_int_equal(story_make_as(story, "d/owned", KIND_FILE, (struct lifetime){.ephemeral = true}), ERR_OK);
    expect_later(story, "d", &last_ns);
    assert_int_equal(story_close(story, story->session), ERR_OK);
    expect_later(story, "d", &last_ns);
    assert_int_equal(last_ns, NOW_NS + 7);
}

static void test_a_change_of_kind_gives_the_directory_a_new_time(void **state)
{
    struct story *story = *state;
    assert_int_equal(client_make(story, "d/z", "data"), ERR_OK);
    const struct node_stat before = story_stat(story, "d");
    client_session(story, 2, "ip:10.0.0.1");
    assert_int_equal(client_make(story, "d/z/child", ""), ERR_OK);
    const struct node_stat after = story_stat(story, "d");
    assert_true(after.mtime_ns > before.mtime_ns);
    assert_true(after.cversion == before.cversion && after.pzxid == before.pzxid);
}

static void test_a_container_with_a_raised_time_rests(void **state)
{
    struct story *story = *state;
    struct op_delete due;
    assert_int_equal(story_make_as(story, "c", KIND_DIRECTORY, (struct lifetime){.container = true}), ERR_OK);
    assert_int_equal(story_make(story, "c/child", KIND_FILE), ERR_OK);
    assert_int_equal(story_delete(story, "c/child"), ERR_OK);
    assert_false(state_next_due(story->state, NOW_NS + CONTAINER_REST_NS / 2, 0, &due));
    assert_true(state_next_due(story->state, NOW_NS + 2 * CONTAINER_REST_NS, 0, &due));
}

static struct zk_stat zk_stat_of(const struct story *story, const char *path)
{
    const struct node_stat stat = story_stat(story, path);
    struct zk_stat shown;
    convert_stat(&stat, &shown);
    return shown;
}

static void test_clients_see_a_birth_as_a_creation(void **state)
{
    struct story *story = *state;
    const struct zk_stat before = zk_stat_of(story, "d");
    create_unborn(story, "d/new");
    assert_int_equal(zk_stat_of(story, "d").cversion, before.cversion);
    must_apply(story, write_of("d/new", NULL, 0, 0));
    const struct zk_stat after = zk_stat_of(story, "d");
    assert_int_equal(after.cversion, before.cversion + 1);
    assert_int_equal(after.pzxid, story->result.zxid);
    assert_int_equal(after.mtime_ms, before.mtime_ms);
}

static void test_the_version_before_has_none_of_this(void **state)
{
    (void)state;
    struct story *story = story_in(STATE_VERSION_WRITE_TIMES - 1);
    assert_int_equal(story_apply(story, write_of("d/f", &append, NOW_NS, 0)), ERR_INVALID);
    assert_int_equal(story_apply(story, write_of("d/f", &append, 0, NOW_NS)), ERR_INVALID);
    assert_int_equal(story_apply(story, set_attr_of(ATTR_MODE, NOW_NS)), ERR_INVALID);
    assert_int_equal(rewrites_after(story, (struct edit){.kind = EDIT_TRUNCATE}), 0);
    assert_int_equal(rewrites_after(story, append), 0);
    expect_times(story, "d/f", NOW_NS, NOW_NS);
    create_unborn(story, "d/new");
    story->now_ns += SECOND_NS;
    must_apply(story, write_of("d/new", NULL, 0, 0));
    expect_times(story, "d", NOW_NS, NOW_NS);
    story_free(story);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_write_that_discards_content_counts),
        cmocka_unit_test(test_growth_changes_no_byte),
        TEST(test_a_head_is_removed_only_after_appends),
        TEST(test_a_write_stores_the_times_of_its_writer),
        TEST(test_a_ctime_survives_changes_of_attributes),
        cmocka_unit_test(test_a_writer_cannot_give_any_time),
        cmocka_unit_test(test_the_right_to_write_is_enough),
        TEST(test_a_ttl_runs_from_the_entry),
        TEST(test_writes_of_one_date_differ),
        TEST(test_each_change_of_a_listing_gives_a_new_time),
        TEST(test_a_change_of_kind_gives_the_directory_a_new_time),
        TEST(test_a_container_with_a_raised_time_rests),
        TEST(test_clients_see_a_birth_as_a_creation),
        cmocka_unit_test(test_the_version_before_has_none_of_this),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
