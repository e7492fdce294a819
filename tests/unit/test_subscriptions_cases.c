/* Rare combinations of views with hard links, grants and reconnects, which only one in thousands of random runs
 * reaches. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "proto/base/memory.h"
#include "replica/state/apply/changes.h"
#include "replica/view/leaving.h"
#include "replica/view/subscriptions.h"
#include "replica/view/view_read.h"
#include "tests/support/state_story.h"

enum { LARGE_BYTES = 16 * LIMIT_BLOCK_BYTES };

struct rig {
    struct story *story;
    struct subscriptions *subscriptions;
    struct subscriber *subscriber;
    struct state *view;
    struct leaving leaving;
    uint64_t asked;       /* the number of the last request that confirms an unsubscribe */
    uint64_t installed;   /* bytes of records */
    size_t missed_writes; /* among the changes that were sent as missed */
};

static int set_up(void **state)
{
    struct rig *rig = *state = mem_new(sizeof *rig);
    rig->story = story_new();
    story_version(rig->story, STATE_VERSION);
    story_session(rig->story, 1);
    static const char *const directories[] = {"out", "out/way", "out/way/team", "out/way/team/a", "out/way/team/b"};
    for (size_t i = 0; i < sizeof directories / sizeof *directories; i++)
        assert_int_equal(story_make(rig->story, directories[i], KIND_DIRECTORY), ERR_OK);
    assert_int_equal(story_make(rig->story, "out/way/team/a/file", KIND_FILE), ERR_OK);
    rig->subscriptions = subscriptions_new();
    rig->view = view_new();
    rig->subscriber = subscriber_new(rig->subscriptions, rig->story->state, 0, NULL, NULL);
    subscriber_allow_absent(rig->subscriber);
    return 0;
}

static int tear_down(void **state)
{
    struct rig *rig = *state;
    subscriber_free(rig->subscriptions, rig->subscriber);
    state_free(rig->view);
    story_free(rig->story);
    subscriptions_free(rig->subscriptions);
    free(rig);
    return 0;
}

/* --- entries --- */

static void apply(struct rig *rig, struct request request)
{
    struct story *story = rig->story;
    state_watch(story->state, subscriptions_touches(rig->subscriptions));
    assert_int_equal(story_apply(story, request), ERR_OK);
    subscriptions_applied(rig->subscriptions, story->state, &(struct entry){0}, &story->result, &story->changes);
}

static void move(struct rig *rig, const char *from, const char *to)
{
    apply(rig, (struct request){.kind = OP_RENAME, .rename = {.from = story_at(from), .to = story_at(to)}});
}

static void remove_name(struct rig *rig, const char *path)
{
    apply(rig, (struct request){.kind = OP_DELETE, .delete = {.at = story_at(path), .version = NO_VERSION_CHECK}});
}

static void write_start(struct rig *rig, const char *path, size_t len)
{
    static uint8_t bytes[LARGE_BYTES];
    const struct edit edit = {.kind = EDIT_PUT, .data = {bytes, len}};
    bytes[0]++;
    apply(rig,
          (struct request){.kind = OP_WRITE,
                           .write = {.at = story_at(path), .version = NO_VERSION_CHECK, .edits = &edit, .count = 1}});
}

static void limit_to(struct rig *rig, const char *path)
{
    static const uint8_t key[PRINCIPAL_KEY_BYTES] = {9, 9};
    const struct op_grant grant = {.name = {"team", 4}, .at = story_at(path), .key = {key, sizeof key}};
    apply(rig, (struct request){.kind = OP_GRANT, .grant = grant});
    subscriber_limit(rig->subscriber, state_zxid(rig->story->state));
}

/* --- the mount --- */

static uint64_t id_of(const struct rig *rig, const char *path)
{
    return story_stat(rig->story, path).id;
}

