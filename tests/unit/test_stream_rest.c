/* Only writes make the snapshot for a backup pause. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
/* cmocka needs those above */
#include <cmocka.h>

#include "replica/runtime/loop/runtime.h"
#include "replica/state/snapshot.h"
#include "tests/support/state_story.h"

static void a_snapshot_rests_after_a_turn_with_writes(void **unused)
{
    (void)unused;
    static struct replica replica;
    struct story *story = story_new();
    replica.state = story->state;
    struct stream stream = {.cursor = snapshot_begin(story->state), .seen_zxid = state_zxid(story->state)};
    uint64_t due_ms = UINT64_MAX;
    assert_false(stream_rests(&replica, &stream, &due_ms));
    assert_int_equal(stream.rests_until_ms, 0);

    const uint64_t before_ms = clock_ms();
    assert_int_equal(story_apply(story, (struct request){.kind = OP_NOOP}), ERR_OK);
    assert_false(stream_rests(&replica, &stream, &due_ms)); /* The backup gets its turn however many clients write. */
    assert_in_range(stream.rests_until_ms, before_ms + STREAM_REST_MS, clock_ms() + STREAM_REST_MS);
    assert_int_equal(due_ms, UINT64_MAX);

    stream.rests_until_ms += 3600000; /* The pause must not end early on a slow machine. */
    assert_true(stream_rests(&replica, &stream, &due_ms));
    assert_int_equal(due_ms, stream.rests_until_ms);

    snapshot_end(stream.cursor);
    stream.cursor = NULL;
    assert_false(stream_rests(&replica, &stream, &due_ms)); /* entries never wait */
    story_free(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_snapshot_rests_after_a_turn_with_writes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
