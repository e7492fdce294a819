/* Tests principals on a running replica, with clients that send single protocol messages. The tests cover which keys
 * open a link, what the link may receive, and how the link ends with its key, grant or principal. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "fs/client/client.h"
#include "replica/state/principal.h"
#include "tests/support/host.h"
#include "tests/support/keys.h"
#include "tests/support/probe.h"

static const struct lifetime plain;

/* A replica with keys, and an administrator with full access. */
struct world {
    struct host host;
    struct link_keys mount;
    struct probe admin;
};

static int setup(void **state)
{
    struct world *world = calloc(1, sizeof *world);
    assert_non_null(world);
    host_new(&world->host);
    make_keys(&world->mount, &world->host.keys);
    host_start(&world->host);
    probe_open(&world->admin, world->host.address, &world->mount);
    probe_attach(&world->admin, "admin");
    struct request request = probe_create("team", plain);
    assert_int_equal(probe_call(&world->admin, &request), ERR_OK);
    *state = world;
    return 0;
}

static int teardown(void **state)
{
    struct world *world = *state;
    probe_free(&world->admin);
    host_delete(&world->host);
    free(world);
    return 0;
}

static struct bytes word(const char *text)
{
    return (struct bytes){text, strlen(text)};
}

/* A new key as its file gives it, and its public half. */
static struct link_keys new_key(const struct world *world, uint8_t public_key[PRINCIPAL_KEY_BYTES])
{
    char path[128], text[256] = "";
    uint8_t unused[PRINCIPAL_KEY_BYTES];
    struct link_keys keys;
    snprintf(path, sizeof path, "%s/new.key", world->host.directory);
    assert_int_equal(keys_make(path, &world->mount, public_key, text, sizeof text), ERR_OK);
    assert_int_equal(keys_make(path, &world->mount, unused, text, sizeof text), ERR_EXISTS);
    assert_int_equal(keys_read(path, &keys, text, sizeof text), ERR_OK);
    unlink(path);
    return keys;
}

static struct link_keys grant(struct world *world, const char *name, const char *path, bool write)
{
    uint8_t public_key[PRINCIPAL_KEY_BYTES];
    struct link_keys keys = new_key(world, public_key);
    struct request request = {.kind = OP_GRANT};
    request.grant = (struct op_grant){
        .name = word(name), .at = {ROOT_ID, word(path)}, .write = write, .key = {public_key, sizeof public_key}};
    assert_int_equal(probe_call(&world->admin, &request), ERR_OK);
    return keys;
}

static int take_away(struct world *world, const char *name)
{
    struct request request = {.kind = OP_REVOKE, .revoke = {.name = word(name)}};
    return probe_call(&world->admin, &request);
}

static int try_key(const struct world *world, const struct link_keys *keys)
{
    char text[256] = "";
    struct buffer reply = {0};
    int code = client_status(world->host.address, keys, 5000, &reply, text, sizeof text);
    buffer_free(&reply);
    return code;
}

static void expect_refusal(struct probe *probe, int code, const char *text)
{
    assert_true(probe_expect(probe, MESSAGE_REFUSED));
    assert_int_equal(probe->last.refused.code, code);
    char said[256] = "";
    memcpy(said, probe->last.refused.text.at, probe->last.refused.text.len);
    if (strstr(said, text) == NULL)
        fail_msg("it said '%s'", said);
}

/* --- who gets in, and how far --- */

static void the_whole_tree_needs_full_read_access(void **state)
{
    struct world *world = *state;
    struct link_keys team = grant(world, "team", "team", true);
    struct probe probe = {0};
    probe_open(&probe, world->host.address, &team);
    struct message attach = probe_attach_message(&probe, "team");
    attach.attach.observer = true;
    attach.attach.view = false;
    probe_send(&probe, &attach);
    expect_refusal(&probe, ERR_ACCESS, "team may not read the whole tree");
    assert_null(probe.tree);
    assert_int_equal(probe.count[MESSAGE_SNAPSHOT_BEGIN], 0);
    probe_free(&probe);
}

