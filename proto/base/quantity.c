#include "proto/base/quantity.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/errors.h"

struct unit {
    const char *names; /* in lower case, each between blanks; NULL ends a list */
    uint64_t factor;
};

/* A number and the letters after it, such as "1.5 GiB". */
struct term {
    uint64_t whole;
    struct bytes fraction; /* the digits after the point */
    struct bytes unit;
};

/* --- reading. Each take_ function removes from *text what it accepts. --- */

#define DIGITS  "0123456789"
#define BLANKS  " \t"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

static struct bytes take_run(struct bytes *text, const char *set)
{
    const char *at = text->at;
    size_t len = 0;
    while (len < text->len && at[len] != '\0' && strchr(set, at[len]) != NULL)
        len++;
    *text = (struct bytes){at + len, text->len - len};
    return (struct bytes){at, len};
}

/* Adds count * factor to *sum. Returns false if the result exceeds 64 bits. */
static bool add_product(uint64_t *sum, uint64_t count, uint64_t factor)
{
    if (count > (UINT64_MAX - *sum) / factor)
        return false;
    *sum += count * factor;
    return true;
}

static uint64_t digit_at(struct bytes digits, size_t index)
{
    return (uint64_t)(((const char *)digits.at)[index] - '0');
}

static bool take_term(struct bytes *text, struct term *term)
{
    const struct bytes digits = take_run(text, DIGITS), points = take_run(text, ".");
    *term = (struct term){.fraction = take_run(text, DIGITS)};
    for (size_t i = 0; i < digits.len; i++) {
        const uint64_t tens = term->whole;
        term->whole = digit_at(digits, i);
        if (!add_product(&term->whole, tens, 10))
            return false;
    }
    const struct bytes blanks = take_run(text, BLANKS);
    term->unit = take_run(text, LETTERS);
    return digits.len + term->fraction.len > 0 && points.len <= 1 && (blanks.len == 0 || term->unit.len > 0);
}

/* Returns whether a word is one of the names, in any case. */
static bool is_one_of_names(struct bytes word, const char *names)
{
    char wanted[16] = " ";
    if (word.len + 3 > sizeof wanted)
        return false;
    for (size_t i = 0; i < word.len; i++) {
        const char letter = ((const char *)word.at)[i];
        if (letter == ' ' || letter == '\0')
            return false;
        wanted[i + 1] = (char)(letter >= 'A' && letter <= 'Z' ? letter - 'A' + 'a' : letter);
    }
    wanted[word.len + 1] = ' ';
    return strstr(names, wanted) != NULL;
}

/* Returns 0 if there is no such unit. */
static uint64_t find_factor(const struct unit *units, struct bytes name)
{
    while (units->names != NULL && !is_one_of_names(name, units->names))
        units++;
    return units->factor;
}

/* Adds the term's value to *sum, rounded down. Integers keep a value such as 0.3s exact. */
static bool add_term(uint64_t *sum, const struct term *term, uint64_t factor)
{
    uint64_t part = 0;
    for (size_t i = term->fraction.len; i-- > 0;)
        part = (part + digit_at(term->fraction, i) * factor) / 10;
    return add_product(sum, term->whole, factor) && add_product(sum, part, 1);
}

/* --- durations --- */

#define DAY_MS UINT64_C(86400000)

static uint64_t duration_factor(struct bytes name)
{
    static const struct unit units[] = {{" ms msec msecs millisecond milliseconds ", 1},
                                        {" s sec secs second seconds ", 1000},
                                        {" m min mins minute minutes ", 60000},
                                        {" h hr hrs hour hours ", 3600000},
                                        {" d day days ", DAY_MS},
                                        {" w week weeks ", 7 * DAY_MS},
                                        {" y year years ", 365 * DAY_MS},
                                        {NULL, 0}};
    return bytes_are(name, "M") ? 0 : find_factor(units, name); /* systemd reads "M" as months. */
}

int duration_parse_in(struct bytes text, enum bare_unit bare, uint64_t *ms)
{
    uint64_t sum = 0, previous = UINT64_MAX;
    do {
        struct term term;
        const bool is_first = previous == UINT64_MAX;
        if (!is_first)
            take_run(&text, BLANKS);
        if (!take_term(&text, &term))
            return ERR_INVALID;
        const bool is_bare = is_first && term.unit.len == 0 && text.len == 0;
        const uint64_t factor = is_bare ? (uint64_t)bare : duration_factor(term.unit);
        if (factor == 0 || factor >= previous || !add_term(&sum, &term, factor))
            return ERR_INVALID;
        previous = factor;
    } while (text.len > 0);
    *ms = sum;
    return ERR_OK;
}

int duration_parse(const char *text, size_t len, uint64_t *ms)
{
    uint64_t value;
    if (duration_parse_in((struct bytes){text, len}, BARE_SECONDS, &value) != ERR_OK || value == 0)
        return ERR_INVALID;
    *ms = value;
    return ERR_OK;
}

/* --- sizes --- */

int size_parse_or_zero(struct bytes text, uint64_t *bytes)
{
    static const struct unit units[] = {{" b byte bytes ", 1},
                                        {" k kb ki kib ", UINT64_C(1) << 10},
                                        {" m mb mi mib ", UINT64_C(1) << 20},
                                        {" g gb gi gib ", UINT64_C(1) << 30},
                                        {" t tb ti tib ", UINT64_C(1) << 40},
                                        {NULL, 0}};
    struct term term;
    uint64_t sum = 0;
    if (!take_term(&text, &term) || text.len > 0)
        return ERR_INVALID;
    const uint64_t factor = term.unit.len == 0 ? 1 : find_factor(units, term.unit);
    /* The point in "64.000" may be meant to separate thousands. */
    if (factor == 0 || (factor == 1 && term.fraction.len > 0) || !add_term(&sum, &term, factor))
        return ERR_INVALID;
    if (sum == 0 && term.fraction.len > 0) /* A size that is too small must not turn into "no limit". */
        return ERR_INVALID;
    *bytes = sum;
    return ERR_OK;
}

int size_parse(const char *text, size_t len, uint64_t *bytes)
{
    uint64_t value;
    if (size_parse_or_zero((struct bytes){text, len}, &value) != ERR_OK || value == 0)
        return ERR_INVALID;
    *bytes = value;
    return ERR_OK;
}

/* --- switches --- */

int switch_parse(const char *text, bool *is_on)
{
    const bool says_on = is_one_of_names(bytes_of_text(text), " yes y true on 1 ");
    if (!says_on && !is_one_of_names(bytes_of_text(text), " no n false off 0 "))
        return ERR_INVALID;
    *is_on = says_on;
    return ERR_OK;
}

/* --- writing --- */

const char *size_text(uint64_t bytes, char text[SIZE_TEXT_BYTES])
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    double number = (double)bytes;
    size_t unit = 0;
    for (; number >= 1024 && unit + 1 < sizeof units / sizeof *units; unit++)
        number /= 1024;
    snprintf(text, SIZE_TEXT_BYTES, "%.*f %s", unit == 0 ? 0 : 1, number, units[unit]);
    return text;
}