static void count_missed(struct rig *rig, const struct view_step *step)
{
    struct bytes records = {step->missed.at, step->missed.len};
    struct changes changes = {0};
    while (view_next_missed(&records, &changes))
        for (size_t i = 0; i < changes.count; i++)
            rig->missed_writes += changes.list[i].kind == CHANGE_DATA;
    changes_free(&changes);
}

static void deliver(struct rig *rig)
{
    struct view_step step = {.leaving = &rig->leaving};
    while (!subscriber_is_idle(rig->subscriber)) {
        size_t len;
        subscriber_work(rig->subscriptions, rig->subscriber, rig->story->state);
        const struct bytes owed = subscriber_owed(rig->subscriber);
        if (owed.len == 0)
            continue;
        assert_int_equal(view_step_len(owed, &len), ERR_OK);
        assert_int_equal(view_install(rig->view, (struct bytes){owed.at, len}, &step), ERR_OK);
        count_missed(rig, &step);
        subscriber_sent(rig->subscriptions, rig->subscriber, len);
        rig->installed += len;
    }
    view_step_free(&step);
}

static void subscribe(struct rig *rig, enum subscription_kind kind, const char *path)
{
    assert_int_equal(subscriber_ask(rig->subscriber, kind, id_of(rig, path), 0), ERR_OK);
    deliver(rig);
}

/* The replica gets the message only at end_leaving. */
static void begin_leaving(struct rig *rig, uint64_t id)
{
    leaving_add(&rig->leaving, rig->view, id);
    leaving_sent(&rig->leaving, ++rig->asked);
}

static void end_leaving(struct rig *rig, uint64_t id)
{
    subscriber_unsubscribe(rig->subscriptions, rig->subscriber, rig->story->state, id);
    assert_int_equal(subscriber_ask(rig->subscriber, SUBSCRIBE_SUMS, 0, rig->asked), ERR_OK);
    deliver(rig);
    assert_false(leaving_covers(&rig->leaving, rig->view, id));
}

static bool has_content(const struct rig *rig, uint64_t id)
{
    const struct node *file = state_node(rig->view, id);
    assert_non_null(file);
    return !data_is_absent(node_data(file));
}

static void a_patch_has_only_the_changed_bytes(void **state)
{
    struct rig *rig = *state;
    const char *path = "out/way/team/a/file";
    const struct edit edits[] = {{EDIT_APPEND, 0, {"line", 4}}, {EDIT_PUT, LIMIT_BLOCK_BYTES / 2, {"word", 4}}};
    write_start(rig, path, 3 * LIMIT_BLOCK_BYTES - 100);
    subscribe(rig, SUBSCRIBE_NAMES, "out/way/team/a");
    for (size_t i = 0; i < 2; i++) {
        const uint64_t before = rig->installed, id = id_of(rig, path);
        apply(rig,
              (struct request){.kind = OP_WRITE, .write = {story_at(path), NO_VERSION_CHECK, &edits[i], .count = 1}});
        deliver(rig);
        assert_in_range(rig->installed - before, 1, 800);
        assert_true(data_hash(node_data(state_node(rig->view, id))) ==
                    data_hash(node_data(state_node(rig->story->state, id))));
    }
}

/* --- content that is dropped --- */

static uint64_t subscribe_and_drop_large_file(struct rig *rig)
{
    const uint64_t id = id_of(rig, "out/way/team/a/file");
    write_start(rig, "out/way/team/a/file", LARGE_BYTES);
    subscribe(rig, SUBSCRIBE_NAMES, "out/way/team/a");
    subscribe(rig, SUBSCRIBE_KEEP, "out/way/team/b");
    assert_true(has_content(rig, id));
    view_drop_content(rig->view, id);
    return id;
}

static void a_patch_on_its_way_brings_no_content(void **state)
{
    struct rig *rig = *state;
    const uint64_t id = subscribe_and_drop_large_file(rig);
    write_start(rig, "out/way/team/a/file", 1);
    subscriber_unsubscribe_content(rig->subscriptions, rig->subscriber, rig->story->state, id, rig->installed);
    move(rig, "out/way/team/a/file", "out/way/team/b/file");
    deliver(rig);
    assert_true(has_content(rig, id));
}

