/* One principal cannot use up the sessions or the locks, and mount.key alone has the whole limits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "replica/state/access/share.h"
#include "replica/state/apply/apply.h"
#include "replica/state/principal.h"
#include "tests/support/state_client.h"

/* Unlike story_apply, this does not check the whole state after each entry. */
static int apply_as(struct story *story, uint64_t session, const struct request *request)
{
    struct session_info info = {0};
    state_session(story->state, session, &info);
    const uint64_t number = session == 0 ? 0 : info.last_number + 1;
    const struct entry entry = {.zxid = state_zxid(story->state) + 1,
                                .session = session,
                                .number = number,
                                .awaited = number,
                                .request = *request};
    state_apply(story->state, &entry, &story->result, NULL);
    return story->result.code;
}

/* Returns the new session, or 0 if there is no room. */
static uint64_t open_for(struct story *story, uint64_t principal, bool client)
{
    struct request request = {.kind = OP_CREATE_SESSION};
    const uint64_t nonce = state_zxid(story->state) << 8;
    request.create_session = (struct op_create_session){.timeout_ms = 5000, .principal = principal};
    if (client)
        request.create_session.ids = (struct bytes){"ip:10.0.0.7", sizeof "ip:10.0.0.7"};
    memcpy(request.create_session.nonce, &nonce, sizeof nonce);
    const int code = apply_as(story, 0, &request);
    assert_true(code == ERR_OK || code == ERR_TOO_MANY);
    return story->result.id;
}

/* Returns a new principal that may read the whole tree. */
static uint64_t add_reader(struct story *story, const char *name)
{
    uint8_t key[PRINCIPAL_KEY_BYTES] = {(uint8_t)name[0]};
    const struct op_grant grant = {.name = bytes_of_text(name), .at = story_at(""), .key = {key, sizeof key}};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_GRANT, .grant = grant}), ERR_OK);
    return story->result.zxid;
}

static int lock_shared(struct story *story, uint64_t session, uint64_t id)
{
    const struct op_lock lock = {.id = id, .space = LOCK_FLOCK, .owner = state_zxid(story->state), .end = UINT64_MAX};
    return apply_as(story, session, &(struct request){.kind = OP_LOCK, .lock = lock});
}

static int setup(void **arg)
{
    struct story *story = *arg = story_new();
    story_version(story, STATE_VERSION_SHARES);
    story_session(story, 1);
    return 0;
}

static int teardown(void **arg)
{
    story_free(*arg);
    return 0;
}

static void the_rule_leaves_room(void **arg)
{
    uint64_t all = 0;
    (void)arg;
    for (int principal = 0; principal < 100; principal++) {
        uint64_t own = 0;
        for (; share_allows(SHARE_LIMITED, own, all, LIMIT_LINKS); all++)
            own++;
        assert_true(principal > 0 || own == LIMIT_LINKS);
        assert_true(principal > 3 || own > 0);
    }
    for (uint64_t own = 500; share_allows(SHARE_FULL_ACCESS, own, all, LIMIT_LINKS); all++)
        own++;
    assert_int_equal(all, SHARE_TOTAL(LIMIT_LINKS) - SHARE_RESERVE);
    assert_true(share_allows(SHARE_REPLICA_KEY, 0, all, LIMIT_LINKS));
    assert_false(share_allows(SHARE_REPLICA_KEY, 0, SHARE_TOTAL(LIMIT_LINKS), LIMIT_LINKS));
}

static void anonymous_clients_leave_sessions_to_others(void **arg)
{
    struct story *story = *arg;
    const uint64_t team = add_reader(story, "team");
    uint64_t count = 0, last = 0;
    for (uint64_t id; (id = open_for(story, PRINCIPAL_MOUNT, true)) != 0; last = id)
        count++;
    assert_in_range(count, LIMIT_SESSIONS - 4, LIMIT_SESSIONS);
    assert_int_not_equal(open_for(story, team, false), 0);
    const uint64_t admin = open_for(story, PRINCIPAL_MOUNT, false);
    const struct request revoke = {.kind = OP_REVOKE, .revoke.name = bytes_of_text("team")};
    assert_int_equal(apply_as(story, admin, &revoke), ERR_OK);
    assert_int_not_equal(open_for(story, PRINCIPAL_REPLICA, false), 0);
    story_reload(story);
    assert_int_equal(open_for(story, PRINCIPAL_MOUNT, true), 0);
    for (uint64_t id = last - 8; id <= last; id++)
        apply_as(story, 0, &(struct request){.kind = OP_CLOSE_SESSION, .close_session = {id, CLOSE_EXPIRED}});
    assert_int_not_equal(open_for(story, PRINCIPAL_MOUNT, true), 0);
}

static void a_reader_leaves_locks_of_a_file_to_others(void **arg)
{
    struct story *story = *arg;
    const uint64_t greedy = open_for(story, add_reader(story, "greedy"), false);
    const uint64_t other = open_for(story, add_reader(story, "other"), false);
    uint64_t count = 0;
    while (lock_shared(story, greedy, ROOT_ID) == ERR_OK)
        count++;
    assert_int_equal(story->result.code, ERR_NO_LOCKS);
    assert_int_equal(count, LIMIT_NODE_LOCKS);
    assert_int_equal(lock_shared(story, other, ROOT_ID), ERR_OK);
    assert_int_equal(lock_shared(story, story->session, ROOT_ID), ERR_OK);
    story_reload(story);
    assert_int_equal(lock_shared(story, greedy, ROOT_ID), ERR_NO_LOCKS);
}

static void more_sessions_give_a_principal_no_more_locks(void **arg)
{
    enum { FILES = 64 };
    struct story *story = *arg;
    const uint64_t greedy = add_reader(story, "greedy");
    uint64_t session = 0, first_id = 0;
    for (int i = 0; i < FILES; i++) {
        assert_int_equal(story_make(story, (char[]){'f', (char)('0' + i), 0}, KIND_FILE), ERR_OK);
        first_id = first_id ? first_id : story->result.id;
    }
    for (uint64_t i = 0; i < LIMIT_PRINCIPAL_LOCKS; i++) {
        session = i % LIMIT_SESSION_LOCKS == 0 ? open_for(story, greedy, false) : session;
        assert_int_equal(lock_shared(story, session, first_id + i % FILES), ERR_OK);
    }
    const uint64_t another = open_for(story, greedy, false);
    assert_int_equal(lock_shared(story, another, ROOT_ID), ERR_NO_LOCKS);
    assert_int_equal(lock_shared(story, story->session, ROOT_ID), ERR_OK);
    apply_as(story, 0, &(struct request){.kind = OP_CLOSE_SESSION, .close_session = {session, CLOSE_EXPIRED}});
    assert_int_equal(lock_shared(story, another, ROOT_ID), ERR_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_rule_leaves_room),
        cmocka_unit_test_setup_teardown(anonymous_clients_leave_sessions_to_others, setup, teardown),
        cmocka_unit_test_setup_teardown(a_reader_leaves_locks_of_a_file_to_others, setup, teardown),
        cmocka_unit_test_setup_teardown(more_sessions_give_a_principal_no_more_locks, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
