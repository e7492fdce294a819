#include "fs/pactctl/tool/token_warning.h"

#include <stdlib.h>

#include "fs/client/text/token.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"

static const char *lifetime_option(const struct lifetime *lifetime)
{
    if (lifetime->ttl_ms != 0)
        return " -t TTL";
    if (lifetime->container)
        return " -c";
    return lifetime->ephemeral ? " -e" : "";
}

void token_warn(struct where at)
{
    const size_t len = last_name_bytes(at);
    const struct bytes name = {(const char *)at.path.at + at.path.len - len, len};
    struct token_name parsed;
    if (!token_is_in(name))
        return;
    char *text = mem_format("%.*s", (int)name.len, (const char *)name.at);
    const bool is_valid = token_parse(text, &parsed) == ERR_OK;
    const struct lifetime *lifetime = &parsed.tokens.lifetime;
    fail(
        "warning: only a mount reads tokens, so the name %s is taken literally; for the token's effect, use create%s%s",
        text, is_valid && lifetime->sequential ? " -s" : "",
        is_valid ? lifetime_option(lifetime) : " with -s, -e, -c or -t");
    free(text);
}
