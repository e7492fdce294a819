#include "fs/client/text/lease_text.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

size_t lease_format(const struct lease *lease, char text[LEASE_TEXT_BYTES])
{
    char cluster[2 * CLUSTER_ID_BYTES + 1];
    sodium_bin2hex(cluster, sizeof cluster, lease->cluster, sizeof lease->cluster);
    return (size_t)snprintf(text, LEASE_TEXT_BYTES, "%" PRIu32 " %" PRIu32 " %s", lease->remaining_ms,
                            lease->timeout_ms, cluster);
}

bool lease_parse(const char *text, struct lease *lease)
{
    char *rest;
    size_t len;
    lease->remaining_ms = (uint32_t)strtoul(text, &rest, 10);
    lease->timeout_ms = (uint32_t)strtoul(rest, &rest, 10);
    return sodium_hex2bin(lease->cluster, sizeof lease->cluster, rest, strlen(rest), " ", &len, NULL) == 0 &&
           len == sizeof lease->cluster;
}
