/* Tests the list of members: its text, the effect of OP_SET_MEMBERS, and that a snapshot keeps the list. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/apply/apply.h"
#include "replica/state/base/membership.h"
#include "replica/state/load/loader.h"
#include "tests/support/state_story.h"

#define NAMED "0123456789abcdef0123456789abcdef"
#define THREE "1=a:1:2/voter/any,2=b.example:1:2/voter/" NAMED ",9=[::1]:7281:7181/observer/none"

static struct bytes text_of(const char *text)
{
    return (struct bytes){text, strlen(text)};
}

static void test_text_is_read_and_written(void **unused)
{
    (void)unused;
    struct membership members;
    char text[LIMIT_ENSEMBLE_BYTES];
    assert_int_equal(membership_read(text_of(THREE), &members), ERR_OK);
    assert_int_equal(members.count, 3);
    assert_int_equal(membership_votes(&members), 2);
    assert_int_equal(membership_find(&members, 2)->incarnation[1], 0x23);
    assert_string_equal(membership_find(&members, 9)->place.host, "[::1]");
    assert_int_equal(membership_find(&members, 9)->place.client_port, 7181);
    size_t len = membership_write(&members, text);
    assert_int_equal(len, strlen(THREE));
    assert_memory_equal(text, THREE, len);
}

static void test_other_texts_are_refused(void **unused)
{
    (void)unused;
    static const char *const wrong[] = {"",
                                        "1",
                                        "1=a:1:2",
                                        "1=a:1:2/voter",
                                        "1=a:1:2/king/any",
                                        "1=a:1:2/voter/some",
                                        ("1=a:1:2/voter/" NAMED "0"),
                                        "1=a:1/voter/any",
                                        "1=a:1:65536/voter/any",
                                        "1=::1:1:2/voter/any",
                                        "0=a:1:2/voter/any",
                                        "256=a:1:2/voter/any",
                                        "1=a:1:2/observer/any",
                                        "2=a:1:2/voter/any,1=b:1:2/voter/any",
                                        "1=a:1:2/voter/any,1=b:1:2/voter/any",
                                        "1=a:1:2/voter/any,"};
    struct membership members;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_int_equal(membership_read(text_of(wrong[i]), &members), ERR_INVALID);
    assert_int_equal(membership_read((struct bytes){THREE "\0", sizeof THREE}, &members), ERR_INVALID);
}

static void test_members_come_and_go_in_order(void **unused)
{
    (void)unused;
    struct membership members = {0};
    for (uint32_t id = LIMIT_ENSEMBLE; id > 0; id--)
        assert_true(membership_put(&members, &(struct listed){.id = id, .vote = MEMBER_OBSERVES}));
    assert_false(membership_put(&members, &(struct listed){.id = LIMIT_ENSEMBLE + 1}));
    assert_true(membership_put(&members, &(struct listed){.id = 3, .vote = MEMBER_VOTES}));
    assert_true(membership_remove(&members, 2));
    assert_false(membership_remove(&members, 2));
    assert_int_equal(members.count, LIMIT_ENSEMBLE - 1);
    for (size_t i = 1; i < members.count; i++)
        assert_true(members.list[i - 1].id < members.list[i].id);
    assert_int_equal(membership_votes(&members), 1);
}

static void test_the_longest_list_fits(void **unused)
{
    (void)unused;
    struct membership members = {0}, again;
    struct listed listed = {.place = {.peer_port = 65534, .client_port = 65535}};
    char text[LIMIT_ENSEMBLE_BYTES];
    memset(listed.place.host, 'h', sizeof listed.place.host - 1);
    for (listed.id = LIMIT_REPLICA_ID; members.count < LIMIT_ENSEMBLE; listed.id--) {
        listed.vote = members.count < LIMIT_REPLICAS ? MEMBER_VOTES : MEMBER_OBSERVES;
        assert_true(membership_put(&members, &listed));
    }
    assert_int_equal(membership_read((struct bytes){text, membership_write(&members, text)}, &again), ERR_OK);
    assert_int_equal(again.count, 64);
}

static int set_list(struct story *story, const char *list)
{
    return story_apply(story, (struct request){.kind = OP_SET_MEMBERS, .set_members.list = text_of(list)});
}

static void expect_list(const struct state *state, const char *list, uint64_t since)
{
    uint64_t zxid;
    struct bytes text = state_membership(state, &zxid);
    assert_int_equal(text.len, strlen(list));
    assert_memory_equal(text.at, list, text.len);
    assert_int_equal(zxid, since);
}

/* Reads all of a snapshot into another state. */
static struct state *copy_of(struct state *state)
{
    struct snapshot_cursor *cursor = snapshot_begin(state);
    struct snapshot_loader *loader = loader_new();
    struct state *copy;
    uint8_t piece[100];
    for (size_t len; (len = snapshot_read(cursor, piece, sizeof piece)) > 0;)
        assert_int_equal(loader_feed(loader, piece, len), ERR_OK);
    snapshot_end(cursor);
    assert_int_equal(loader_finish(loader, &copy), ERR_OK);
    return copy;
}

static void test_a_state_keeps_the_list(void **unused)
{
    (void)unused;
    struct story *story = story_new();
    story_version(story, STATE_VERSION_MEMBERSHIP - 1);
    assert_int_equal(set_list(story, THREE), ERR_INVALID);
    expect_list(story->state, "", 0);
    story_version(story, STATE_VERSION_MEMBERSHIP);
    uint64_t digest = state_digest(story->state);
    assert_int_equal(set_list(story, THREE), ERR_OK);
    uint64_t since = state_zxid(story->state);
    assert_int_not_equal(state_digest(story->state), digest);
    assert_int_equal(set_list(story, THREE), ERR_OK); /* Setting the same list keeps its zxid. */
    expect_list(story->state, THREE, since);
    assert_int_equal(set_list(story, "1=a:1:2/king/any"), ERR_INVALID);
    struct state *copy = copy_of(story->state);
    expect_list(copy, THREE, since);
    assert_int_equal(state_digest(copy), state_digest(story->state));
    state_free(copy);
    story_free(story);
}

/* A session's request carries the leader's answer, and changes nothing by itself. */
static void test_a_session_gets_the_answer(void **unused)
{
    (void)unused;
    struct story *story = story_new();
    struct request request = {
        .kind = OP_SET_MEMBERS,
        .set_members = {.change = MEMBER_ADD, .id = 4, .place = text_of("d:1:2"), .code = ERR_EXISTS}};
    story_version(story, STATE_VERSION);
    story_session(story, 1);
    assert_int_equal(story_apply(story, request), ERR_EXISTS);
    request.set_members.code = ERR_OK;
    assert_int_equal(story_apply(story, request), ERR_OK);
    request.set_members.place = text_of("d:1");
    assert_int_equal(story_apply(story, request), ERR_INVALID);
    assert_int_equal(set_list(story, THREE), ERR_NOT_PERMITTED);
    expect_list(story->state, "", 0);
    story_free(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_text_is_read_and_written),     cmocka_unit_test(test_other_texts_are_refused),
        cmocka_unit_test(test_members_come_and_go_in_order), cmocka_unit_test(test_the_longest_list_fits),
        cmocka_unit_test(test_a_state_keeps_the_list),       cmocka_unit_test(test_a_session_gets_the_answer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
