#include "fs/mount/base/token_log.h"

#include <stdatomic.h>

#include "fs/mount/base/log.h"
#include "proto/os/clock.h"

enum { LINES_A_MINUTE = 30, MINUTE_MS = 60000 };

void token_log_refusal(struct bytes name, const char *reason)
{
    static _Atomic uint64_t last_minute, lines;
    const uint64_t minute = clock_ms() / MINUTE_MS;
    if (atomic_exchange(&last_minute, minute) != minute)
        atomic_store(&lines, 0);
    if (atomic_fetch_add(&lines, 1) < LINES_A_MINUTE)
        log_line("the name %.*s is refused: %s", (int)name.len, (const char *)name.at, reason);
}

int token_parse_logged(const char *name, struct token_name *to)
{
    const int code = token_parse(name, to);
    if (code == ERR_INVALID)
        token_log_refusal(bytes_of_text(name), to->refusal);
    return code;
}