static void content_comes_back_if_the_file_is_kept_by_now(void **state)
{
    struct rig *rig = *state;
    const uint64_t id = subscribe_and_drop_large_file(rig);
    move(rig, "out/way/team/a/file", "out/way/team/b/file");
    subscriber_unsubscribe_content(rig->subscriptions, rig->subscriber, rig->story->state, id, rig->installed);
    deliver(rig);
    assert_true(has_content(rig, id));
}

static void content_stays_dropped_after_a_keep_above_the_grant_has_ended(void **state)
{
    struct rig *rig = *state;
    const uint64_t id = id_of(rig, "out/way/team/a/file");
    write_start(rig, "out/way/team/a/file", LARGE_BYTES);
    limit_to(rig, "out/way/team");
    subscribe(rig, SUBSCRIBE_KEEP, "out/way");
    subscribe(rig, SUBSCRIBE_UNKEEP, "out/way");
    assert_true(has_content(rig, id));
    view_drop_content(rig->view, id);
    subscriber_unsubscribe_content(rig->subscriptions, rig->subscriber, rig->story->state, id, rig->installed);
    deliver(rig);
    assert_false(has_content(rig, id));
}

/* A busy replica receives both messages before it has done any job. */
static void an_unsubscribe_does_not_overtake_the_end_of_a_keep(void **state)
{
    struct rig *rig = *state;
    const uint64_t directory = id_of(rig, "out/way/team/a"), file = id_of(rig, "out/way/team/a/file");
    subscribe(rig, SUBSCRIBE_KEEP, "out/way");
    assert_non_null(state_node(rig->view, file));
    assert_int_equal(subscriber_ask(rig->subscriber, SUBSCRIBE_UNKEEP, id_of(rig, "out/way"), 0), ERR_OK);
    begin_leaving(rig, directory);
    end_leaving(rig, directory);
    assert_null(state_node(rig->view, file));
}

/* --- records that cross an unsubscribe --- */

static void a_listing_that_crosses_an_unsubscribe_does_not_count(void **state)
{
    struct rig *rig = *state;
    const uint64_t directory = id_of(rig, "out/way/team/a"), file = id_of(rig, "out/way/team/a/file");
    subscribe(rig, SUBSCRIBE_NAMES, "out/way/team");
    assert_false(node_is_partial(state_node(rig->view, directory)));
    begin_leaving(rig, directory);
    subscribe(rig, SUBSCRIBE_NAMES, "out/way/team/a");
    assert_true(node_is_partial(state_node(rig->view, directory)));
    end_leaving(rig, directory);
    assert_null(state_node(rig->view, file));
    assert_true(node_is_partial(state_node(rig->view, directory)));
}

/* The replica takes the unsubscribe at once, and does the job that was queued earlier only afterwards. */
static void a_listing_that_follows_an_unsubscribe_counts(void **state)
{
    struct rig *rig = *state;
    const uint64_t directory = id_of(rig, "out/way/team/a");
    subscribe(rig, SUBSCRIBE_NAMES, "out/way/team");
    assert_int_equal(subscriber_ask(rig->subscriber, SUBSCRIBE_NAMES, directory, 0), ERR_OK);
    begin_leaving(rig, directory);
    end_leaving(rig, directory);
    assert_false(node_is_partial(state_node(rig->view, directory)));
    assert_non_null(state_node(rig->view, id_of(rig, "out/way/team/a/file")));
}

