/* Tests what views learn of the room below the limit of the tree, and of rewrites. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "replica/state/node.h"
#include "replica/state/tree_limit.h"
#include "replica/view/subscriptions.h"
#include "replica/view/view_read.h"
#include "tests/support/state_story.h"

struct viewer {
    struct subscriber *subscriber;
    struct state *view;
    struct view_step step;
};

/* Installs all that the viewer is owed. Returns how many bytes that were. */
static size_t catch_up(struct subscriptions *subscriptions, struct viewer *viewer)
{
    const struct bytes owed = subscriber_owed(viewer->subscriber);
    for (size_t done = 0, len; done < owed.len; done += len) {
        const uint8_t *at = (const uint8_t *)owed.at + done;
        assert_int_equal(view_step_len((struct bytes){at, owed.len - done}, &len), ERR_OK);
        assert_int_equal(view_install(viewer->view, (struct bytes){at, len}, &viewer->step), ERR_OK);
    }
    subscriber_sent(subscriptions, viewer->subscriber, owed.len);
    return owed.len;
}

static struct viewer open_viewer(struct subscriptions *subscriptions, const struct story *story)
{
    struct viewer viewer = {subscriber_new(subscriptions, story->state, story->session, NULL, NULL),
                            .view = view_new()};
    catch_up(subscriptions, &viewer);
    return viewer;
}

static void close_viewer(struct subscriptions *subscriptions, struct viewer *viewer)
{
    subscriber_free(subscriptions, viewer->subscriber);
    view_step_free(&viewer->step);
    state_free(viewer->view);
}

static void apply_held(struct story *story, struct subscriptions *subscriptions, struct request request)
{
    state_watch(story->state, subscriptions_touches(subscriptions));
    story_apply(story, request);
    const struct entry entry = {story->result.zxid, .session = story->session, .number = story->changes.number};
    subscriptions_applied(subscriptions, story->state, &entry, &story->result, &story->changes);
}

static struct request limit_request(uint64_t bytes)
{
    return (struct request){.kind = OP_SET_LIMITS, .set_limits = {LIMITS_TREE, bytes, 0, 0}};
}

static struct request create_request(const char *path)
{
    return (struct request){.kind = OP_CREATE, .create = {.at = story_at(path), .kind = KIND_FILE}};
}

static void a_view_learns_that_the_tree_is_full(void **state)
{
    (void)state;
    struct story *story = story_new();
    struct subscriptions *subscriptions = subscriptions_new();
    struct result kept;
    story_version(story, STATE_VERSION);
    story_session(story, 1);
    struct viewer viewer = open_viewer(subscriptions, story);
    apply_held(story, subscriptions, limit_request(1));
    apply_held(story, subscriptions, create_request("f"));
    catch_up(subscriptions, &viewer);
    assert_int_equal(viewer.step.result.code, ERR_TREE_FULL);
    assert_int_equal(state_tree_room(viewer.view), 0);
    close_viewer(subscriptions, &viewer);
    viewer = open_viewer(subscriptions, story); /* The result also comes with the session, after a reconnect. */
    assert_true(state_result(viewer.view, story->session, story->changes.number, &kept));
    assert_int_equal(kept.code, ERR_TREE_FULL);
    assert_int_equal(state_tree_room(viewer.view), 0);
    close_viewer(subscriptions, &viewer);
    subscriptions_free(subscriptions);
    story_free(story);
}

static void an_idle_mount_is_told_only_when_room_is_short(void **state)
{
    (void)state;
    struct story *story = story_new();
    struct subscriptions *subscriptions = subscriptions_new();
    story_version(story, STATE_VERSION);
    apply_held(story, subscriptions, limit_request(100 * (uint64_t)MIB));
    story_session(story, 1);
    struct viewer idle = open_viewer(subscriptions, story);
    story_session(story, 2);
    apply_held(story, subscriptions, create_request("f"));
    assert_int_equal(catch_up(subscriptions, &idle), 0);
    apply_held(story, subscriptions, limit_request(state_tree_bytes(story->state)));
    catch_up(subscriptions, &idle);
    assert_int_equal(state_tree_room(idle.view), 0);
    apply_held(story, subscriptions,
               (struct request){.kind = OP_DELETE, .delete = {story_at("f"), .version = NO_VERSION_CHECK}});
    catch_up(subscriptions, &idle);
    assert_true(state_tree_room(idle.view) > 0);
    assert_int_equal(state_tree_room(idle.view), state_tree_room(story->state));
    close_viewer(subscriptions, &idle);
    subscriptions_free(subscriptions);
    story_free(story);
}

static uint32_t rewrites_seen(struct subscriptions *subscriptions, struct viewer *viewer, uint64_t id)
{
    struct node_stat stat;
    catch_up(subscriptions, viewer);
    node_stat(state_node(viewer->view, id), &stat);
    return stat.rewrites;
}

/* The views get the count in a listing, and then in a record that the replica encodes once for several of them. */
static void views_get_the_count_of_rewrites(void **state)
{
    (void)state;
    enum { VIEWERS = 2 };
    struct story *story = story_new();
    struct subscriptions *subscriptions = subscriptions_new();
    struct viewer viewers[VIEWERS];
    story_version(story, STATE_VERSION);
    story_make(story, "f", KIND_FILE);
    story_write(story, "f", "first");
    const uint64_t id = story_stat(story, "f").id;
    for (uint32_t i = 0; i < VIEWERS; i++) {
        viewers[i] = open_viewer(subscriptions, story);
        subscriber_ask(viewers[i].subscriber, SUBSCRIBE_NAMES, ROOT_ID, 0);
        assert_false(subscriber_work(subscriptions, viewers[i].subscriber, story->state));
        assert_int_equal(rewrites_seen(subscriptions, &viewers[i], id), 1);
    }
    const struct op_write empty = {story_at("f"), NO_VERSION_CHECK, &(struct edit){.kind = EDIT_TRUNCATE}, .count = 1};
    apply_held(story, subscriptions, (struct request){.kind = OP_WRITE, .write = empty});
    for (uint32_t i = 0; i < VIEWERS; i++) {
        assert_int_equal(rewrites_seen(subscriptions, &viewers[i], id), 2);
        close_viewer(subscriptions, &viewers[i]);
    }
    subscriptions_free(subscriptions);
    story_free(story);
}

static void a_view_hears_of_a_write_in_place(void **state)
{
    (void)state;
    struct story *story = story_new();
    struct subscriptions *subscriptions = subscriptions_new();
    story_version(story, STATE_VERSION);
    story_make(story, "f", KIND_FILE);
    story_write(story, "f", "first");
    const struct op_write put = {story_at("f"), NO_VERSION_CHECK, &(struct edit){EDIT_PUT, 0, {"F", 1}}, .count = 1};
    apply_held(story, subscriptions, (struct request){.kind = OP_WRITE, .write = put});
    struct viewer viewer = open_viewer(subscriptions, story);
    subscriber_ask(viewer.subscriber, SUBSCRIBE_NAMES, ROOT_ID, 0);
    assert_false(subscriber_work(subscriptions, viewer.subscriber, story->state));
    catch_up(subscriptions, &viewer);
    assert_non_null(state_node(viewer.view, story_stat(story, "f").id)->more);
    close_viewer(subscriptions, &viewer);
    subscriptions_free(subscriptions);
    story_free(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_view_learns_that_the_tree_is_full),
                                       cmocka_unit_test(views_get_the_count_of_rewrites),
                                       cmocka_unit_test(a_view_hears_of_a_write_in_place),
                                       cmocka_unit_test(an_idle_mount_is_told_only_when_room_is_short)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
