/* Tests what views learn in a form that their release knows: the room below the limit of the tree, the error of a full
 * tree, and the count of rewrites. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "replica/state/node.h"
#include "replica/state/tree_limit.h"
#include "replica/view/subscriptions.h"
#include "replica/view/view_read.h"
#include "tests/support/state_story.h"

enum { OLDER_VERSION = STATE_VERSION_LIMITS - 1 };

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

static struct viewer open_viewer(struct subscriptions *subscriptions, const struct story *story, uint32_t version)
{
    struct viewer viewer = {subscriber_new(subscriptions, story->state, story->session, version, NULL, NULL),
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

static void expect_refusal(uint32_t version, int code, uint64_t room)
{
    struct story *story = story_new();
    struct subscriptions *subscriptions = subscriptions_new();
    struct result kept;
    story_version(story, STATE_VERSION);
    story_session(story, 1);
    struct viewer viewer = open_viewer(subscriptions, story, version);
    apply_held(story, subscriptions, limit_request(1));
    apply_held(story, subscriptions, create_request("f"));
    catch_up(subscriptions, &viewer);
    assert_int_equal(viewer.step.result.code, code);
    assert_int_equal(state_tree_room(viewer.view), room);
    close_viewer(subscriptions, &viewer);
    viewer =
        open_viewer(subscriptions, story, version); /* The result also comes with the session, after a reconnect. */
    assert_true(state_result(viewer.view, story->session, story->changes.number, &kept));
    assert_int_equal(kept.code, code);
    assert_int_equal(state_tree_room(viewer.view), room);
    close_viewer(subscriptions, &viewer);
    subscriptions_free(subscriptions);
    story_free(story);
}

static void each_release_gets_what_it_knows(void **state)
{
    (void)state;
    expect_refusal(STATE_VERSION, ERR_TREE_FULL, 0);
    expect_refusal(OLDER_VERSION, ERR_NO_SPACE, TREE_ROOM_ANY);
}

static void an_idle_mount_is_told_only_when_room_is_short(void **state)
{
    (void)state;
    struct story *story = story_new();
    struct subscriptions *subscriptions = subscriptions_new();
    story_version(story, STATE_VERSION);
    apply_held(story, subscriptions, limit_request(100 * (uint64_t)MIB));
    story_session(story, 1);
    struct viewer idle = open_viewer(subscriptions, story, STATE_VERSION);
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
static void only_a_view_that_knows_rewrites_gets_them(void **state)
{
    (void)state;
    enum { VIEWERS = 4 };
    struct story *story = story_new();
    struct subscriptions *subscriptions = subscriptions_new();
    struct viewer viewers[VIEWERS];
    story_version(story, STATE_VERSION_REWRITES);
    story_make(story, "f", KIND_FILE);
    story_write(story, "f", "first");
    story_write(story, "f", "second");
    const uint64_t id = story_stat(story, "f").id;
    for (uint32_t i = 0; i < VIEWERS; i++) {
        viewers[i] = open_viewer(subscriptions, story, STATE_VERSION_REWRITES - i % 2);
        subscriber_ask(viewers[i].subscriber, SUBSCRIBE_NAMES, ROOT_ID, 0);
        assert_false(subscriber_work(subscriptions, viewers[i].subscriber, story->state));
        assert_int_equal(rewrites_seen(subscriptions, &viewers[i], id), i % 2 ? 0 : 1);
    }
    const struct op_write empty = {story_at("f"), NO_VERSION_CHECK, &(struct edit){.kind = EDIT_TRUNCATE}, .count = 1};
    apply_held(story, subscriptions, (struct request){.kind = OP_WRITE, .write = empty});
    for (uint32_t i = 0; i < VIEWERS; i++) {
        assert_int_equal(rewrites_seen(subscriptions, &viewers[i], id), i % 2 ? 0 : 2);
        close_viewer(subscriptions, &viewers[i]);
    }
    subscriptions_free(subscriptions);
    story_free(story);
}

static void only_a_view_of_version_15_hears_of_a_write_in_place(void **state)
{
    (void)state;
    struct story *story = story_new();
    struct subscriptions *subscriptions = subscriptions_new();
    story_version(story, STATE_VERSION_SPARING_EDITS);
    story_make(story, "f", KIND_FILE);
    story_write(story, "f", "first");
    const struct op_write put = {story_at("f"), NO_VERSION_CHECK, &(struct edit){EDIT_PUT, 0, {"F", 1}}, .count = 1};
    apply_held(story, subscriptions, (struct request){.kind = OP_WRITE, .write = put});
    for (uint32_t older = 0; older < 2; older++) {
        struct viewer viewer = open_viewer(subscriptions, story, STATE_VERSION_SPARING_EDITS - older);
        subscriber_ask(viewer.subscriber, SUBSCRIBE_NAMES, ROOT_ID, 0);
        assert_false(subscriber_work(subscriptions, viewer.subscriber, story->state));
        catch_up(subscriptions, &viewer);
        assert_int_equal(state_node(viewer.view, story_stat(story, "f").id)->more == NULL, older);
        close_viewer(subscriptions, &viewer);
    }
    subscriptions_free(subscriptions);
    story_free(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_release_gets_what_it_knows),
                                       cmocka_unit_test(only_a_view_that_knows_rewrites_gets_them),
                                       cmocka_unit_test(only_a_view_of_version_15_hears_of_a_write_in_place),
                                       cmocka_unit_test(an_idle_mount_is_told_only_when_room_is_short)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
