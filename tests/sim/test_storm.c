/* A storm of reconnects ends. storm.h describes the model. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "fs/client/client_internal.h"
#include "tests/sim/storm.h"
#include "tests/support/seed.h"

enum { SEEDS = 3 };

/* A quota stretches all costs: the heartbeats of 900 clients take 86 % of it, if each has a turn of its own. */
static const struct storm_options under_quota = {
    .cause = STORM_STALL, .clients = 900, .turn_us = 1000, .read_us = 430, .accept_us = 850, .handshake_us = 5700};
static const struct storm_options large_fleet = {
    .cause = STORM_DEATH, .clients = 10000, .turn_us = 70, .read_us = 30, .accept_us = 60, .handshake_us = 400};

static struct storm_result run(struct storm_options options, uint64_t seed)
{
    options.seed = seed;
    const struct storm_result result = storm_run(&options);
    print_message(
        "seed %" PRIu64 ": calm after %" PRId64 " ms, %u dials, %u handshakes, %u sessions expired, a heartbeat"
        " waited %" PRIu64 " ms\n",
        seed, (int64_t)result.calm_ms, result.dials, result.handshakes, result.expired_sessions, result.heartbeat_ms);
    return result;
}

/* Otherwise the other cases would prove nothing. */
static void without_a_queue_and_pauses_the_storm_goes_on(void **unused)
{
    (void)unused;
    struct storm_options options = under_quota;
    options.is_naive = true;
    const struct storm_result result = run(options, first_seed());
    assert_true(result.expired_sessions > 0);
    assert_true(result.calm_ms == UINT64_MAX);
}

static void a_stall_under_a_quota_ends_no_session(void **unused)
{
    (void)unused;
    FOR_SEEDS (seed, SEEDS) {
        const struct storm_result result = run(under_quota, seed);
        assert_true(result.calm_ms != UINT64_MAX);
        assert_int_equal(result.expired_sessions, 0);
        assert_true(result.handshakes <= under_quota.clients * 11 / 10);
    }
}

/* A client whose replica is silent for CLIENT_SILENCE_MS would ask the other replicas, and so add to the storm. */
static void the_clients_of_a_dead_replica_disturb_no_others(void **unused)
{
    (void)unused;
    FOR_SEEDS (seed, SEEDS) {
        const struct storm_result result = run(large_fleet, seed);
        assert_true(result.calm_ms != UINT64_MAX);
        assert_int_equal(result.expired_sessions, 0);
        assert_true(result.heartbeat_ms < CLIENT_SILENCE_MS - LEARNER_HEARTBEAT_MAX_MS);
    }
}

/* The handshakes alone take longer than a session lasts. */
static void a_storm_that_outlasts_the_sessions_ends_too(void **unused)
{
    (void)unused;
    struct storm_options options = under_quota;
    options.handshake_us *= 5;
    const uint64_t work_ms = options.clients / STORM_REPLICAS * options.handshake_us / 1000;
    FOR_SEEDS (seed, SEEDS) {
        const struct storm_result result = run(options, seed);
        assert_true(result.calm_ms <= 2 * (work_ms + BACKOFF_BUSY_MS) + BACKOFF_PAUSE_MAX_MS);
        assert_true(result.handshakes <= options.clients * 11 / 10);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(without_a_queue_and_pauses_the_storm_goes_on),
                                       cmocka_unit_test(a_stall_under_a_quota_ends_no_session),
                                       cmocka_unit_test(the_clients_of_a_dead_replica_disturb_no_others),
                                       cmocka_unit_test(a_storm_that_outlasts_the_sessions_ends_too)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
