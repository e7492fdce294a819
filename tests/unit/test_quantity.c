/* The spellings of times, sizes and switches that all programs share. */
#include "proto/base/quantity.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/errors.h"
#include "tests/support/error_name.h"

#define COUNT(rows) (sizeof(rows) / sizeof *(rows))
#define REFUSED     UINT64_C(7) /* A refusal must leave this value as it is. */

struct row {
    const char *text;
    uint64_t value;
};

static void check_rows(int (*parse)(const char *, size_t, uint64_t *), const struct row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        uint64_t value = REFUSED;
        const int code = parse(rows[i].text, strlen(rows[i].text), &value);
        if (value != rows[i].value || (code == ERR_OK) != (value != REFUSED))
            fail_msg("\"%s\" gives %s and %llu", rows[i].text, error_name(code), (unsigned long long)value);
    }
}

static void times_mean_what_they_say(void **state)
{
    (void)state;
    static const struct row rows[] = {{"30", 30000},
                                      {"500ms", 500},
                                      {"30sec", 30000},
                                      {"0.3s", 300},
                                      {".5", 500},
                                      {"1.5h", 5400000},
                                      {"1h30m", 5400000},
                                      {"1h 30min", 5400000},
                                      {"1m0s", 60000},
                                      {"2 Days", 172800000},
                                      {"1w", 604800000},
                                      {"1H", 3600000},
                                      {"", REFUSED},
                                      {"0", REFUSED},
                                      {"0.1ms", REFUSED},
                                      {"s", REFUSED},
                                      {".", REFUSED},
                                      {"-1s", REFUSED},
                                      {" 1s", REFUSED},
                                      {"1s ", REFUSED},
                                      {"1 ", REFUSED},
                                      {"1M", REFUSED},
                                      {"1h30", REFUSED},
                                      {"1 30s", REFUSED},
                                      {"1s1h", REFUSED},
                                      {"1m1m", REFUSED},
                                      {"1,5s", REFUSED},
                                      {"1..5s", REFUSED},
                                      {"1.2.3s", REFUSED},
                                      {"1e3", REFUSED},
                                      {"1mins s", REFUSED},
                                      {"1millisecondsmilliseconds", REFUSED},
                                      {"18446744073709551616ms", REFUSED},
                                      {"18446744073709551s 616ms", REFUSED}};
    check_rows(duration_parse, rows, COUNT(rows));
}

static void the_caller_chooses_the_unit_of_a_bare_number(void **state)
{
    (void)state;
    uint64_t ms;
    assert_int_equal(duration_parse_in(bytes_of_text("150"), BARE_MILLISECONDS, &ms), ERR_OK);
    assert_int_equal(ms, 150);
    assert_int_equal(duration_parse_in(bytes_of_text("2s"), BARE_MILLISECONDS, &ms), ERR_OK);
    assert_int_equal(ms, 2000);
    assert_int_equal(duration_parse_in(bytes_of_text("0min"), BARE_SECONDS, &ms), ERR_OK);
    assert_int_equal(ms, 0);
}

static void sizes_mean_what_they_say(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {"4096", 4096},          {"512 B", 512},        {"4k", 4096},          {"64m", 67108864},
        {"512Mi", 536870912},    {"1GB", 1073741824},   {"1gib", 1073741824},  {"1.5G", 1610612736},
        {"1.5 GiB", 1610612736}, {"0.1K", 102},         {"1T", 1099511627776}, {"18446744073709551615", UINT64_MAX},
        {"", REFUSED},           {"0", REFUSED},        {"G", REFUSED},        {"64.000", REFUSED},
        {"1,5G", REFUSED},       {"1G512M", REFUSED},   {"1Gbit", REFUSED},    {"1iB", REFUSED},
        {"0.0001K", REFUSED},    {"16777216T", REFUSED}};
    uint64_t bytes;
    check_rows(size_parse, rows, COUNT(rows));
    assert_int_equal(size_parse_or_zero(bytes_of_text("0"), &bytes), ERR_OK);
    assert_int_equal(bytes, 0);
    assert_int_equal(size_parse_or_zero(bytes_of_text("0.0001K"), &bytes), ERR_INVALID);
}

static int parse_switch(const char *text, size_t len, uint64_t *value)
{
    bool is_on;
    const int code = switch_parse(text, &is_on);
    (void)len;
    if (code == ERR_OK)
        *value = is_on;
    return code;
}

static void switches_mean_what_they_say(void **state)
{
    (void)state;
    static const struct row rows[] = {{"yes", 1},    {"True", 1},     {"ON", 1},          {"1", 1},
                                      {"No", 0},     {"false", 0},    {"off", 0},         {"0", 0},
                                      {"", REFUSED}, {"ye", REFUSED}, {"yes y", REFUSED}, {"2", REFUSED}};
    check_rows(parse_switch, rows, COUNT(rows));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(times_mean_what_they_say),
        cmocka_unit_test(the_caller_chooses_the_unit_of_a_bare_number),
        cmocka_unit_test(sizes_mean_what_they_say),
        cmocka_unit_test(switches_mean_what_they_say),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