static void an_observer_gets_a_view_of_now_alone(void **state)
{
    struct world *world = *state;
    struct link_keys team = grant(world, "team", "team", false);
    struct probe probe = {0};
    probe_open(&probe, world->host.address, &team);
    struct message attach = probe_attach_message(&probe, "team");
    attach.attach.observer = true;
    probe_send(&probe, &attach);
    assert_true(probe_expect(&probe, MESSAGE_RECORDS));
    probe_close(&probe);
    probe_open(&probe, world->host.address, &team);
    attach.attach.past_zxid = 1; /* Views do not exist for the past, so this asks for the whole tree. */
    probe_send(&probe, &attach);
    expect_refusal(&probe, ERR_ACCESS, "team may not read the whole tree");
    assert_int_equal(probe.count[MESSAGE_SNAPSHOT_BEGIN], 0);
    probe_free(&probe);
}

static void a_reader_changes_nothing(void **state)
{
    struct world *world = *state;
    struct link_keys keys = grant(world, "reader", "", false);
    struct probe probe = {0};
    struct session_info info;
    probe_open(&probe, world->host.address, &keys);
    probe_attach(&probe, "reader");
    assert_true(probe_has(&probe, "team"));
    assert_true(state_session(probe.tree, probe.session, &info) && info.principal > PRINCIPAL_REPLICA);
    struct request request = probe_create("team/mine", plain);
    assert_int_equal(probe_call(&probe, &request), ERR_ACCESS);
    request = (struct request){.kind = OP_REVOKE, .revoke = {.name = word("mount")}};
    assert_int_equal(probe_call(&probe, &request), ERR_NOT_PERMITTED);
    assert_false(probe_has(&probe, "team/mine"));
    probe_free(&probe);
}

/* Nonces are visible to all in the tree, and a secret may be lost with a disk. */
static void another_ones_session_cannot_be_taken(void **state)
{
    struct world *world = *state;
    struct link_keys keys = grant(world, "reader", "", false);
    struct probe probe = {0};
    probe_open(&probe, world->host.address, &keys);
    struct message attach = probe_attach_message(&probe, "admin"); /* This has the administrator's nonce and secret. */
    probe_send(&probe, &attach);
    expect_refusal(&probe, ERR_ACCESS, "another principal's");
    probe_close(&probe);
    probe_open(&probe, world->host.address, &keys);
    attach.attach.session = world->admin.session;
    probe_send(&probe, &attach);
    expect_refusal(&probe, ERR_ACCESS, "another principal's");
    probe_free(&probe);
}

static void keys_that_nobody_gave_open_nothing(void **state)
{
    struct world *world = *state;
    uint8_t public_key[PRINCIPAL_KEY_BYTES];
    struct link_keys unknown = new_key(world, public_key), posing = unknown, known = grant(world, "team", "team", true);
    assert_int_equal(try_key(world, &known), ERR_OK);
    assert_int_equal(try_key(world, &unknown), ERR_BAD_KEY);
    posing.name = known.name; /* names are sent in clear */
    assert_int_equal(try_key(world, &posing), ERR_BAD_KEY);
    posing = known;
    posing.name = KEY_OF_MOUNT;
    assert_int_equal(try_key(world, &posing), ERR_BAD_KEY);
    posing.name = KEY_OF_REPLICA;
    assert_int_equal(try_key(world, &posing), ERR_BAD_KEY);
    posing = world->mount;
    posing.name = KEY_OF_REPLICA;
    assert_int_equal(try_key(world, &posing), ERR_BAD_KEY);
}

static uint64_t make_file(struct world *world, const char *path)
{
    struct request request = probe_create(path, plain);
    struct result result;
    request.create.kind = KIND_FILE;
    assert_true(probe_result(&world->admin, probe_submit(&world->admin, &request), &result));
    assert_int_equal(result.code, ERR_OK);
    return result.id;
}

