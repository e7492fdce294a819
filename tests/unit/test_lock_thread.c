/* The thread of the locks withdraws a kept wait, whenever that wait appears. A signal can interrupt a lock request just
 * before the thread sleeps, and then the condition wakes nobody.
 *
 * The mutex functions and client_submit_on are wrapped (tests/CMakeLists.txt). The test stops the thread after each of
 * its unlocks in turn, and at last in its sleep, and adds the wait there. */
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include <cmocka.h>

#include "fs/mount/locks/lock_internal.h"
#include "fs/mount/processes/fence_table.h"

enum { FILE_ID = 7, LOCK_NAME = 11, PATIENCE_S = 60 };

static struct fence fence;
static struct mount mount = {.own_session = 1, .fence = &fence};
static struct handle handle = {.mount = &mount, .id = FILE_ID};
static _Thread_local bool is_main_thread;
static sem_t stopped, resumed, submitted;
static unsigned unlocks_to_go; /* The thread stops when this count reaches 0. */
static bool has_stopped_in_sleep;
static struct request sent;

void real_unlock(struct mutex *mutex) __asm__("__real_mutex_unlock");
void count_unlock(struct mutex *mutex) __asm__("__wrap_mutex_unlock");
int real_sleep(struct mutex *mutex, pthread_cond_t *cond, const struct timespec *until) __asm__("__real_mutex_wait");
int note_sleep(struct mutex *mutex, pthread_cond_t *cond, const struct timespec *until) __asm__("__wrap_mutex_wait");
uint64_t note_submission(struct client *client, const struct request *request, const struct client_terms *terms,
                         client_done done, void *arg) __asm__("__wrap_client_submit_on");

void count_unlock(struct mutex *mutex)
{
    real_unlock(mutex);
    if (is_main_thread || unlocks_to_go == 0)
        return;
    if (--unlocks_to_go == 0) {
        sem_post(&stopped);
        sem_wait(&resumed);
    }
}

int note_sleep(struct mutex *mutex, pthread_cond_t *cond, const struct timespec *until)
{
    if (unlocks_to_go > 0) {
        unlocks_to_go = 0;
        has_stopped_in_sleep = true;
        sem_post(&stopped);
    }
    return real_sleep(mutex, cond, until);
}

uint64_t note_submission(struct client *client, const struct request *request, const struct client_terms *terms,
                         client_done done, void *arg)
{
    (void)client;
    (void)terms;
    sent = *request;
    done(arg, &(struct result){.code = ERR_OK});
    sem_post(&submitted);
    return 1;
}

static bool is_posted(sem_t *semaphore)
{
    const struct timespec until = {.tv_sec = time(NULL) + PATIENCE_S};
    return sem_timedwait(semaphore, &until) == 0;
}

static void keep_wait_after(unsigned unlocks)
{
    const struct op_lock op = {.id = FILE_ID, .space = LOCK_FLOCK};
    unlocks_to_go = unlocks;
    struct locks *locks = locks_new(&mount);
    assert_non_null(locks);
    assert_true(is_posted(&stopped));

    mutex_lock(&locks->mutex);
    wait_restore(locks, &handle, &op, &(struct lock_holders){0}, LOCK_NAME, clock_ms() + LOCK_KEEP_MS);
    locks_leave(locks);
    if (!has_stopped_in_sleep)
        sem_post(&resumed);

    if (!is_posted(&submitted))
        fail_msg("the wait that was kept after unlock %u of the thread is never withdrawn", unlocks);
    locks_stop(locks);
    assert_int_equal(sent.kind, OP_UNLOCK);
    assert_int_equal(sent.unlock.scope, UNLOCK_WAITER);
    assert_int_equal(sent.unlock.lock, LOCK_NAME);
    assert_null(locks->nodes);
    locks_free(locks);
}

static void a_kept_wait_is_always_withdrawn(void **unused)
{
    (void)unused;
    unsigned unlocks = 0;
    is_main_thread = true;
    sem_init(&stopped, 0, 0);
    sem_init(&resumed, 0, 0);
    sem_init(&submitted, 0, 0);
    while (!has_stopped_in_sleep)
        keep_wait_after(++unlocks);
    assert_true(unlocks > 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_kept_wait_is_always_withdrawn)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
