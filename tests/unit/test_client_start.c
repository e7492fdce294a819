/* A client with client_options.defers_changes, against a real replica: nothing is told or applied while its owner
 * restores the tables, and each change is told once afterwards. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/support/client_notes.h"

enum { PATIENCE_US = 60000000, LOOK_US = 1000 };

/* A new worker's client. `heard` has a word for each callback: "replaced", "resync", or the name of a new znode. */
struct successor {
    struct client *client;
    pthread_mutex_t lock;
    char heard[256];
    _Atomic unsigned expiries;
};

static void hear(struct successor *successor, const char *word)
{
    pthread_mutex_lock(&successor->lock);
    const size_t len = strlen(successor->heard);
    snprintf(successor->heard + len, sizeof successor->heard - len, "%s ", word);
    pthread_mutex_unlock(&successor->lock);
}

static void on_replaced(void *arg)
{
    hear(arg, "replaced");
}

static void on_changes(void *arg, const struct changes *changes)
{
    for (size_t i = 0; i < changes->count; i++)
        if (changes->list[i].kind == CHANGE_CREATE)
            hear(arg, changes->list[i].name);
}

static void on_resync(void *arg, const struct state *before)
{
    struct successor *successor = arg;
    (void)before;
    hear(successor, "resync");
    client_tell_missed(successor->client, &(struct changes){0}, on_changes, successor);
}

static void on_state(void *arg, enum client_state state, uint64_t session)
{
    struct successor *successor = arg;
    (void)session;
    successor->expiries += state == CLIENT_EXPIRED;
}

static void assert_heard(struct successor *successor, const char *words)
{
    char heard[sizeof successor->heard];
    pthread_mutex_lock(&successor->lock);
    memcpy(heard, successor->heard, sizeof heard);
    pthread_mutex_unlock(&successor->lock);
    assert_string_equal(heard, words);
}

static struct client_info info_of(struct client *client)
{
    struct client_info info;
    client_info(client, &info);
    return info;
}

/* The replica answers a heartbeat after all that it has sent before. The second answer is to a heartbeat sent since. */
static void await_heartbeats(struct successor *successor)
{
    const uint64_t until_us = now_us() + PATIENCE_US;
    for (int i = 0; i < 2; i++)
        for (const uint64_t renewed_ms = info_of(successor->client).renewed_ms;
             info_of(successor->client).renewed_ms == renewed_ms; usleep(LOOK_US))
            assert_true(now_us() < until_us);
}

static int sync_successor(struct successor *successor)
{
    struct waiter waiter;
    waiter_begin(&waiter);
    client_sync(successor->client, wake, &waiter);
    return waited(&waiter);
}

/* Opens a writer, and a successor that has missed the creation of "missed". */
static void open_both(const struct fixture *fixture, struct mount *writer, struct successor *successor)
{
    char text[256];
    struct client_options options = {.servers = fixture->bind, .session_timeout_ms = 300000, .op_timeout_ms = 60000};
    assert_int_equal(mount_try(writer, options, options.op_timeout_ms), ERR_OK);
    assert_int_equal(mount_make(writer, "known"), ERR_OK);
    options.missed_since = info_of(writer->client).applied;
    assert_int_equal(mount_make(writer, "missed"), ERR_OK);

    *successor = (struct successor){.lock = PTHREAD_MUTEX_INITIALIZER};
    options.view = "/";
    options.defers_changes = true;
    options.events = (struct client_events){
        .arg = successor, .replaced = on_replaced, .changes = on_changes, .resync = on_resync, .state = on_state};
    assert_int_equal(client_open(&options, &successor->client, text, sizeof text), ERR_OK);
    assert_int_equal(client_wait_ready(successor->client, options.op_timeout_ms), ERR_OK);
}

static void assert_heard_after_resume(struct mount *writer, struct successor *successor, const char *words)
{
    client_resume(successor->client);
    assert_int_equal(sync_successor(successor), ERR_OK);
    assert_heard(successor, words);
    client_close(successor->client);
    mount_close(writer);
}

static void test_changes_wait_while_heartbeats_go_on(void **state)
{
    struct mount writer;
    struct successor successor;
    open_both(*state, &writer, &successor);
    assert_int_equal(mount_make(&writer, "loading"), ERR_OK);
    assert_int_equal(sync_successor(&successor), ERR_OK);
    assert_heard(&successor, "");

    assert_true(client_hold(successor.client));
    const uint64_t held_zxid = info_of(successor.client).applied;
    assert_int_equal(mount_make(&writer, "held"), ERR_OK);
    await_heartbeats(&successor);
    assert_int_equal(info_of(successor.client).applied, held_zxid);
    assert_heard(&successor, "replaced ");
    assert_heard_after_resume(&writer, &successor, "replaced resync missed loading held ");
}

static void test_reconnects_lose_and_repeat_nothing(void **state)
{
    struct fixture *fixture = *state;
    struct mount writer;
    struct successor successor;
    open_both(fixture, &writer, &successor);
    host_restart(&fixture->host);
    await_heartbeats(&successor);
    assert_int_equal(sync_successor(&successor), ERR_OK);
    assert_int_equal(mount_sync(&writer), ERR_OK);
    assert_int_equal(mount_make(&writer, "loading"), ERR_OK);
    assert_int_equal(sync_successor(&successor), ERR_OK);

    assert_true(client_hold(successor.client));
    assert_int_equal(mount_make(&writer, "held"), ERR_OK);
    await_heartbeats(&successor);
    host_restart(&fixture->host);
    await_heartbeats(&successor);
    assert_heard(&successor, "replaced ");
    assert_heard_after_resume(&writer, &successor, "replaced resync missed loading replaced resync held ");
}

static void test_lost_session_is_noticed_while_held(void **state)
{
    struct mount writer;
    struct successor successor;
    struct result result;
    open_both(*state, &writer, &successor);
    assert_true(client_hold(successor.client));
    const struct request end = {
        .kind = OP_CREDENTIAL,
        .credential = {.action = CREDENTIAL_END_SESSION, .session = info_of(successor.client).session}};
    assert_int_equal(client_call(writer.client, &end, &result), ERR_OK);
    for (const uint64_t until_us = now_us() + PATIENCE_US; successor.expiries == 0; usleep(LOOK_US))
        assert_true(now_us() < until_us);
    await_heartbeats(&successor);
    assert_heard_after_resume(&writer, &successor, "replaced resync missed replaced resync ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_changes_wait_while_heartbeats_go_on, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(test_reconnects_lose_and_repeat_nothing, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(test_lost_session_is_noticed_while_held, fixture_setup, fixture_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
