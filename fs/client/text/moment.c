#include "fs/client/text/moment.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/base/errors.h"
#include "proto/base/quantity.h"
#include "proto/os/clock.h"

#define NS_PER_S INT64_C(1000000000)

static bool is_digit(char letter)
{
    return letter >= '0' && letter <= '9';
}

static bool is_time_of_day(const char *text)
{
    return is_digit(text[0]) && is_digit(text[1]) && text[2] == ':';
}

static bool is_day_word(const char *text)
{
    return strcmp(text, "today") == 0 || strcmp(text, "yesterday") == 0;
}

static bool ends_with_ago(const char *text)
{
    const char *last = strrchr(text, ' ');
    return last != NULL && strcmp(last, " ago") == 0;
}

bool moment_is_relative(const char *text)
{
    return *text == '-' || is_time_of_day(text) || is_day_word(text) || ends_with_ago(text);
}

static int parse_age(const char *text, int64_t *ns)
{
    const int64_t ns_per_ms = 1000000;
    uint64_t ago_ms;
    if (duration_parse(text, strlen(text), &ago_ms) != ERR_OK)
        return ERR_INVALID;
    const int64_t now_ms = clock_wall_ns() / ns_per_ms;
    if (ago_ms >= (uint64_t)now_ms)
        return ERR_INVALID;
    *ns = (now_ms - (int64_t)ago_ms) * ns_per_ms;
    return ERR_OK;
}

/* Accepts "10m ago", and "10 minutes ago". */
static int parse_ago(const char *text, int64_t *ns)
{
    static const struct {
        const char *word, *unit;
        int factor;
    } units[] = {{"second", "s", 1}, {"sec", "s", 1}, {"minute", "m", 1}, {"min", "m", 1},
                 {"hour", "h", 1},   {"day", "d", 1}, {"week", "d", 7}};
    char age[64], *word;
    const size_t len = strlen(text) - strlen(" ago");
    if (len >= sizeof age || !is_digit(*text))
        return ERR_INVALID;
    snprintf(age, sizeof age, "%.*s", (int)len, text);
    if (strchr(age, ' ') == NULL)
        return moment_is_decimal(age) ? ERR_INVALID : parse_age(age, ns);
    const long long count = strtoll(age, &word, 10);
    if (*word++ != ' ' || count > INT32_MAX)
        return ERR_INVALID;
    if (age[len - 1] == 's')
        age[len - 1] = '\0';
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (strcmp(word, units[i].word) == 0) {
            snprintf(age, sizeof age, "%lld%s", count * units[i].factor, units[i].unit);
            return parse_age(age, ns);
        }
    }
    return ERR_INVALID;
}

/* --- absolute times. Each take_ function advances *text only past what it accepts. --- */

static bool take_one_of(const char **text, const char *letters)
{
    const bool found = **text != '\0' && strchr(letters, **text) != NULL;
    *text += found;
    return found;
}

static bool take_digits(const char **text, int digits, int most, int *number)
{
    *number = 0;
    for (int i = 0; i < digits; i++) {
        if (!is_digit((*text)[i]))
            return false;
        *number = *number * 10 + ((*text)[i] - '0');
    }
    *text += digits;
    return *number <= most;
}

/* Returns the nanoseconds of a fraction such as ".25", or 0 if there is none. */
static int64_t take_fraction(const char **text)
{
    int64_t ns = 0;
    if ((**text != '.' && **text != ',') || !is_digit((*text)[1]))
        return 0;
    int64_t unit = NS_PER_S / 10;
    for (++*text; is_digit(**text); ++*text, unit /= 10)
        ns += unit * (**text - '0');
    return ns;
}

static bool take_date(const char **text, struct tm *date)
{
    if (!take_digits(text, 4, 9999, &date->tm_year) || !take_one_of(text, "-") ||
        !take_digits(text, 2, 12, &date->tm_mon) || !take_one_of(text, "-") ||
        !take_digits(text, 2, 31, &date->tm_mday))
        return false;
    date->tm_year -= 1900;
    date->tm_mon--;
    struct tm normalized = *date; /* timegm turns February 30 into a day of March. */
    return timegm(&normalized) != -1 && normalized.tm_mon == date->tm_mon;
}

static bool take_time_of_day(const char **text, struct tm *date, int64_t *fraction_ns)
{
    if (!take_digits(text, 2, 23, &date->tm_hour) || !take_one_of(text, ":") ||
        !take_digits(text, 2, 59, &date->tm_min))
        return false;
    if (!take_one_of(text, ":"))
        return true;
    if (!take_digits(text, 2, 60, &date->tm_sec))
        return false;
    *fraction_ns = take_fraction(text);
    return true;
}

