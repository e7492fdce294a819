/* Each check of the lock order, the lock table, the fence and the session can fail. A child process plants one bug in a
 * sound state, and must die of the assertion that is meant for that bug. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "fs/client/session/learner_internal.h"
#include "fs/mount/locks/lock_internal.h"
#include "fs/mount/processes/fence_table.h"
#include "tests/support/death.h"

static struct held_lock held = {.waits = 1};
static struct wait waiting = {
    .held_lock = &held, .req = (fuse_req_t)&held, .code = ERR_LOCK_WAITS, .listed = true, .refs = 1};
static struct lock_node node = {.held_locks = &held, .waits = &waiting};
static struct release release;
static struct locks locks = {.nodes = &node, .releases = &release};
static struct fenced fenced = {.key = 1, .pid = 2, .pidfd = 3, .noted = 1};
static struct fence fence = {.init = FIRST_PID, .count = 1, .list = &fenced};
static struct learner learner = {.phase = ATTACHED, .state = CLIENT_CONNECTED, .session = 1};
static struct mutex client_mutex;
static struct rwlock tree;

static void check_all(void)
{
    locks_check(&locks);
    fence_table_check(&fence);
    learner_check(&learner);
}

static int make_sound_state(void **unused)
{
    (void)unused;
    mutex_init(&locks.order, RANK_LOCK_ORDER);
    mutex_init(&locks.mutex, RANK_LOCK_TABLE);
    mutex_init(&fence.lock, RANK_FENCE);
    mutex_init(&client_mutex, RANK_CLIENT);
    rwlock_init(&tree, RANK_TREE);
    requests_init(&learner.requests);
    requests_add(&learner.requests, &(struct bytes){"a", 1}, 1, 1);
    requests_add(&learner.requests, &(struct bytes){"b", 1}, 1, 1);
    requests_send_next(&learner.requests, 1);
    check_all();
    return 0;
}

#define PLANT(text, ...) (is_child_to_die_of(text) ? ((void)(__VA_ARGS__), check_all(), _exit(0)) : (void)0)

static void a_wrong_order_is_found(void **unused)
{
    (void)unused;
    PLANT("RANK_TREE is not allowed under RANK_FILES", rank_acquire(RANK_FILES), rank_acquire(RANK_TREE));
    PLANT("a wait for a replica is not allowed under RANK_HANDLE", rank_acquire(RANK_HANDLE), client_await_ready(NULL));
    PLANT("held_ranks &", rank_release(RANK_TREE));
    PLANT("rank != RANK_NONE", rank_acquire(RANK_NONE));
}

static void a_broken_lock_table_is_found(void **unused)
{
    (void)unused;
    PLANT("node->held_locks", node.held_locks = NULL, node.waits = NULL);
    PLANT("wait->listed", waiting.refs = 0);
    PLANT("is_closed", waiting.interest = WAIT_CLOSED);
    PLANT("held->space", waiting.op.owner++);
    PLANT("wait->until_ms", waiting.until_ms = 1);
    PLANT("wait->code", waiting.code = ERR_OK);
    PLANT("held->waits", held.waits = 0);
    PLANT("held->holders", held.holders.asker = 1);
    PLANT("counted == listed", held.waits++);
    PLANT("release->in_flight", release.req = waiting.req);
    PLANT("release->wait", release.wait = &waiting);
}

static void a_broken_fence_is_found(void **unused)
{
    (void)unused;
    PLANT("fenced->group", fenced.pidfd = -1);
    PLANT("fence->init", fenced.pid = FIRST_PID);
    PLANT("fenced->noted", fenced.noted = 0);
    PLANT("unseen <=", fence.unseen = 1);
}

static void a_broken_session_is_found(void **unused)
{
    (void)unused;
    PLANT("requests->last_number", learner.requests.last_number++);
    PLANT("pending->abandoned ==", learner.requests.first->abandoned = true);
    PLANT("requests->sent_bytes", learner.requests.sent_bytes++);
    PLANT("pending->number == 0", learner.requests.unsent->number = 2);
    PLANT("requests->unsent_count", learner.requests.unsent_count++);
    PLANT("last_number == 0", learner.session = 0);
    PLANT("CLIENT_IN_DOUBT", learner = (struct learner){.state = CLIENT_IN_DOUBT});
    PLANT("CLIENT_CONNECTED", learner.phase = DOWN);
    PLANT("learner->observer", learner.observer = true);
    PLANT("CLIENT_CLOSED", learner.state = CLIENT_CLOSED);
    PLANT("learner->syncs", learner.state = CLIENT_CLOSED, learner.phase = CLOSED);
}

static void every_build_checks_ranks_and_waits(void **unused)
{
    (void)unused;
    PLANT("RANK_LOCK_TABLE is not allowed under RANK_CLIENT", mutex_lock(&client_mutex), mutex_lock(&locks.mutex));
    PLANT("RANK_LOCK_ORDER is not allowed", mutex_lock(&locks.order), mutex_lock(&locks.mutex),
          mutex_wait(&locks.order, &locks.moved, NULL));
    PLANT("RANK_TREE is not allowed under RANK_TREE", rwlock_read(&tree), rwlock_read(&tree));
    PLANT("serves_kernel", thread_serves_kernel(), rank_assert_none());
    PLANT("serves_kernel", thread_serves_kernel(), mutex_lock(&client_mutex),
          mutex_wait(&client_mutex, &locks.moved, &(struct timespec){0}));
}

static void a_test_build_checks_at_each_lock(void **unused)
{
    (void)unused;
    if (!PACT_CHECKS)
        skip();
    PLANT("counted == listed", mutex_lock(&locks.mutex), held.waits++, locks_leave(&locks), held.waits--);
    PLANT("fenced->key", mutex_lock(&fence.lock), fenced.key = 0, fence_unlock(&fence), fenced.key = 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_wrong_order_is_found),
        cmocka_unit_test(a_broken_lock_table_is_found),
        cmocka_unit_test(a_broken_fence_is_found),
        cmocka_unit_test(a_broken_session_is_found),
        cmocka_unit_test(every_build_checks_ranks_and_waits),
        cmocka_unit_test(a_test_build_checks_at_each_lock),
    };
    return cmocka_run_group_tests(tests, make_sound_state, NULL);
}
