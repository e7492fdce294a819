/* Stamps count elapsed time whatever the clocks do, and dates follow the majority of the clocks. The test sets the
 * clocks of three hosts, whose messages arrive at once. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/runtime/loop/timekeeper.h"
#include "replica/state/apply/apply.h"
#include "replica/state/load/loader.h"
#include "tests/support/state_story.h"

#define MS    INT64_C(1000000)
#define S     (1000 * MS)
#define HOUR  (3600 * S)
#define YEAR  (HOUR * 24 * 365)
#define BEGIN (1700000000 * S)

enum { HOSTS = 3 };

struct world {
    int64_t elapsed_ns;
    int64_t error_ns[HOSTS];
    struct timekeeper keepers[HOSTS];
    size_t leader;
};

static struct clock_reading reading(const struct world *world, size_t host)
{
    return (struct clock_reading){BEGIN + world->elapsed_ns + world->error_ns[host],
                                  (uint64_t)(world->elapsed_ns + (int64_t)(host + 1) * HOUR)};
}

static void tell(struct world *world, size_t from, size_t to, int64_t delay_ns)
{
    struct peer_clock message;
    timekeeper_message(&world->keepers[from], reading(world, from), (uint32_t)to + 1, &message);
    world->elapsed_ns += delay_ns;
    timekeeper_hear(&world->keepers[to], reading(world, to), (uint32_t)from + 1, from == world->leader, &message);
}

/* The hosts from `first` on exchange messages twice, so that each has seen a round trip. */
static void exchange(struct world *world, size_t first)
{
    for (int round = 0; round < 2; round++)
        for (size_t from = first; from < HOSTS; from++)
            for (size_t to = first; to < HOSTS; to++)
                if (from != to)
                    tell(world, from, to, 0);
}

static void lead(struct world *world, size_t host, struct time_base logged, int64_t least_ns)
{
    world->leader = host;
    world->keepers[host].base.boot = world->keepers[host].base.boot ? world->keepers[host].base.boot : host + 1;
    timekeeper_lead(&world->keepers[host], reading(world, host), &logged, least_ns);
}

/* The leader's stamp must be the true time. Its date must differ from the true time by `date_error_ns`. */
static void expect(struct world *world, int64_t date_error_ns)
{
    struct timekeeper *keeper = &world->keepers[world->leader];
    assert_int_equal(timekeeper_stamp(keeper, reading(world, world->leader)), BEGIN + world->elapsed_ns);
    assert_int_equal(keeper->base.offset_ns, date_error_ns);
}

static void a_lone_clock_moves_dates_and_no_stamps(void **state)
{
    static const int64_t errors[] = {YEAR, 0, -YEAR, -HOUR, 2 * S, 0};
    struct world world = {0};
    (void)state;
    lead(&world, 0, (struct time_base){0}, 0);
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        world.elapsed_ns += 3 * S;
        world.error_ns[0] = errors[i];
        expect(&world, errors[i]);
    }
}

static void small_jumps_do_not_add_up(void **state)
{
    struct world world = {0};
    (void)state;
    lead(&world, 0, (struct time_base){0}, 0);
    for (int i = 0; i < 1000; i++) {
        world.error_ns[0] += 100 * MS;
        assert_in_range(timekeeper_stamp(&world.keepers[0], reading(&world, 0)), BEGIN, BEGIN + CLOCK_STEP_MS * MS);
    }
}

static void the_majority_outvotes_the_leader(void **state)
{
    struct world world = {.error_ns = {YEAR}};
    (void)state;
    exchange(&world, 0);
    lead(&world, 0, (struct time_base){0}, 0);
    expect(&world, 0);
    world.error_ns[0] = -YEAR;
    expect(&world, 0);
    world.error_ns[1] = -YEAR;
    exchange(&world, 0);
    expect(&world, -YEAR);
}

/* Nothing is written for an hour, so the log cannot tell the next leader how much time has passed. */
static void the_next_leader_counts_on_whatever_its_clock_says(void **state)
{
    (void)state;
    for (int64_t error_ns = -YEAR; error_ns <= YEAR; error_ns += 2 * YEAR) {
        struct world world = {0};
        lead(&world, 0, (struct time_base){0}, 0);
        world.elapsed_ns += HOUR;
        exchange(&world, 0);
        world.elapsed_ns += 10 * S;
        world.error_ns[1] = error_ns;
        exchange(&world, 1);
        lead(&world, 1, world.keepers[0].base, BEGIN);
        expect(&world, 0); /* The two clocks disagree, so the ensemble's time so far breaks the tie. */
        world.error_ns[2] = error_ns;
        exchange(&world, 1);
        expect(&world, error_ns);
    }
}

