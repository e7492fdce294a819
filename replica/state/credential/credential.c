#include "replica/state/credential/credential.h"

#include <string.h>

bool credential_is_unseen(const struct credential *host, int64_t now_ns, uint64_t span_ms)
{
    return now_ns >= host->seen_ns && ((uint64_t)now_ns - (uint64_t)host->seen_ns) / 1000000 >= span_ms;
}

int host_name_check(struct bytes name)
{
    static const char allowed[] = PRINCIPAL_NAME_CHARACTERS;
    if (name.len == 0 || name.len > LIMIT_PRINCIPAL_BYTES)
        return ERR_INVALID;
    for (size_t i = 0; i < name.len; i++)
        if (memchr(allowed, ((const char *)name.at)[i], sizeof allowed - 1) == NULL)
            return ERR_INVALID;
    return ERR_OK;
}

static bool is_printable(struct bytes text, size_t most)
{
    const uint8_t *at = text.at;
    for (size_t i = 0; i < text.len; i++)
        if (at[i] <= ' ' || at[i] > '~')
            return false;
    return text.len <= most;
}

int credential_sighting_check(struct bytes address, struct bytes release)
{
    return is_printable(address, LIMIT_ADDRESS_BYTES) && is_printable(release, LIMIT_RELEASE_BYTES) ? ERR_OK
                                                                                                    : ERR_INVALID;
}
