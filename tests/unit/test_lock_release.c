/* Unlocks that wait for a retry while their owner is granted a new lock: they must leave that lock alone, and still
 * release everything else that they were meant to.
 *
 * client_submit_on is wrapped (tests/CMakeLists.txt): the test sees what is sent, and decides the result. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
/* cmocka needs those above */
#include <cmocka.h>

#include "fs/mount/locks/lock_internal.h"

enum { FILE_ID = 7, OWNER = 9, SENT_MAX = 4 };

static struct mount mount = {.own_session = 1};
static struct locks locks = {.mount = &mount,
                             .order = {PTHREAD_MUTEX_INITIALIZER, RANK_LOCK_ORDER},
                             .mutex = {PTHREAD_MUTEX_INITIALIZER, RANK_LOCK_TABLE}};
static bool has_quorum;
static struct request sent[SENT_MAX];
static size_t sent_count;

uint64_t note_request(struct client *client, const struct request *request, const struct client_terms *terms,
                      client_done done, void *arg) __asm__("__wrap_client_submit_on");
int tell_quorum(const struct client *client) __asm__("__wrap_client_writable");

int tell_quorum(const struct client *client)
{
    (void)client;
    return has_quorum ? ERR_OK : ERR_NO_QUORUM;
}

uint64_t note_request(struct client *client, const struct request *request, const struct client_terms *terms,
                      client_done done, void *arg)
{
    (void)terms;
    assert_true(sent_count < SENT_MAX);
    if (has_quorum)
        sent[sent_count++] = *request;
    done(arg, &(struct result){.code = tell_quorum(client)});
    return 1;
}

static struct op_lock range_lock(uint64_t owner, uint64_t start, uint64_t end)
{
    return (struct op_lock){.id = FILE_ID, .space = LOCK_POSIX, .owner = owner, .start = start, .end = end};
}

static void begin_outage(void)
{
    has_quorum = false;
    sent_count = 0;
}

static void retry_after_grant(struct op_lock granted)
{
    releases_supersede(&locks, &granted);
    has_quorum = true;
    releases_run(&locks, 0);
    assert_null(locks.releases);
}

/* The unlock of bytes 10 to 90 fails, `granted` is granted, and the unlock is tried again. */
static void unlock_beside(struct op_lock granted)
{
    const struct op_lock held = range_lock(OWNER, 10, 90);
    const struct op_unlock unlock = lock_unlock_of(&held);
    begin_outage();
    lock_give_up(&locks, &unlock, NULL, NULL, ERR_OK);
    retry_after_grant(granted);
}

static void assert_unlocked(size_t index, uint64_t start, uint64_t end)
{
    assert_int_equal(sent[index].kind, OP_UNLOCK);
    assert_int_equal(sent[index].unlock.start, start);
    assert_int_equal(sent[index].unlock.end, end);
}

static void an_unlock_inside_the_new_lock_is_dropped(void **unused)
{
    (void)unused;
    unlock_beside(range_lock(OWNER, 10, 90));
    assert_int_equal(sent_count, 0);
    unlock_beside(range_lock(OWNER, 0, INT64_MAX));
    assert_int_equal(sent_count, 0);
}

static void bytes_outside_the_new_lock_are_still_unlocked(void **unused)
{
    (void)unused;
    unlock_beside(range_lock(OWNER, 90, 150));
    assert_int_equal(sent_count, 1);
    assert_unlocked(0, 10, 89);
    unlock_beside(range_lock(OWNER, 0, 10));
    assert_int_equal(sent_count, 1);
    assert_unlocked(0, 11, 90);
    unlock_beside(range_lock(OWNER, 40, 50));
    assert_int_equal(sent_count, 2);
    assert_unlocked(0, 10, 39);
    assert_unlocked(1, 51, 90);
}

static void other_bytes_and_owners_change_nothing(void **unused)
{
    (void)unused;
    const struct op_lock others[] = {range_lock(OWNER, 91, 99), range_lock(OWNER + 1, 40, 50)};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        unlock_beside(others[i]);
        assert_int_equal(sent_count, 1);
        assert_unlocked(0, 10, 90);
    }
}

static void a_lock_is_put_back_around_the_new_one(void **unused)
{
    (void)unused;
    const struct lock_info held = {
        .id = FILE_ID, .lock = 3, .space = LOCK_POSIX, .owner = OWNER, .exclusive = true, .start = 10, .end = 90};
    begin_outage();
    lock_put_back(&locks, &held);
    retry_after_grant(range_lock(OWNER, 40, 50));
    assert_int_equal(sent_count, 2);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(sent[i].kind, OP_LOCK);
        assert_true(sent[i].lock.exclusive);
        assert_int_equal(sent[i].lock.start, i ? 51 : 10);
        assert_int_equal(sent[i].lock.end, i ? 90 : 39);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_unlock_inside_the_new_lock_is_dropped),
        cmocka_unit_test(bytes_outside_the_new_lock_are_still_unlocked),
        cmocka_unit_test(other_bytes_and_owners_change_nothing),
        cmocka_unit_test(a_lock_is_put_back_around_the_new_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
