/* Which HELLOs a port answers in a run, and in which order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "proto/net/hello_queue.h"

enum { START_MS = 5000 };

struct answers {
    uint64_t each_ms;
    char names[16];
};

static struct route route_of(uint8_t connection, uint8_t client)
{
    return (struct route){{connection, 0, 0, 0, 0x80, 0, 0, client}, 8};
}

static bool add(struct hello_queue *queue, struct route route, char name, uint64_t now_ms)
{
    const uint8_t hello[FRAME_HELLO_BYTES] = {(uint8_t)name};
    return hello_queue_add(queue, &route, hello, now_ms);
}

static uint64_t note_answer(void *arg, const struct route *route, const uint8_t hello[FRAME_HELLO_BYTES])
{
    struct answers *answers = arg;
    (void)route;
    answers->names[strlen(answers->names)] = (char)hello[0];
    return answers->each_ms;
}

static void expect_run(struct hello_queue *queue, uint64_t now_ms, bool is_behind, uint64_t each_ms, const char *names)
{
    struct answers answers = {.each_ms = each_ms};
    hello_queue_serve(queue, now_ms, is_behind, note_answer, &answers);
    assert_string_equal(answers.names, names);
}

static void the_newest_comes_first_and_no_answer_is_in_vain(void **unused)
{
    (void)unused;
    struct hello_queue queue = {0};
    for (uint8_t i = 0; i < 5; i++)
        assert_true(add(&queue, route_of(i, 0), (char)('a' + i), START_MS + i));
    assert_true(add(&queue, route_of(0, 0), 'a', START_MS + 10)); /* A repetition does not make it younger. */
    assert_true(add(&queue, route_of(1, 0), 'B', START_MS + 10)); /* This client has begun again. */
    assert_false(add(&queue, route_of(2, 1), 'x', START_MS + 10));
    hello_queue_remove(&queue, &(struct route){{3}, SP_ID_BYTES});
    expect_run(&queue, START_MS + LINK_HANDSHAKE_MS, false, 0, "Bec");
    assert_true(hello_queue_is_empty(&queue));
}

static void links_get_most_of_the_time_of_a_port_that_is_behind(void **unused)
{
    (void)unused;
    struct hello_queue queue = {0};
    for (uint8_t i = 0; i < 5; i++)
        assert_true(add(&queue, route_of(i, 0), (char)('a' + i), START_MS));
    expect_run(&queue, START_MS, true, 10, "e");
    expect_run(&queue, START_MS + 39, true, 10, "");
    expect_run(&queue, START_MS + 40, true, 10, "d");
    expect_run(&queue, START_MS + 50, false, 1, "cb");
    assert_true(add(&queue, route_of(5, 0), 'f', START_MS + 60));
    expect_run(&queue, START_MS + 60, true, 60000, "f"); /* A stall is no reason for a long rest. */
    expect_run(&queue, START_MS + LINK_HANDSHAKE_MS - 1, true, 10, "a");
    assert_true(add(&queue, route_of(6, 0), 'g', START_MS + LINK_HANDSHAKE_MS));
    hello_queue_clear(&queue);
    assert_true(hello_queue_is_empty(&queue));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_newest_comes_first_and_no_answer_is_in_vain),
                                       cmocka_unit_test(links_get_most_of_the_time_of_a_port_that_is_behind)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
