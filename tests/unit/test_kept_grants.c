/* A mount that acts as a user keeps a path, and a granted directory is moved to a place below that path. The user may
 * pass a directory on the way without being allowed to list it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "proto/base/memory.h"
#include "replica/view/subscriptions.h"
#include "replica/view/view_read.h"
#include "tests/support/state_story.h"
#include "tests/support/view_sample.h"

struct rig {
    struct story *story;
    struct subscriptions *subscriptions;
    struct subscriber *subscriber;
    struct state *view;
    uint64_t principal;
};

static void apply(struct rig *rig, struct request request)
{
    struct story *story = rig->story;
    state_watch(story->state, subscriptions_touches(rig->subscriptions));
    assert_int_equal(story_apply(story, request), ERR_OK);
    subscriptions_applied(rig->subscriptions, story->state, &(struct entry){0}, &story->result, &story->changes);
}

static void make(struct rig *rig, const char *path, enum node_kind kind, uint32_t mode)
{
    apply(rig, (struct request){.kind = OP_CREATE, .create = {.at = story_at(path), .kind = kind, .mode = mode}});
}

static void grant(struct rig *rig, const char *path)
{
    static const uint8_t key[PRINCIPAL_KEY_BYTES] = {9, 9};
    struct op_grant op = {.name = {"user", 4}, .at = story_at(path), .fixed = true, .uid = 1000, .gid = 1000};
    if (rig->principal == 0)
        op.key = (struct bytes){key, sizeof key};
    apply(rig, (struct request){.kind = OP_GRANT, .grant = op});
    if (rig->principal == 0)
        rig->principal = state_zxid(rig->story->state);
}

static int set_up(void **state)
{
    static const char *const open[] = {"top/closed/open", "top/plain",     "stage",
                                       "stage/box",       "stage/box/app", "stage/box/app/conf"};
    struct rig *rig = *state = mem_new(sizeof *rig);
    rig->story = story_new();
    rig->subscriptions = subscriptions_new();
    story_version(rig->story, STATE_VERSION);
    story_session(rig->story, 1);
    make(rig, "top", KIND_DIRECTORY, 0755);
    make(rig, "top/closed", KIND_DIRECTORY, 0711);
    for (size_t i = 0; i < sizeof open / sizeof *open; i++)
        make(rig, open[i], KIND_DIRECTORY, 0755);
    make(rig, "stage/box/app/conf/file", KIND_FILE, 0644);
    grant(rig, "top");
    grant(rig, "stage");
    grant(rig, "stage/box/app");
    return 0;
}

static void detach(struct rig *rig)
{
    subscriber_free(rig->subscriptions, rig->subscriber);
    state_free(rig->view);
}

static int tear_down(void **state)
{
    struct rig *rig = *state;
    detach(rig);
    story_free(rig->story);
    subscriptions_free(rig->subscriptions);
    free(rig);
    return 0;
}

static void deliver(struct rig *rig)
{
    struct view_step step = {0};
    for (bool more = true; more;) {
        struct view_bytes records = {0};
        more = subscriber_work(rig->subscriptions, rig->subscriber, rig->story->state);
        view_take_owed(rig->subscriptions, rig->subscriber, &records);
        for (size_t at = 0, len; at < records.len; at += len) {
            assert_int_equal(view_step_len((struct bytes){records.at + at, records.len - at}, &len), ERR_OK);
            assert_int_equal(view_install(rig->view, (struct bytes){records.at + at, len}, &step), ERR_OK);
        }
        view_bytes_free(&records);
    }
    view_step_free(&step);
}

/* Like a mount, this also subscribes to the root. */
static void attach(struct rig *rig, const char *kept)
{
    rig->view = view_new();
    rig->subscriber = subscriber_new(rig->subscriptions, rig->story->state, 0, STATE_VERSION, NULL, NULL);
    subscriber_limit(rig->subscriber, rig->principal, true);
    assert_int_equal(subscriber_ask(rig->subscriber, SUBSCRIBE_KEEP, story_stat(rig->story, kept).id, 0), ERR_OK);
    assert_int_equal(subscriber_ask(rig->subscriber, SUBSCRIBE_NODE, ROOT_ID, 0), ERR_OK);
    deliver(rig);
}

/* Checks that the move brings the granted tree into the view. Returns whether the mount had to attach again. */
static bool move_below(struct rig *rig, const char *kept, const char *from, const char *to)
{
    const uint64_t file = story_stat(rig->story, "stage/box/app/conf/file").id;
    attach(rig, kept);
    assert_null(state_node(rig->view, file));
    apply(rig, (struct request){.kind = OP_RENAME, .rename = {.from = story_at(from), .to = story_at(to)}});
    deliver(rig);
    const bool restarts = subscriber_must_restart(rig->subscriber);
    if (restarts) {
        detach(rig);
        attach(rig, kept);
    }
    assert_non_null(state_node(rig->view, file));
    return restarts;
}

static void a_grant_is_kept_below_a_kept_directory_that_cannot_be_listed(void **state)
{
    move_below(*state, "top/closed", "stage/box/app", "top/closed/open/app");
}

static void a_grant_is_kept_beyond_a_directory_that_cannot_be_listed(void **state)
{
    move_below(*state, "top", "stage/box/app", "top/closed/open/app");
}

static void a_grant_is_kept_if_it_moves_with_its_parent(void **state)
{
    move_below(*state, "top", "stage/box", "top/closed/open/box");
}

static void a_grant_is_kept_if_it_moves_next_to_another_grant(void **state)
{
    make(*state, "top/closed/open/other", KIND_DIRECTORY, 0755);
    grant(*state, "top/closed/open/other");
    move_below(*state, "top", "stage/box/app", "top/closed/open/app");
}

static void a_move_to_a_listed_place_needs_no_new_view(void **state)
{
    assert_false(move_below(*state, "top", "stage/box/app", "top/plain/app"));
}

static void a_move_into_another_grant_needs_no_new_view(void **state)
{
    grant(*state, "top/closed/open");
    assert_false(move_below(*state, "top/closed", "stage/box/app", "top/closed/open/app"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_grant_is_kept_below_a_kept_directory_that_cannot_be_listed, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_grant_is_kept_beyond_a_directory_that_cannot_be_listed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_grant_is_kept_if_it_moves_with_its_parent, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_grant_is_kept_if_it_moves_next_to_another_grant, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_move_to_a_listed_place_needs_no_new_view, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_move_into_another_grant_needs_no_new_view, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
