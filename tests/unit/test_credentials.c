/* Tests hosts and invitations in the state. Each entry is followed by state_check, and most tests reload a snapshot. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/access/access.h"
#include "replica/state/access/credentials.h"
#include "replica/state/principal.h"
#include "tests/support/grant_world.h"

enum { NS_PER_MS = 1000000 };

struct rig {
    struct story *story;
    uint64_t sessions[ASKERS], admin;
    uint8_t key[PRINCIPAL_KEY_BYTES]; /* the key that was made last */
    uint8_t nonce;
};

static int set_up_rig(void **state)
{
    static struct rig rig;
    rig = (struct rig){.key = {0xc0}, .nonce = 100};
    rig.story = world_new(rig.sessions);
    rig.admin = rig.story->session;
    story_version(rig.story, STATE_VERSION);
    *state = &rig;
    return 0;
}

static int tear_down_rig(void **state)
{
    struct story *story = ((struct rig *)*state)->story;
    story_reload(story);
    story_free(story);
    return 0;
}

static int request_as(struct rig *rig, uint64_t session, struct op_credential op)
{
    rig->story->session = session;
    return story_apply(rig->story, (struct request){.kind = OP_CREDENTIAL, .credential = op});
}

static struct bytes fresh_key(struct rig *rig)
{
    rig->key[1]++;
    return (struct bytes){rig->key, sizeof rig->key};
}

static uint64_t invite_as(struct rig *rig, uint64_t session, struct op_credential op)
{
    op.action = CREDENTIAL_INVITE;
    op.key = fresh_key(rig);
    assert_int_equal(request_as(rig, session, op), ERR_OK);
    return rig->story->result.id;
}

/* Returns 0 if the session is refused. */
static uint64_t session_with(struct rig *rig, uint64_t principal, uint64_t host_id)
{
    const struct op_create_session op = {.nonce = {rig->nonce++},
                                         .timeout_ms = 1000,
                                         .host = {"claimed", 7},
                                         .principal = principal,
                                         .host_id = host_id};
    rig->story->session = 0;
    const int code = story_apply(rig->story, (struct request){.kind = OP_CREATE_SESSION, .create_session = op});
    return code == ERR_OK ? rig->story->result.id : 0;
}

static int add_host_as(struct rig *rig, uint64_t session, const char *name)
{
    return request_as(
        rig, session,
        (struct op_credential){.action = CREDENTIAL_ADD_HOST, .name = bytes_of_text(name), .key = fresh_key(rig)});
}

/* Adds a host to the principal of `sponsor`, and returns a session of that host. */
static uint64_t host_session(struct rig *rig, uint64_t sponsor, const char *name)
{
    assert_int_equal(add_host_as(rig, sponsor, name), ERR_OK);
    const struct credential *host = state_credential(rig->story->state, rig->story->result.id);
    return session_with(rig, host->principal, host->id);
}

static int revoke_as(struct rig *rig, uint64_t session, const char *name)
{
    return request_as(rig, session, (struct op_credential){.action = CREDENTIAL_REVOKE, .name = bytes_of_text(name)});
}

static int write_as(struct rig *rig, uint64_t session, const char *path)
{
    rig->story->session = session;
    return story_write(rig->story, path, "x");
}

/* --- invitations --- */

static void a_one_time_invitation_admits_one_host(void **state)
{
    struct rig *rig = *state;
    const uint64_t id = invite_as(rig, rig->admin, (struct op_credential){.once = true});
    const uint64_t first = session_with(rig, id, 0), second = session_with(rig, id, 0);
    story_reload(rig->story);
    assert_int_equal(add_host_as(rig, first, "one"), ERR_OK);
    assert_int_equal(add_host_as(rig, second, "two"), ERR_ACCESS);
    assert_int_equal(add_host_as(rig, first, "three"), ERR_ACCESS);
    assert_int_equal(session_with(rig, id, 0), 0);
}

