#include "proto/base/quantity.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/errors.h"

struct unit {
    const char *name; /* NULL ends a list */
    uint64_t factor;
};

/* Returns 0 if there is no such unit. */
static uint64_t find_factor(const struct unit *units, const char *name, size_t len)
{
    while (units->name != NULL && (len != strlen(units->name) || memcmp(name, units->name, len) != 0))
        units++;
    return units->factor;
}

static int parse_quantity(const char *text, size_t len, const struct unit *units, uint64_t *value)
{
    uint64_t number = 0;
    size_t digits = 0;
    for (; digits < len && text[digits] >= '0' && text[digits] <= '9'; digits++) {
        uint64_t digit = (uint64_t)(text[digits] - '0');
        if (number > (UINT64_MAX - digit) / 10)
            return ERR_INVALID;
        number = number * 10 + digit;
    }
    uint64_t factor = find_factor(units, text + digits, len - digits);
    if (digits == 0 || number == 0 || factor == 0 || number > UINT64_MAX / factor)
        return ERR_INVALID;
    *value = number * factor;
    return ERR_OK;
}

int duration_parse(const char *text, size_t len, uint64_t *ms)
{
    static const struct unit units[] = {{"", 1000},     {"ms", 1},       {"s", 1000}, {"m", 60000},
                                        {"h", 3600000}, {"d", 86400000}, {NULL, 0}};
    return parse_quantity(text, len, units, ms);
}

int size_parse(const char *text, size_t len, uint64_t *bytes)
{
    static const struct unit units[] = {{"", 1},        {"K", 1 << 10}, {"k", 1 << 10}, {"M", 1 << 20},
                                        {"m", 1 << 20}, {"G", 1 << 30}, {"g", 1 << 30}, {NULL, 0}};
    return parse_quantity(text, len, units, bytes);
}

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