/* Accepts "Z", "UTC", "+01", "+0100" and "+01:00", each with or without a blank before it. */
static bool parse_zone(const char *text, int *east_s)
{
    int hours, minutes = 0;
    take_one_of(&text, " ");
    *east_s = 0;
    if (strcmp(text, "Z") == 0 || strcmp(text, "z") == 0 || strcmp(text, "UTC") == 0)
        return true;
    const int sign = *text == '-' ? -1 : 1;
    if (!take_one_of(&text, "+-") || !take_digits(&text, 2, 23, &hours))
        return false;
    if ((take_one_of(&text, ":") || *text != '\0') && !take_digits(&text, 2, 59, &minutes))
        return false;
    *east_s = sign * (hours * 3600 + minutes * 60);
    return *text == '\0';
}

/* A moment of 0 would mean now, so the earliest time is one nanosecond after 1970 began. */
static int set_time(int64_t seconds, int64_t fraction_ns, int64_t *ns)
{
    const int64_t now_ns = clock_wall_ns();
    if (seconds > now_ns / NS_PER_S)
        return ERR_TOO_LATE;
    *ns = seconds > 0 ? seconds * NS_PER_S + fraction_ns : 1;
    return *ns > now_ns ? ERR_TOO_LATE : ERR_OK;
}

/* Counts the moments at which the local clock shows a time. A change of summer time skips or repeats an hour. */
static int count_local(const struct tm *date)
{
    int count = 0;
    for (int is_summer = 0; is_summer <= 1; is_summer++) {
        struct tm shown = *date;
        shown.tm_sec = 0; /* A leap second would carry into the minute. */
        shown.tm_isdst = is_summer;
        mktime(&shown);
        count += (shown.tm_isdst > 0) == is_summer && shown.tm_hour == date->tm_hour && shown.tm_min == date->tm_min;
    }
    return count;
}

static int parse_date(const char *text, int64_t *ns)
{
    struct tm date = {.tm_isdst = -1};
    int64_t fraction_ns = 0;
    int east_s;
    if (!take_date(&text, &date))
        return ERR_INVALID;
    const bool has_time = take_one_of(&text, "Tt ");
    if (has_time && !take_time_of_day(&text, &date, &fraction_ns))
        return ERR_INVALID;
    if (*text == '\0')
        return has_time && count_local(&date) != 1 ? ERR_INVALID : set_time(mktime(&date), fraction_ns, ns);
    return parse_zone(text, &east_s) ? set_time((int64_t)timegm(&date) - east_s, fraction_ns, ns) : ERR_INVALID;
}

/* Accepts a time of today, "today" and "yesterday". With a zone, today is that zone's day. */
static int parse_recent(const char *text, int64_t *ns)
{
    struct tm day = {0};
    int64_t fraction_ns;
    int east_s = 0;
    char date[96];
    const char *rest = text;
    const bool has_time = is_time_of_day(text);
    if (has_time && (!take_time_of_day(&rest, &day, &fraction_ns) || (*rest != '\0' && !parse_zone(rest, &east_s))))
        return ERR_INVALID;
    const time_t now = (time_t)(clock_wall_ns() / NS_PER_S) + east_s;
    tzset();
    if (has_time && *rest != '\0')
        gmtime_r(&now, &day);
    else
        localtime_r(&now, &day);
    day.tm_mday -= strcmp(text, "yesterday") == 0;
    timegm(&day); /* The day 0 becomes the last day of the month before. */
    const size_t len = strftime(date, sizeof date, "%F", &day);
    if (has_time && (size_t)snprintf(date + len, sizeof date - len, "T%s", text) >= sizeof date - len)
        return ERR_INVALID;
    return parse_date(date, ns);
}

static int parse_seconds(const char *text, int64_t *ns)
{
    char *end;
    if (!is_digit(*text))
        return ERR_INVALID;
    const int64_t seconds = strtoll(text, &end, 10); /* An overflow gives a time in the future. */
    text = end;
    const int64_t fraction_ns = take_fraction(&text);
    return *text == '\0' ? set_time(seconds, fraction_ns, ns) : ERR_INVALID;
}

bool moment_is_decimal(const char *text)
{
    return is_digit(*text) && text[strspn(text, "0123456789")] == '\0';
}

/* Epochs count from 1, so a smaller decimal number is no zxid. It is likely to be a year, a date or seconds. */
static int parse_zxid(const char *text, uint64_t *zxid)
{
    char *end;
    const bool is_decimal = moment_is_decimal(text);
    errno = 0;
    *zxid = strtoull(text, &end, is_decimal ? 10 : 0);
    return errno == 0 && *end == '\0' && *zxid > (is_decimal ? UINT32_MAX : 0) ? ERR_OK : ERR_INVALID;
}

int moment_parse(const char *text, struct moment *moment)
{
    *moment = (struct moment){0};
    if (*text == '-')
        return parse_age(text + 1, &moment->ns);
    if (ends_with_ago(text))
        return parse_ago(text, &moment->ns);
    if (is_time_of_day(text) || is_day_word(text))
        return parse_recent(text, &moment->ns);
    if (*text == '@')
        return parse_seconds(text + 1, &moment->ns);
    if (!is_digit(*text))
        return ERR_INVALID;
    return strchr(text, '-') != NULL ? parse_date(text, &moment->ns) : parse_zxid(text, &moment->zxid);
}