static void a_token_can_do_nothing_but_add_a_host(void **state)
{
    struct rig *rig = *state;
    const uint64_t id = invite_as(rig, rig->admin, (struct op_credential){0}), token = session_with(rig, id, 0);
    assert_int_equal(add_host_as(rig, token, "host"), ERR_OK);
    assert_int_equal(write_as(rig, token, "f"), ERR_ACCESS);
    assert_false(principal_may_read(rig->story->state, id, state_node(rig->story->state, ROOT_ID)));
    assert_int_equal(request_as(rig, token, (struct op_credential){.action = CREDENTIAL_INVITE, .key = fresh_key(rig)}),
                     ERR_ACCESS);
    assert_int_equal(request_as(rig, token, (struct op_credential){.action = CREDENTIAL_WITHDRAW, .id = id}),
                     ERR_NOT_PERMITTED);
    assert_int_equal(revoke_as(rig, token, "host"), ERR_NOT_PERMITTED);
    assert_int_equal(request_as(rig, token, (struct op_credential){.action = CREDENTIAL_SEEN, .session = token}),
                     ERR_NOT_PERMITTED);
}

static void an_invitation_expires_and_is_then_deleted(void **state)
{
    struct rig *rig = *state;
    const uint64_t id = invite_as(rig, rig->admin, (struct op_credential){.lifetime_ms = 1000});
    const uint64_t twin = invite_as(rig, rig->admin, (struct op_credential){.lifetime_ms = 1000});
    const uint64_t token = session_with(rig, id, 0);
    story_reload(rig->story);
    assert_int_equal(add_host_as(rig, token, "early"), ERR_OK);
    rig->story->now_ns += INT64_C(1001) * NS_PER_MS;
    assert_int_equal(add_host_as(rig, token, "late"), ERR_ACCESS);
    invite_as(rig, rig->admin, (struct op_credential){0});
    assert_null(state_credential(rig->story->state, id));
    assert_null(state_credential(rig->story->state, twin));
}

static void a_limited_key_invites_only_for_its_own_principal(void **state)
{
    struct rig *rig = *state;
    const uint64_t writer = rig->sessions[WRITER];
    const struct op_credential for_all = {.action = CREDENTIAL_INVITE, .name = {"mount", 5}, .key = fresh_key(rig)};
    assert_int_equal(request_as(rig, writer, for_all), ERR_NOT_PERMITTED);
    assert_int_equal(request_as(rig, rig->sessions[MEMBER], for_all), ERR_NOT_PERMITTED);
    const uint64_t token = session_with(rig, invite_as(rig, writer, (struct op_credential){0}), 0);
    const uint64_t host = host_session(rig, token, "host");
    assert_int_equal(write_as(rig, host, "team/f"), ERR_OK);
    assert_int_equal(write_as(rig, host, "other/f"), ERR_ACCESS);
}

/* --- hosts --- */

static void names_are_unique_and_verified(void **state)
{
    struct rig *rig = *state;
    char longest[LIMIT_PRINCIPAL_BYTES + 1] = "";
    struct session_info info;
    assert_true(state_session(rig->story->state, host_session(rig, rig->admin, "web"), &info));
    assert_string_equal(info.host, "web");
    assert_int_equal(add_host_as(rig, rig->admin, "web"), ERR_OK);
    assert_string_equal(rig->story->result.name, "web-2");
    struct op_credential exact = {
        .action = CREDENTIAL_ADD_HOST, .name = {"web", 3}, .key = {rig->key, sizeof rig->key}, .exact_name = true};
    assert_int_equal(request_as(rig, rig->admin, exact), ERR_OK); /* The key is that of web-2, which is kept. */
    assert_string_equal(rig->story->result.name, "web-2");
    assert_int_equal(request_as(rig, rig->sessions[WRITER], exact), ERR_EXISTS);
    exact.key = fresh_key(rig);
    assert_int_equal(request_as(rig, rig->admin, exact), ERR_EXISTS);
    assert_int_equal(add_host_as(rig, rig->admin, "a b"), ERR_INVALID);
    memset(longest, 'n', LIMIT_PRINCIPAL_BYTES);
    for (int i = 0; i < 110; i++)
        assert_int_equal(add_host_as(rig, rig->admin, longest), ERR_OK);
}

