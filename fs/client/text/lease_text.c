#include "fs/client/text/lease_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The recipes read leases, and must not load libsodium for its hexadecimal functions. */
size_t lease_format(const struct lease *lease, char text[LEASE_TEXT_BYTES])
{
    char cluster[2 * CLUSTER_ID_BYTES + 1];
    for (size_t i = 0; i < CLUSTER_ID_BYTES; i++)
        snprintf(cluster + 2 * i, sizeof cluster - 2 * i, "%02x", lease->cluster[i]);
    return (size_t)snprintf(text, LEASE_TEXT_BYTES, "%" PRIu32 " %" PRIu32 " %s", lease->remaining_ms,
                            lease->timeout_ms, cluster);
}

bool lease_parse(const char *text, struct lease *lease)
{
    char *rest;
    lease->remaining_ms = (uint32_t)strtoul(text, &rest, 10);
    lease->timeout_ms = (uint32_t)strtoul(rest, &rest, 10);
    rest += strspn(rest, " ");
    if (strlen(rest) != 2 * CLUSTER_ID_BYTES || strspn(rest, "0123456789abcdef") != strlen(rest))
        return false;
    for (size_t i = 0; i < CLUSTER_ID_BYTES; i++)
        lease->cluster[i] = (uint8_t)strtoul((char[]){rest[2 * i], rest[2 * i + 1], '\0'}, NULL, 16);
    return true;
}
