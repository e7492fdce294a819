/* An introduction reaches a replica that does not know its sender, and only if both have the ensemble's key. */
#include "proto/net/introduction.h"
#include "tests/support/keys.h"
#include "tests/support/meshes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static uint8_t message[INTRODUCTION_MAX_BYTES];
static unsigned heard;

static void on_introduction(void *arg, uint32_t peer, const void *bytes, size_t len)
{
    assert_ptr_equal(arg, &meshes[2]);
    assert_int_equal(peer, 1);
    assert_int_equal(len, sizeof message);
    assert_memory_equal(bytes, message, len);
    heard++;
}

/* Replica 1 knows replica 2, but not the reverse. */
static void start_strangers(const struct link_keys *sender, const struct link_keys *receiver)
{
    meshes_prepare(2, sender);
    meshes[2].keys = *receiver;
    meshes_open(1);
    meshes_open(2);
    mesh_remove(meshes[2].mesh, 1);
    introduction_listen(meshes[2].mesh, on_introduction);
    memset(message, 'm', sizeof message);
    heard = 0;
}

static bool is_heard(void)
{
    introduction_send(meshes[1].mesh, 2, message, sizeof message);
    return heard > 0;
}

static void a_stranger_with_the_key_is_heard(void **state)
{
    struct link_keys mount, replica;
    (void)state;
    make_keys(&mount, &replica);
    start_strangers(&replica, &replica);
    UNTIL_MESH(is_heard());
    meshes_stop();
    start_strangers(&loop_no_keys, &loop_no_keys);
    UNTIL_MESH(is_heard());
    meshes_stop();
}

/* The second refusal comes a second after the first, so introductions have arrived in between. */
static void a_stranger_with_another_key_or_none_is_refused(void **state)
{
    struct link_keys mount, replica, other;
    const struct link_keys *senders[] = {&other, &loop_no_keys};
    (void)state;
    make_keys(&mount, &replica);
    make_keys(&mount, &other);
    for (size_t i = 0; i < 2; i++) {
        start_strangers(senders[i], &replica);
        UNTIL_MESH(is_heard() || meshes[2].refused >= 2);
        assert_int_equal(heard, 0);
        meshes_stop();
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_stranger_with_the_key_is_heard),
                                       cmocka_unit_test(a_stranger_with_another_key_or_none_is_refused)};
    meshes_main(argc, argv);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