static void a_revoked_host_can_do_nothing_before_its_session_is_closed(void **state)
{
    struct rig *rig = *state;
    const uint64_t lost = host_session(rig, rig->admin, "lost"), other = host_session(rig, rig->admin, "other");
    const uint64_t host_id = state_host_named(rig->story->state, bytes_of_text("lost"))->id;
    const uint64_t by_lost = invite_as(rig, lost, (struct op_credential){0});
    const uint64_t by_other = invite_as(rig, other, (struct op_credential){0});
    assert_int_equal(revoke_as(rig, rig->sessions[WRITER], "lost"), ERR_NOT_PERMITTED);
    assert_int_equal(revoke_as(rig, other, "lost"), ERR_OK);
    story_reload(rig->story);
    assert_int_equal(write_as(rig, lost, "f"), ERR_ACCESS);
    assert_int_equal(add_host_as(rig, lost, "again"), ERR_ACCESS);
    assert_int_equal(request_as(rig, 0, (struct op_credential){.action = CREDENTIAL_SEEN, .session = lost}),
                     ERR_NO_SESSION);
    assert_int_equal(session_with(rig, PRINCIPAL_MOUNT, host_id), 0);
    assert_null(state_credential(rig->story->state, by_lost));
    assert_int_equal(write_as(rig, other, "f"), ERR_OK);
    assert_int_equal(revoke_as(rig, other, "other"), ERR_OK);
    assert_non_null(state_credential(rig->story->state, by_other)); /* A host that leaves is still trusted. */
}

/* --- principals --- */

static void retiring_the_shared_key_keeps_the_hosts(void **state)
{
    struct rig *rig = *state;
    const struct op_credential retire = {.action = CREDENTIAL_RETIRE_SHARED, .name = {"mount", 5}};
    const uint64_t host = host_session(rig, rig->admin, "host");
    assert_int_equal(request_as(rig, rig->sessions[WRITER], retire), ERR_NOT_PERMITTED);
    assert_int_equal(request_as(rig, host, retire), ERR_OK);
    story_reload(rig->story);
    assert_false(state_mount_key_is_valid(rig->story->state, 12345));
    assert_false(state_mount_key_awaits_record(rig->story->state));
    assert_int_equal(write_as(rig, host, "f"), ERR_OK);
}

/* The session stays, because its mount may come again with the principal's new key. */
static void ending_the_old_keys_of_a_principal_ends_its_hosts(void **state)
{
    struct rig *rig = *state;
    const uint64_t host = host_session(rig, rig->sessions[WRITER], "host");
    const uint64_t invitation = invite_as(rig, host, (struct op_credential){0});
    host_session(rig, rig->sessions[READER], "bystander");
    rig->story->session = rig->admin;
    assert_int_equal(story_rekey(rig->story, "writer", fresh_key(rig)), ERR_OK);
    assert_int_equal(story_rekey(rig->story, "writer", (struct bytes){0}), ERR_OK);
    assert_null(state_host_named(rig->story->state, bytes_of_text("host")));
    assert_null(state_credential(rig->story->state, invitation));
    assert_int_equal(write_as(rig, host, "team/f"), ERR_OK);
    assert_non_null(state_host_named(rig->story->state, bytes_of_text("bystander")));
    rig->story->session = rig->admin;
    assert_int_equal(story_revoke(rig->story, "reader"), ERR_OK);
    assert_null(state_next_credential(rig->story->state, 0));
}

#define RIGGED(test) cmocka_unit_test_setup_teardown(test, set_up_rig, tear_down_rig)

int main(void)
{
    const struct CMUnitTest tests[] = {RIGGED(a_one_time_invitation_admits_one_host),
                                       RIGGED(a_token_can_do_nothing_but_add_a_host),
                                       RIGGED(an_invitation_expires_and_is_then_deleted),
                                       RIGGED(a_limited_key_invites_only_for_its_own_principal),
                                       RIGGED(names_are_unique_and_verified),
                                       RIGGED(a_revoked_host_can_do_nothing_before_its_session_is_closed),
                                       RIGGED(retiring_the_shared_key_keeps_the_hosts),
                                       RIGGED(ending_the_old_keys_of_a_principal_ends_its_hosts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