static int lock(struct probe *probe, uint64_t id, bool exclusive)
{
    struct request request = {.kind = OP_LOCK};
    request.lock =
        (struct op_lock){.id = id, .space = LOCK_FLOCK, .exclusive = exclusive, .owner = 1, .end = UINT64_MAX};
    return probe_call(probe, &request);
}

/* As on any file system, a removed file that is open can be locked. Ids can be guessed, so the lock needs a check of
 * rights. */
static void a_removed_file_needs_a_grant_to_be_locked(void **state)
{
    struct world *world = *state;
    struct link_keys keys = grant(world, "reader", "", false);
    struct request request = {.kind = OP_GRANT};
    request.grant = (struct op_grant){.name = word("reader"), .at = {ROOT_ID, word("team")}, .write = true};
    assert_int_equal(probe_call(&world->admin, &request), ERR_OK);
    const uint64_t foreign = make_file(world, "foreign"), own = make_file(world, "team/own");
    struct probe probe = {0};
    probe_open(&probe, world->host.address, &keys);
    probe_attach(&probe, "reader");
    for (int removed = 0; removed < 2; removed++) {
        assert_int_equal(lock(&probe, own, true), ERR_OK);
        assert_int_equal(lock(&probe, foreign, true), ERR_ACCESS);
        assert_int_equal(lock(&probe, foreign, false), ERR_OK);
        assert_int_equal(lock(&world->admin, foreign, false), ERR_OK);
        const char *const names[] = {"foreign", "team/own"};
        for (int i = 0; i < 2 && !removed; i++) {
            request = (struct request){.kind = OP_DELETE,
                                       .delete = {.at = {ROOT_ID, word(names[i])}, .version = NO_VERSION_CHECK}};
            assert_int_equal(probe_call(&world->admin, &request), ERR_OK);
        }
    }
    assert_int_equal(lock(&probe, 1000000, true), ERR_ACCESS);
    probe_free(&probe);
}

/* --- the end --- */

static void revoked_means_out_at_once(void **state)
{
    struct world *world = *state;
    struct link_keys keys = grant(world, "writer", "", true);
    struct probe probe = {0};
    probe_open(&probe, world->host.address, &keys);
    probe_attach(&probe, "writer");
    struct request request = probe_create("leader", (struct lifetime){.ephemeral = true});
    assert_int_equal(probe_call(&probe, &request), ERR_OK);
    assert_int_equal(take_away(world, "writer"), ERR_OK);
    request = probe_create("late", plain);
    probe_submit(&probe, &request);
    expect_refusal(&probe, ERR_BAD_KEY, "no longer valid");
    assert_int_equal(try_key(world, &keys), ERR_BAD_KEY);
    while (probe_status(&world->admin).sessions > 1) { /* A separate entry ends the session. */
        request = (struct request){.kind = OP_NOOP};
        assert_int_equal(probe_call(&world->admin, &request), ERR_OK);
    }
    assert_false(probe_has(&world->admin, "leader") || probe_has(&world->admin, "late"));
    probe_free(&probe);
}

static void a_narrowed_grant_ends_the_link(void **state)
{
    struct world *world = *state;
    struct link_keys keys = grant(world, "reader", "", false);
    struct probe probe = {0};
    probe_open(&probe, world->host.address, &keys);
    probe_attach(&probe, "reader");
    struct request request = {.kind = OP_GRANT};
    request.grant = (struct op_grant){.name = word("reader"), .at = {ROOT_ID, word("team")}};
    assert_int_equal(probe_call(&world->admin, &request), ERR_OK);
    expect_refusal(&probe, ERR_UNREACHABLE, "has changed"); /* The client must reconnect with its new rights. */
    probe_close(&probe);
    probe_open(&probe, world->host.address, &keys);
    probe_attach(&probe, "reader");
    request = (struct request){.kind = OP_REVOKE, .revoke = {word("reader"), {ROOT_ID, word("")}}};
    assert_int_equal(probe_call(&world->admin, &request), ERR_OK);
    request = probe_create("secret", plain);
    assert_int_equal(probe_call(&world->admin, &request), ERR_OK);
    expect_refusal(&probe, ERR_UNREACHABLE, "has changed");
    assert_true(probe_expect_down(&probe));
    assert_false(probe_has(&probe, "secret"));
    probe_free(&probe);
}

