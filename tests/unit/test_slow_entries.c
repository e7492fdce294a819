/* A long backlog of slow entries does not make a process fall silent. A replica answers others meanwhile, and a mount
 * keeps its session. state_apply and view_install are wrapped (tests/CMakeLists.txt), so that they take ENTRY_MS in one
 * thread. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdatomic.h>
#include <stdio.h>
#include <time.h>

#include "replica/view/view_read.h"
#include "tests/support/client_notes.h"
#include "tests/support/timed.h"

enum { ENTRY_MS = 10, ENTRIES = 200, BACKLOG_MS = ENTRY_MS * ENTRIES, ANSWER_MS = BACKLOG_MS / 4 };

static pthread_t slow_thread;
static atomic_bool is_slow; /* slow_thread is set before this flag. */
static atomic_int applied_slowly;

/* These are the linker's names for the real functions and for their wrappers. */
void quick_apply(struct state *state, const struct entry *entry, struct result *result,
                 struct changes *changes) __asm__("__real_state_apply");
void slow_apply(struct state *state, const struct entry *entry, struct result *result,
                struct changes *changes) __asm__("__wrap_state_apply");
int quick_install(struct state *view, struct bytes records, struct view_step *step) __asm__("__real_view_install");
int slow_install(struct state *view, struct bytes records, struct view_step *step) __asm__("__wrap_view_install");

static void take_time(void)
{
    if (atomic_load(&is_slow) && pthread_equal(pthread_self(), slow_thread)) {
        nanosleep(&(struct timespec){.tv_nsec = ENTRY_MS * 1000000l}, NULL);
        atomic_fetch_add(&applied_slowly, 1);
    }
}

void slow_apply(struct state *state, const struct entry *entry, struct result *result, struct changes *changes)
{
    take_time();
    quick_apply(state, entry, result, changes);
}

int slow_install(struct state *view, struct bytes records, struct view_step *step)
{
    take_time();
    return quick_install(view, records, step);
}

static void slow_down(pthread_t thread)
{
    slow_thread = thread;
    atomic_store(&applied_slowly, 0);
    atomic_store(&is_slow, true);
}

/* Submits a backlog at once, and fills in its waiters. */
static void submit_backlog(struct mount *mount, const char *name, struct waiter waiters[ENTRIES])
{
    char path[32];
    for (int i = 0; i < ENTRIES; i++) {
        snprintf(path, sizeof path, "%s%d", name, i);
        struct request request = create(path);
        waiter_begin(&waiters[i]);
        assert_int_not_equal(client_submit(mount->client, &request, wake, &waiters[i]), 0);
    }
}

static void finish_backlog(struct waiter waiters[ENTRIES])
{
    for (int i = 0; i < ENTRIES; i++)
        assert_int_equal(waited(&waiters[i]), ERR_OK);
}

static void on_told(void *arg, const struct message_status *status)
{
    assert_non_null(status);
    sem_post(arg);
}

static void a_replica_answers_others(void **state)
{
    struct fixture *fixture = *state;
    static struct waiter waiters[ENTRIES];
    struct mount a, b;
    uint64_t worst_us = 0;
    sem_t told;
    sem_init(&told, 0, 0);
    mount_open(&a, fixture->bind);
    mount_open(&b, fixture->bind);
    slow_down(fixture->host.thread);
    submit_backlog(&a, "a", waiters);
    while (atomic_load(&applied_slowly) < ENTRIES) {
        uint64_t from_us = now_us(), took_us;
        client_ask(b.client, on_told, &told);
        sem_wait(&told);
        took_us = now_us() - from_us;
        worst_us = took_us > worst_us ? took_us : worst_us;
    }
    atomic_store(&is_slow, false);
    finish_backlog(waiters);
    print_message("the slowest answer during %d ms of applying took %d ms\n", BACKLOG_MS, (int)(worst_us / 1000));
    assert_timed(worst_us < ANSWER_MS * 1000ul);
    mount_close(&b);
    mount_close(&a);
    sem_destroy(&told);
}

static void note_thread(void *arg, const struct result *result)
{
    assert_int_equal(result->code, ERR_OK);
    *(pthread_t *)arg = pthread_self();
}

static bool has_all(const struct mount *mount)
{
    return mount->creates == ENTRIES + 2; /* its own two */
}

/* Applying the backlog takes twice the session's timeout. */
static void a_mount_keeps_its_session(void **state)
{
    struct fixture *fixture = *state;
    static struct waiter waiters[ENTRIES];
    struct client_options options = {.servers = fixture->bind, .session_timeout_ms = BACKLOG_MS / 2};
    struct request request = create("first");
    struct mount a, b;
    pthread_t thread;
    mount_open(&a, fixture->bind);
    assert_int_equal(mount_try(&b, options, 10000), ERR_OK);
    assert_int_not_equal(client_submit(b.client, &request, note_thread, &thread), 0);
    assert_int_equal(mount_make(&b, "second"), ERR_OK);
    slow_down(thread);
    submit_backlog(&a, "b", waiters);
    finish_backlog(waiters);
    mount_wait(&b, has_all);
    atomic_store(&is_slow, false);
    assert_int_equal(mount_make(&b, "third"), ERR_OK);
    assert_true(atomic_load(&applied_slowly) >= ENTRIES);
    assert_true(b.states[CLIENT_SUSPENDED] == 0 && b.states[CLIENT_EXPIRED] == 0);
    mount_close(&b);
    mount_close(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_replica_answers_others, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_mount_keeps_its_session, fixture_setup, fixture_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