static void a_file_that_moves_into_a_leaving_directory_is_leaving(void **state)
{
    struct rig *rig = *state;
    const uint64_t directory = id_of(rig, "out/way/team/b"), file = id_of(rig, "out/way/team/a/file");
    subscribe(rig, SUBSCRIBE_NAMES, "out/way/team");
    begin_leaving(rig, directory);
    assert_false(leaving_covers(&rig->leaving, rig->view, file));
    move(rig, "out/way/team/a/file", "out/way/team/b/file");
    deliver(rig);
    assert_true(leaving_covers(&rig->leaving, rig->view, file));
    end_leaving(rig, directory);
    assert_null(state_node(rig->view, file));
}

static void the_end_of_the_link_gives_a_leaving_directory_back(void **state)
{
    struct rig *rig = *state;
    const uint64_t directory = id_of(rig, "out/way/team/a");
    subscribe(rig, SUBSCRIBE_NAMES, "out/way/team");
    begin_leaving(rig, directory);
    leaving_end(&rig->leaving, rig->view, UINT64_MAX);
    assert_false(node_is_partial(state_node(rig->view, directory)));
}

/* --- moves --- */

static void a_file_stays_if_its_new_ancestor_arrives_by_the_same_entry(void **state)
{
    struct rig *rig = *state;
    const uint64_t id = id_of(rig, "out/way/team/a/file");
    static const char *const directories[] = {"top", "top/middle", "top/middle/bottom", "top/middle/bottom/old"};
    for (size_t i = 0; i < sizeof directories / sizeof *directories; i++)
        assert_int_equal(story_make(rig->story, directories[i], KIND_DIRECTORY), ERR_OK);
    subscribe(rig, SUBSCRIBE_NODE, "out/way/team/a/file");
    subscribe(rig, SUBSCRIBE_NAMES, "out/way/team/b");
    const struct request moves[] = {
        {.kind = OP_RENAME,
         .rename = {.from = story_at("out/way/team/a/file"), .to = story_at("top/middle/bottom/file")}},
        {.kind = OP_RENAME, .rename = {.from = story_at("top"), .to = story_at("out/way/team/b/top")}},
    };
    apply(rig, (struct request){.kind = OP_MULTI, .multi = {moves, 2}});
    deliver(rig);
    assert_non_null(state_node(rig->view, id));
}

static void a_directory_is_listed_if_it_comes_from_a_keep_that_has_ended(void **state)
{
    struct rig *rig = *state;
    assert_int_equal(story_make(rig->story, "out/way/team/a/below", KIND_DIRECTORY), ERR_OK);
    const uint64_t id = id_of(rig, "out/way/team/a/below");
    subscribe(rig, SUBSCRIBE_KEEP, "out/way/team/a");
    subscribe(rig, SUBSCRIBE_KEEP, "out/way/team/b");
    /* The mount stops keeping "a" and unsubscribes from "below". The replica learns of that only after the move. */
    begin_leaving(rig, id);
    move(rig, "out/way/team/a/below", "out/way/team/b/below");
    subscribe(rig, SUBSCRIBE_UNKEEP, "out/way/team/a");
    end_leaving(rig, id);
    assert_false(node_is_partial(state_node(rig->view, id)));
}

/* --- grants --- */

static void a_file_that_stays_readable_outlasts_its_directory(void **state)
{
    struct rig *rig = *state;
    const uint64_t id = id_of(rig, "out/way/team/a/file");
    assert_int_equal(story_link(rig->story, "out/way/team/a/file", "out/way/team/b/link"), ERR_OK);
    limit_to(rig, "out/way/team");
    subscribe(rig, SUBSCRIBE_NAMES, "out/way/team/a");
    move(rig, "out/way/team/a", "out/a");
    deliver(rig);
    assert_null(state_node(rig->view, id_of(rig, "out/a")));
    assert_true(has_content(rig, id));
}

static void a_directory_above_a_grant_is_not_known_beyond_the_grant(void **state)
{
    struct rig *rig = *state;
    limit_to(rig, "out/way/team/b");
    subscribe(rig, SUBSCRIBE_NODE, "out/way");
    assert_false(subscriber_must_restart(rig->subscriber));
    remove_name(rig, "out/way/team/b");
    assert_true(subscriber_must_restart(rig->subscriber));
}

