/* Tests a replica with mounts that receive only what they subscribe to. Some mounts subscribe to too much or to missing
 * znodes, and some never read their records. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/support/host.h"
#include "tests/support/probe.h"

static const struct lifetime plain;

static void attach_view(struct probe *probe, const struct host *host, const char *name)
{
    probe_open(probe, host->address, NULL);
    struct message attach = probe_attach_message(probe, name);
    probe_send(probe, &attach);
    assert_true(probe_expect(probe, MESSAGE_ATTACHED));
}

static void ask(struct probe *probe, enum subscription_kind kind, uint64_t id, const char *path, uint64_t number)
{
    const struct subscribe_item list = {kind, id, {path, strlen(path)}, number};
    probe_send(probe, &(struct message){.kind = MESSAGE_SUBSCRIBE, .subscribe = {.list = &list, .count = 1}});
}

static void call(struct probe *writer, const char *path)
{
    struct request request = probe_create(path, plain);
    assert_int_equal(probe_call(writer, &request), ERR_OK);
}

static void what_is_not_there_is_answered(void **state)
{
    struct host *host = *state;
    struct probe writer = {0}, mount = {0};
    probe_open(&writer, host->address, NULL);
    probe_attach(&writer, "writer");
    call(&writer, "file");
    attach_view(&mount, host, "mount");
    ask(&mount, SUBSCRIBE_NAMES, ROOT_ID, "no/such/place", 1);
    assert_true(probe_await_answer(&mount, 1));
    ask(&mount, SUBSCRIBE_ALL, 123456789, "", 2);
    assert_true(probe_await_answer(&mount, 2));
    assert_null(node_first_child(state_node(mount.tree, ROOT_ID)));
    ask(&mount, SUBSCRIBE_NAMES, ROOT_ID, "", 3);
    assert_true(probe_await_answer(&mount, 3));
    assert_true(probe_has(&mount, "file"));
    probe_free(&mount);
    probe_free(&writer);
}

static void too_many_subscriptions_are_refused(void **state)
{
    struct host *host = *state;
    struct probe mount = {0}, other = {0};
    struct subscribe_item *list = calloc(LIMIT_SUBSCRIPTIONS, sizeof *list);
    attach_view(&mount, host, "greedy");
    for (size_t i = 0; i < LIMIT_SUBSCRIPTIONS; i++)
        list[i] = (struct subscribe_item){SUBSCRIBE_NAMES, ROOT_ID, {"", 0}, i + 1};
    probe_send(&mount,
               &(struct message){.kind = MESSAGE_SUBSCRIBE, .subscribe = {.list = list, .count = LIMIT_SUBSCRIPTIONS}});
    probe_send(&mount,
               &(struct message){.kind = MESSAGE_SUBSCRIBE, .subscribe = {.list = list, .count = LIMIT_SUBSCRIPTIONS}});
    assert_true(probe_expect(&mount, MESSAGE_REFUSED));
    assert_int_equal(mount.last.refused.code, ERR_TOO_MANY);
    probe_open(&other, host->address, NULL);
    probe_attach(&other, "other");
    call(&other, "goes on");
    free(list);
    probe_free(&mount);
    probe_free(&other);
}

/* The mount subscribes to everything and reads nothing, while others write more than the replica buffers for it. */
static void a_mount_that_never_reads_is_left_behind(void **state)
{
    struct host *host = *state;
    struct probe writer = {0}, mount = {0};
    struct edit edit;
    char *data = calloc(1, LIMIT_DATA_BYTES);
    probe_open(&writer, host->address, NULL);
    probe_attach(&writer, "writer");
    attach_view(&mount, host, "deaf");
    ask(&mount, SUBSCRIBE_ALL, ROOT_ID, "", 1);
    assert_true(probe_expect(&mount, MESSAGE_RECORDS));
    for (int i = 0; i < 24; i++) {
        char path[16];
        snprintf(path, sizeof path, "file%d", i);
        call(&writer, path);
        struct request request = probe_write(path, &edit, data, LIMIT_DATA_BYTES);
        assert_int_equal(probe_call(&writer, &request), ERR_OK);
    }
    assert_true(probe_expect_down(&mount));
    call(&writer, "goes on");
    free(data);
    probe_free(&mount);
    probe_free(&writer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HOST_TEST(what_is_not_there_is_answered),
        HOST_TEST(too_many_subscriptions_are_refused),
        HOST_TEST(a_mount_that_never_reads_is_left_behind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
