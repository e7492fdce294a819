#include "tests/mount/files/fsx/journal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LINES = 200, LINE_BYTES = 160 };

static uint64_t seed, dice;
static long operation = -1;
static char lines[LINES][LINE_BYTES];
static unsigned line_count;

void journal_seed(uint64_t number)
{
    seed = dice = number;
}

long journal_next(void)
{
    return ++operation;
}

size_t chance(size_t below)
{
    dice += 0x9e3779b97f4a7c15u;
    uint64_t z = dice;
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9u;
    z = (z ^ z >> 27) * 0x94d049bb133111ebu;
    return (size_t)((z ^ z >> 31) % below);
}

void tell(const char *format, ...)
{
    va_list arguments;
    char *line = lines[line_count++ % LINES];
    int len = snprintf(line, LINE_BYTES, "%ld: ", operation);
    va_start(arguments, format);
    vsnprintf(line + len, LINE_BYTES - (size_t)len, format, arguments);
    va_end(arguments);
}

_Noreturn void fault(const char *what, long expected, long got)
{
    for (unsigned i = line_count > LINES ? line_count - LINES : 0; i < line_count; i++)
        printf("%s\n", lines[i % LINES]);
    printf("seed %" PRIu64 ", operation %ld: %s: expected %ld, got %ld\n", seed, operation, what, expected, got);
    exit(1);
}

void expect(const char *what, long expected, long got)
{
    if (got < 0 && expected != got)
        what = strerrorname_np(errno);
    if (expected != got)
        fault(what, expected, got);
}
