/* Tests the table by which a leader renews and ends sessions. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/runtime/loop/session_table.h"
#include "replica/state/apply/apply.h"
#include "replica/state/internal.h"

enum { TIMEOUT_MS = 5000, STEP_MS = 500, STOPPED_MS = 60000 };

/* The state has one session, and the table has loaded that state. */
static struct state *state;
static struct session_table table;
static struct live_session *session;

static int open_table(void **unused)
{
    (void)unused;
    const struct entry entry = {
        .zxid = 1, .request = {.kind = OP_CREATE_SESSION, .create_session = {.nonce = {1}, .timeout_ms = TIMEOUT_MS}}};
    struct result result;
    struct changes changes = {0};
    state = state_new();
    state_apply(state, &entry, &result, &changes);
    changes_free(&changes);
    table = (struct session_table){0};
    session_table_load(&table, state);
    session = session_table_find(&table, result.id);
    return session ? 0 : -1;
}

static int close_table(void **unused)
{
    (void)unused;
    session_table_free(&table);
    state_free(state);
    return 0;
}

static void a_session_that_an_operator_has_ended_is_not_served(void **unused)
{
    (void)unused;
    assert_true(session_table_serves(session));
    session->is_ended = true;
    assert_false(session_table_serves(session));
}

/* A snapshot may lie between the entries that close a session with many znodes. */
static void a_load_goes_on_with_a_close(void **unused)
{
    (void)unused;
    const uint64_t id = session->id;
    session_find(state, id)->info.closing = true;
    session_table_free(&table);
    session_table_load(&table, state);
    assert_false(session_table_serves(session_table_find(&table, id)));
    assert_true(table.sweeps);
}

static void a_pause_of_the_leader_ends_no_session(void **unused)
{
    (void)unused;
    session_table_pass_time(&table, STEP_MS);
    assert_int_equal(table.now_ms, STEP_MS);
    session_table_pass_time(&table, STOPPED_MS);
    assert_true(table.now_ms < session_table_deadline_ms(session));
}

static void an_applied_takeover_renews_the_session(void **unused)
{
    (void)unused;
    session_table_pass_time(&table, STEP_MS);
    session_table_taken(&table, state, session->id);
    assert_int_equal(session_table_deadline_ms(session), STEP_MS + TIMEOUT_MS);
}

static void a_takeover_of_a_session_that_is_gone_renews_nothing(void **unused)
{
    (void)unused;
    const struct session_info gone = {.id = session->id + 1, .timeout_ms = TIMEOUT_MS};
    session_table_taken(&table, state, gone.id);
    const struct live_session *added = session_table_add(&table, &gone);
    session_table_pass_time(&table, STEP_MS);
    session_table_taken(&table, state, gone.id);
    assert_int_equal(added->heard, 0);
}

/* The numbers of the lost results may go to requests that change the tree. */
static void new_numbers_forget_the_proposed_results(void **unused)
{
    (void)unused;
    session->number = 2;
    session->results = (struct result_run){.before = 0, .last = 2};
    session_table_number(&table, state);
    assert_int_equal(session->number, 0);
    assert_int_equal(session->results.last, 0);
}

#define CASE(function) cmocka_unit_test_setup_teardown(function, open_table, close_table)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_session_that_an_operator_has_ended_is_not_served),
        CASE(a_load_goes_on_with_a_close),
        CASE(a_pause_of_the_leader_ends_no_session),
        CASE(an_applied_takeover_renews_the_session),
        CASE(a_takeover_of_a_session_that_is_gone_renews_nothing),
        CASE(new_numbers_forget_the_proposed_results),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
