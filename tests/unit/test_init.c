/* INIT is kept for the next worker as the kernel sent it, however long it is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <linux/fuse.h>
#include <string.h>
#include <unistd.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/worker/init.h"

enum { BEFORE_5_17 = 16, INIT_BYTES = 64, RESEND_IN_FLAGS2 = 1 << (39 - 32) };

static struct handover *receive_init(uint32_t body_len, uint32_t flags2)
{
    struct {
        struct fuse_in_header head;
        struct fuse_init_in init;
    } sent = {.head = {.len = (uint32_t)sizeof sent.head + body_len, .opcode = FUSE_INIT, .unique = 2},
              .init = {.major = 7, .minor = 31, .flags = FUSE_ASYNC_READ, .flags2 = flags2}};
    struct handover *handover = handover_map(-1);
    int ends[2];
    assert_non_null(handover);
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], &sent, sent.head.len), sent.head.len);
    assert_true(init_receive(handover, ends[0]));
    close(ends[0]);
    close(ends[1]);
    assert_memory_equal(handover->init, &sent, sent.head.len);
    assert_int_equal(handover->init_len, sent.head.len);
    return handover;
}

static void a_short_one_of_an_older_kernel(void **state)
{
    (void)state;
    const struct handover *handover = receive_init(BEFORE_5_17, RESEND_IN_FLAGS2);
    assert_true(handover_left(handover));
    assert_false(handover->resumable); /* what was not sent does not count */
}

static void a_whole_one(void **state)
{
    (void)state;
    assert_true(receive_init(INIT_BYTES, RESEND_IN_FLAGS2)->resumable);
    assert_false(receive_init(INIT_BYTES, 0)->resumable);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_short_one_of_an_older_kernel), cmocka_unit_test(a_whole_one)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
