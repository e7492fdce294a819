#include "fs/mount/base/token_log.h"

#include "fs/mount/base/log.h"

void token_log_refusal(struct bytes name, const char *reason)
{
    if (log_admits_refusal())
        log_line("the name %.*s is refused: %s", (int)name.len, (const char *)name.at, reason);
}

int token_parse_logged(const char *name, struct token_name *to)
{
    const int code = token_parse(name, to);
    if (code == ERR_INVALID)
        token_log_refusal(bytes_of_text(name), to->refusal);
    return code;
}
