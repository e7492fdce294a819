#include "fs/client/text/moment.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/base/errors.h"
#include "proto/base/quantity.h"
#include "replica/os/clock.h"

bool moment_is_relative(const char *text)
{
    return *text == '-';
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

int moment_parse(const char *text, struct moment *moment)
{
    char *end;
    *moment = (struct moment){0};
    if (moment_is_relative(text))
        return parse_age(text + 1, &moment->ns);
    if (*text < '0' || *text > '9')
        return ERR_INVALID;
    errno = 0;
    moment->zxid = strtoull(text, &end, 0);
    return errno == 0 && *end == '\0' && moment->zxid != 0 ? ERR_OK : ERR_INVALID;
}