static void a_late_message_is_no_wrong_clock(void **state)
{
    struct world world = {0};
    int64_t wall_ns;
    (void)state;
    exchange(&world, 0);
    tell(&world, 1, 0, 3 * S);
    assert_true(timekeeper_member(&world.keepers[0], reading(&world, 0), 0, &wall_ns));
    assert_int_equal(world.keepers[0].members[0].id, 2);
    assert_int_equal(wall_ns, BEGIN + world.elapsed_ns);
    world.elapsed_ns += HOUR;
    assert_false(timekeeper_member(&world.keepers[0], reading(&world, 0), 0, &wall_ns));
}

static void downtime_is_measured_by_the_host_or_else_by_the_date(void **state)
{
    struct world world = {0};
    (void)state;
    lead(&world, 0, (struct time_base){0}, 0);
    const struct time_base logged = world.keepers[0].base;
    world = (struct world){.elapsed_ns = HOUR, .error_ns = {YEAR}};
    lead(&world, 0, logged, BEGIN);
    expect(&world, YEAR);
    world = (struct world){.elapsed_ns = HOUR, .keepers = {{.base.boot = 99}}};
    lead(&world, 0, logged, BEGIN);
    expect(&world, 0);
}

/* An earlier release has left stamps that are a year ahead. */
static void dates_return_though_stamps_cannot(void **state)
{
    struct world world = {0};
    (void)state;
    lead(&world, 0, (struct time_base){0}, BEGIN + YEAR);
    world.elapsed_ns += HOUR;
    assert_int_equal(timekeeper_stamp(&world.keepers[0], reading(&world, 0)), BEGIN + YEAR + HOUR);
    assert_int_equal(world.keepers[0].base.offset_ns, -YEAR);
}

static void set_offset(struct story *story, int64_t offset_ns)
{
    const struct entry entry = {.zxid = state_zxid(story->state) + 1,
                                .stamp_ns = story->now_ns,
                                .request.kind = OP_NOOP,
                                .has_base = true,
                                .base = {offset_ns, 7, BEGIN}};
    state_apply(story->state, &entry, &story->result, NULL);
}

static struct state *copy_of(struct state *state)
{
    uint8_t bytes[4096];
    struct snapshot_cursor *cursor = snapshot_begin(state);
    struct snapshot_loader *loader = loader_new();
    for (size_t len; (len = snapshot_read(cursor, bytes, sizeof bytes)) > 0;)
        assert_int_equal(loader_feed(loader, bytes, len), ERR_OK);
    snapshot_end(cursor);
    assert_int_equal(loader_finish(loader, &state), ERR_OK);
    return state;
}

static void the_state_dates_files_by_the_offset_and_ends_them_by_stamps(void **state)
{
    struct story *story = story_new();
    struct op_delete due;
    (void)state;
    story->now_ns = BEGIN;
    story_version(story, STATE_VERSION_TIME_BASE);
    set_offset(story, YEAR);
    story_make_as(story, "lease", KIND_FILE, (struct lifetime){.ttl_ms = 5000});
    story_make_as(story, "box", KIND_DIRECTORY, (struct lifetime){.container = true});
    story_make(story, "box/child", KIND_FILE);
    story_delete(story, "box/child");
    assert_int_equal(story_stat(story, "lease").mtime_ns, BEGIN + YEAR);
    assert_false(state_next_due(story->state, BEGIN + CONTAINER_REST_NS - 1, 0, &due));
    set_offset(story, -HOUR);
    assert_true(state_next_due(story->state, BEGIN + CONTAINER_REST_NS, 0, &due));
    assert_int_equal(story_delete(story, "box"), ERR_OK);
    struct state *copy = copy_of(story->state);
    assert_int_equal(state_date_ns(copy), BEGIN - HOUR);
    assert_false(state_next_due(copy, BEGIN + 5 * S - 1, 0, &due));
    assert_true(state_next_due(copy, BEGIN + 5 * S, 0, &due));
    state_free(copy);
    story_free(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lone_clock_moves_dates_and_no_stamps),
        cmocka_unit_test(small_jumps_do_not_add_up),
        cmocka_unit_test(the_majority_outvotes_the_leader),
        cmocka_unit_test(the_next_leader_counts_on_whatever_its_clock_says),
        cmocka_unit_test(a_late_message_is_no_wrong_clock),
        cmocka_unit_test(downtime_is_measured_by_the_host_or_else_by_the_date),
        cmocka_unit_test(dates_return_though_stamps_cannot),
        cmocka_unit_test(the_state_dates_files_by_the_offset_and_ends_them_by_stamps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
