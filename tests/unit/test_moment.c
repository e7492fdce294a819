/* The forms in which a user names a point in the tree's history. */
#include "fs/client/text/moment.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "proto/base/errors.h"
#include "proto/os/clock.h"
#include "tests/support/error_name.h"

#define SECOND   INT64_C(1000000000)
#define LEAP_DAY (1709164800 * SECOND) /* 2024-02-29T00:00:00Z */
#define HOUR     (3600 * SECOND)

static void expect_time(const char *text, int64_t ns)
{
    struct moment moment;
    if (moment_parse(text, &moment) != ERR_OK || moment.zxid != 0 || moment.ns != ns)
        fail_msg("%s is not read as %lld", text, (long long)ns);
}

static void expect_refusal(const char *text, int code)
{
    struct moment moment;
    if (moment_parse(text, &moment) != code)
        fail_msg("\"%s\" is not refused with %s", text, error_name(code));
}

static void a_number_is_a_zxid(void **state)
{
    (void)state;
    struct moment moment;
    assert_int_equal(moment_parse("0x500000012", &moment), ERR_OK);
    assert_true(moment.zxid == 0x500000012 && moment.ns == 0);
    assert_int_equal(moment_parse("21474836498", &moment), ERR_OK);
    assert_true(moment.zxid == 0x500000012 && moment.ns == 0);
}

static void an_age_counts_back_from_now(void **state)
{
    (void)state;
    struct moment moment;
    const int64_t before_ns = clock_wall_ns() - SECOND;
    assert_int_equal(moment_parse("-2h", &moment), ERR_OK);
    assert_in_range(moment.ns + 2 * HOUR, before_ns, clock_wall_ns());
    assert_true(moment_is_relative("-2h"));
    assert_false(moment_is_relative("2024-02-29"));
}

static void an_age_may_have_words(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        int64_t ns;
    } ages[] = {{"1 hour ago", HOUR},          {"2 hours ago", 2 * HOUR},  {"90 min ago", 5400 * SECOND},
                {"5 seconds ago", 5 * SECOND}, {"1 week ago", 168 * HOUR}, {"2h ago", 2 * HOUR}};
    for (size_t i = 0; i < sizeof ages / sizeof *ages; i++) {
        struct moment moment;
        const int64_t before_ns = clock_wall_ns() - SECOND / 1000;
        assert_int_equal(moment_parse(ages[i].text, &moment), ERR_OK);
        assert_in_range(moment.ns + ages[i].ns, before_ns, clock_wall_ns());
        assert_true(moment_is_relative(ages[i].text));
    }
}

/* In the chosen zone it is now between noon and one, so no midnight falls into the test. */
static void a_time_of_day_means_today(void **state)
{
    (void)state;
    char text[32];
    const int64_t now_ns = clock_wall_ns(), hour_ns = now_ns - now_ns % HOUR, midnight_ns = hour_ns - 12 * HOUR;
    const int east = 12 - (int)(now_ns / HOUR % 24);
    snprintf(text, sizeof text, "ZONE%+d", -east);
    assert_int_equal(setenv("TZ", text, 1), 0);
    expect_time("today", midnight_ns);
    expect_time("yesterday", midnight_ns - 24 * HOUR);
    expect_time("01:40", midnight_ns + 6000 * SECOND);
    expect_time("01:40:07.5", midnight_ns + 6007 * SECOND + SECOND / 2);
    expect_refusal("23:00", ERR_TOO_LATE);
    assert_true(moment_is_relative("today") && moment_is_relative("01:40"));
    assert_int_equal(setenv("TZ", "UTC0", 1), 0);
    snprintf(text, sizeof text, "01:40%+03d:00", east);
    expect_time(text, midnight_ns + 6000 * SECOND);
}

static void a_time_may_name_its_zone(void **state)
{
    (void)state;
    expect_time("2024-02-29T18:00Z", LEAP_DAY + 18 * HOUR);
    expect_time("2024-02-29 18:00:07.25 UTC", LEAP_DAY + 18 * HOUR + 7 * SECOND + SECOND / 4);
    expect_time("2024-02-29T18:00+01", LEAP_DAY + 17 * HOUR);
    expect_time("2024-02-29T18:00+0530", LEAP_DAY + 12 * HOUR + HOUR / 2);
    expect_time("2024-02-29T18:00:00 -08:00", LEAP_DAY + 26 * HOUR);
    expect_time("@1709164800.000000001", LEAP_DAY + 1);
}

static void a_time_without_a_zone_is_local(void **state)
{
    (void)state;
    assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    tzset();
    expect_time("2024-02-29", LEAP_DAY - HOUR);
    expect_time("2024-02-29T18:00", LEAP_DAY + 17 * HOUR);
    expect_time("2024-04-01T18:00", LEAP_DAY + (32 * 24 + 16) * HOUR); /* Summer time has begun. */
    expect_refusal("2024-03-31T02:30", ERR_INVALID);                   /* The clocks skip this time. */
    expect_refusal("2024-10-27T02:30", ERR_INVALID);                   /* The clocks show this time twice. */
    expect_time("2024-10-27T02:30+01", LEAP_DAY + (241 * 24 + 1) * HOUR + HOUR / 2);
    expect_time("2024-10-27T03:00", LEAP_DAY + (241 * 24 + 2) * HOUR);
    assert_int_equal(setenv("TZ", "UTC0", 1), 0);
    tzset();
    expect_time("2024-02-29T18:00", LEAP_DAY + 18 * HOUR);
}

static void the_earliest_time_does_not_mean_now(void **state)
{
    (void)state;
    expect_time("@0", 1);
    expect_time("1960-01-01T00:00Z", 1);
}

static void other_texts_are_refused(void **state)
{
    (void)state;
    static const char *const texts[] = {"",
                                        "0",
                                        "2024",
                                        "1709164800",
                                        "4294967295",
                                        "-",
                                        "@",
                                        "@-1",
                                        "@1x",
                                        "12x",
                                        "tomorrow",
                                        "today ",
                                        "1:40",
                                        "24:00",
                                        "01:4",
                                        "01:40x",
                                        " ago",
                                        "ago",
                                        "1 ago",
                                        "hour ago",
                                        "1  ago",
                                        "-1 hour ago",
                                        "1 hourss ago",
                                        "1 month ago",
                                        "1.5 hours ago",
                                        "99999999999999999999 days ago",
                                        "9999 weeks ago",
                                        "-100000d",
                                        "18446744073709551616",
                                        "2023-02-29",
                                        "2024-00-10",
                                        "2024-01-00",
                                        "2024-13-01",
                                        "2024-2-9",
                                        "2024-02-29T",
                                        "2024-02-29T18",
                                        "2024-02-29T24:00",
                                        "2024-02-29T18:60",
                                        "2024-02-29T18:00:",
                                        "2024-02-29T18:00:07.",
                                        "2024-02-29T18:00+1",
                                        "2024-02-29T18:00+01:",
                                        "2024-02-29T18:00Zx"};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        expect_refusal(texts[i], ERR_INVALID);
    expect_refusal("9999-12-31T00:00Z", ERR_TOO_LATE);
    expect_refusal("@99999999999999999999", ERR_TOO_LATE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_number_is_a_zxid),
        cmocka_unit_test(an_age_counts_back_from_now),
        cmocka_unit_test(an_age_may_have_words),
        cmocka_unit_test(a_time_of_day_means_today),
        cmocka_unit_test(a_time_may_name_its_zone),
        cmocka_unit_test(a_time_without_a_zone_is_local),
        cmocka_unit_test(the_earliest_time_does_not_mean_now),
        cmocka_unit_test(other_texts_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
