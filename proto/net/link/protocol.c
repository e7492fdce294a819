#include "proto/net/link/protocol.h"

#include <string.h>

static unsigned min_version = PROTOCOL_OLD;

unsigned protocol_min(void)
{
    return min_version;
}

void protocol_set_min(unsigned version)
{
    min_version = version;
}

const char *protocol_parse_min(const char *text)
{
    if (text == NULL || *text == '\0')
        return NULL;
    if (strcmp(text, "2") != 0 && strcmp(text, "3") != 0)
        return "PACTFS_MIN_PROTOCOL must be 2 or 3";
    protocol_set_min((unsigned)(*text - '0'));
    return NULL;
}