static void keys_change_while_all_goes_on(void **state)
{
    struct world *world = *state;
    uint8_t public_key[PRINCIPAL_KEY_BYTES];
    struct link_keys old = grant(world, "writer", "", true), fresh = new_key(world, public_key);
    struct probe probe = {0}, moved = {0};
    struct request request = {.kind = OP_REKEY,
                              .rekey = {.name = word("writer"), .key = {public_key, sizeof public_key}}};
    probe_open(&probe, world->host.address, &old);
    probe_attach(&probe, "writer");
    assert_int_equal(probe_call(&world->admin, &request), ERR_OK);
    assert_int_equal(try_key(world, &old), ERR_OK);
    moved.session = probe.session; /* the session goes on over a link with the new key */
    probe_open(&moved, world->host.address, &fresh);
    probe_attach(&moved, "writer");
    assert_int_equal(moved.session, probe.session);
    probe_close(&probe);
    probe_open(&probe, world->host.address, &old);
    request.rekey.key.len = 0;
    assert_int_equal(probe_call(&world->admin, &request), ERR_OK);
    expect_refusal(&probe, ERR_BAD_KEY, "no longer valid");
    assert_int_equal(try_key(world, &old), ERR_BAD_KEY);
    request = probe_create("goes-on", plain);
    assert_int_equal(probe_call(&moved, &request), ERR_OK);
    probe_free(&probe);
    probe_free(&moved);
}

/* After mount.key is stolen, replica.key can revoke it. The other keys keep working, also after a restart. */
static void mount_key_itself_can_end(void **state)
{
    struct world *world = *state;
    struct link_keys own;
    struct probe probe = {0};
    assert_false(keys_come_as_replica(&world->mount, &own));
    assert_true(keys_come_as_replica(&world->host.keys, &own));
    assert_int_equal(take_away(world, "mount"), ERR_BUSY);
    probe_open(&probe, world->host.address, &own);
    probe_attach(&probe, "replica");
    struct request request = {.kind = OP_REVOKE, .revoke = {.name = word("mount")}};
    assert_int_equal(probe_call(&probe, &request), ERR_OK);
    expect_refusal(&world->admin, ERR_BAD_KEY, "no longer valid");
    assert_int_equal(try_key(world, &world->mount), ERR_BAD_KEY);
    probe_close(&probe);
    probe_close(&world->admin);
    host_restart(&world->host);
    assert_int_equal(try_key(world, &world->mount), ERR_BAD_KEY);
    /* The replica's keys are presented as mount.key. */
    assert_int_equal(try_key(world, &world->host.keys), ERR_BAD_KEY);
    assert_int_equal(try_key(world, &own), ERR_OK);
    probe_free(&probe);
}

#define LIVE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        LIVE(the_whole_tree_needs_full_read_access),
        LIVE(an_observer_gets_a_view_of_now_alone),
        LIVE(a_reader_changes_nothing),
        LIVE(another_ones_session_cannot_be_taken),
        LIVE(keys_that_nobody_gave_open_nothing),
        LIVE(a_removed_file_needs_a_grant_to_be_locked),
        LIVE(revoked_means_out_at_once),
        LIVE(a_narrowed_grant_ends_the_link),
        LIVE(keys_change_while_all_goes_on),
        LIVE(mount_key_itself_can_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
