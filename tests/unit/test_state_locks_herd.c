/* With hundreds of readers around one waiting writer, a request costs no more than in a queue of writers, whatever
 * other locks the readers hold. A cost that grew with the cube of their number would be a thousand times as high. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "replica/state/apply/apply.h"
#include "replica/state/apply/state_check.h"
#include "replica/state/state.h"
#include "tests/support/timed.h"

enum { SESSIONS = 4, READERS = 400 /* This many readers come before the writer, and as many after it. */, TIMES = 20 };
enum { FILE_ID = 2, OTHER_ID = 3 };

struct herd {
    struct state *state;
    uint64_t zxid, numbers[SESSIONS + 1];
    int64_t spent_ns; /* the thread's processor time for applying */
};

static int64_t own_time_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return now.tv_sec * 1000000000 + now.tv_nsec;
}

static int apply(struct herd *herd, uint64_t session, struct request request)
{
    struct result result;
    struct entry entry = {.zxid = ++herd->zxid, .session = session, .request = request};
    if (session != 0)
        entry.number = entry.awaited = ++herd->numbers[session];
    int64_t from_ns = own_time_ns();
    state_apply(herd->state, &entry, &result, NULL);
    herd->spent_ns += own_time_ns() - from_ns;
    return result.code;
}

static void begin(struct herd *herd)
{
    *herd = (struct herd){.state = state_new()};
    apply(herd, 0, (struct request){.kind = OP_SET_STATE_VERSION, .state_version = STATE_VERSION});
    for (int i = 1; i <= SESSIONS; i++)
        apply(
            herd, 0,
            (struct request){.kind = OP_CREATE_SESSION, .create_session = {.nonce = {(uint8_t)i}, .timeout_ms = 5000}});
    for (int i = 0; i < 2; i++) {
        struct op_create create = {.at = {ROOT_ID, {&"ab"[i], 1}}, .kind = KIND_FILE};
        assert_int_equal(apply(herd, 0, (struct request){.kind = OP_CREATE, .create = create}), ERR_OK);
    }
    herd->spent_ns = 0;
}

static uint64_t session_of(uint64_t owner)
{
    return 1 + owner % SESSIONS;
}

static int lock(struct herd *herd, uint64_t owner, struct op_lock op)
{
    op.wait = true;
    op.owner = op.handle = owner;
    return apply(herd, session_of(owner), (struct request){.kind = OP_LOCK, .lock = op});
}

/* All lock the file in turn, and unlock it in the same order. `reader` says which of them take a shared lock. */
static void lock_and_unlock(struct herd *herd, enum lock_space space, bool (*reader)(uint64_t owner))
{
    enum { ALL = 2 * READERS + 1 };
    for (uint64_t owner = 0; owner < ALL; owner++) {
        struct op_lock op = {.id = FILE_ID, .space = space, .exclusive = !reader(owner), .end = UINT64_MAX};
        bool first = owner == 0 || (reader(0) && owner < READERS);
        assert_int_equal(lock(herd, owner, op), first ? ERR_OK : ERR_LOCK_WAITS);
    }
    for (uint64_t owner = 0; owner < ALL; owner++) {
        struct op_unlock op = {.id = FILE_ID, .scope = UNLOCK_OWNER, .space = space, .owner = owner};
        assert_int_equal(apply(herd, session_of(owner), (struct request){.kind = OP_UNLOCK, .unlock = op}), ERR_OK);
    }
}

static bool all_but_one_read(uint64_t owner)
{
    return owner != READERS;
}

static bool nobody_reads(uint64_t owner)
{
    (void)owner;
    return false;
}

static int64_t time_of(enum lock_space space, bool (*reader)(uint64_t owner), bool hold_more)
{
    struct herd herd;
    begin(&herd);
    for (uint64_t owner = 0; hold_more && owner <= 2 * (uint64_t)READERS; owner++) {
        struct op_lock own = {.id = OTHER_ID, .space = space, .exclusive = true, .start = owner, .end = owner};
        assert_int_equal(lock(&herd, owner, own), ERR_OK);
    }
    herd.spent_ns = 0;
    lock_and_unlock(&herd, space, reader);
    assert_null(state_check(herd.state));
    state_free(herd.state);
    return herd.spent_ns;
}

static void test_readers_around_a_writer(void **unused)
{
    (void)unused;
    int64_t writers_ns = time_of(LOCK_FLOCK, nobody_reads, false);
    int64_t flock_ns = time_of(LOCK_FLOCK, all_but_one_read, false);
    int64_t posix_ns = time_of(LOCK_POSIX, all_but_one_read, false);
    int64_t more_ns = time_of(LOCK_POSIX, all_but_one_read, true);
    int64_t queue_ns = time_of(LOCK_POSIX, nobody_reads, true);
    print_message(
        "%d lock and unlock in %d us as writers, %d us as readers around one; ranges: %d us, %d us if each holds "
        "another, %d us as writers\n",
        2 * READERS + 1, (int)(writers_ns / 1000), (int)(flock_ns / 1000), (int)(posix_ns / 1000),
        (int)(more_ns / 1000), (int)(queue_ns / 1000));
    assert_timed(flock_ns < TIMES * writers_ns && posix_ns < TIMES * writers_ns);
    assert_timed(more_ns < TIMES * writers_ns && queue_ns < TIMES * writers_ns);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_readers_around_a_writer)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