/* --- reconnects --- */

/* While the mount is away, a file is written through a name that is not subscribed. Then one of its two names is
 * removed. */
static void miss_write_by_other_name(struct rig *rig, const char *removed)
{
    const struct subscribe_item ask = {.kind = SUBSCRIBE_NAMES, .id = id_of(rig, "out/way/team/a")};
    move(rig, "out/way/team/a/file", "out/first");
    assert_int_equal(story_link(rig->story, "out/first", "out/way/team/a/file"), ERR_OK);
    const uint64_t since = state_zxid(rig->story->state);
    write_start(rig, "out/first", 1);
    remove_name(rig, removed);
    assert_int_equal(subscriber_ask(rig->subscriber, ask.kind, ask.id, 0), ERR_OK);
    assert_int_equal(subscriber_ask_missed(rig->subscriber, since, &ask, 1, 1), ERR_OK);
    deliver(rig);
    assert_int_equal(rig->missed_writes, 1);
}

static void a_write_is_told_although_the_held_name_has_gone(void **state)
{
    miss_write_by_other_name(*state, "out/way/team/a/file");
}

static void a_write_is_told_although_the_other_name_has_gone(void **state)
{
    miss_write_by_other_name(*state, "out/first");
}

/* The leaves on the way have more content together than a listing prefetches. */
static void a_listing_prefetches_the_way_down_before_the_leaves(void **state)
{
    struct rig *rig = *state;
    char way[64] = "out", path[96];
    for (size_t level = 0, len = strlen(way); level < 8; level++) {
        for (unsigned leaf = 0; leaf < 4; leaf++) {
            snprintf(path, sizeof path, "%s/%u", way, leaf);
            assert_int_equal(story_make(rig->story, path, KIND_DIRECTORY), ERR_OK);
            snprintf(path, sizeof path, "%s/%u/file", way, leaf);
            assert_int_equal(story_make(rig->story, path, KIND_FILE), ERR_OK);
            write_start(rig, path, SUBSCRIPTIONS_AHEAD_BYTES / 4);
        }
        len += (size_t)snprintf(way + len, sizeof way - len, "/on");
        assert_int_equal(story_make(rig->story, way, KIND_DIRECTORY), ERR_OK);
    }
    assert_int_equal(subscriber_ask(rig->subscriber, SUBSCRIBE_NAMES, ROOT_ID, 1), ERR_OK);
    deliver(rig);
    assert_non_null(state_node(rig->view, id_of(rig, way)));
    assert_in_range(rig->installed, 1, 2 * SUBSCRIPTIONS_AHEAD_BYTES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_patch_has_only_the_changed_bytes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_patch_on_its_way_brings_no_content, set_up, tear_down),
        cmocka_unit_test_setup_teardown(content_comes_back_if_the_file_is_kept_by_now, set_up, tear_down),
        cmocka_unit_test_setup_teardown(content_stays_dropped_after_a_keep_above_the_grant_has_ended, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(an_unsubscribe_does_not_overtake_the_end_of_a_keep, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_listing_that_crosses_an_unsubscribe_does_not_count, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_listing_that_follows_an_unsubscribe_counts, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_file_that_moves_into_a_leaving_directory_is_leaving, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_end_of_the_link_gives_a_leaving_directory_back, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_file_stays_if_its_new_ancestor_arrives_by_the_same_entry, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_directory_is_listed_if_it_comes_from_a_keep_that_has_ended, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_file_that_stays_readable_outlasts_its_directory, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_directory_above_a_grant_is_not_known_beyond_the_grant, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_write_is_told_although_the_held_name_has_gone, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_write_is_told_although_the_other_name_has_gone, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_listing_prefetches_the_way_down_before_the_leaves, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
