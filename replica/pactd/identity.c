/* identity.c - finds this replica's id, so that all members can have the same configuration. */
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "replica/pactd/options_internal.h"

/* Reads the host name up to its first dot. */
static void read_short_name(char name[HOST_BYTES])
{
    if (gethostname(name, HOST_BYTES) != 0)
        *name = '\0';
    name[HOST_BYTES - 1] = '\0';
    name[strcspn(name, ".")] = '\0';
}

static bool has_short_name(const char *host, const char *name)
{
    const size_t len = strlen(name);
    const bool is_address = host[strspn(host, "0123456789.")] == '\0';
    return !is_address && strcspn(host, ".") == len && strncasecmp(host, name, len) == 0;
}

bool identity_is_host_name(const char *host)
{
    char name[HOST_BYTES];
    read_short_name(name);
    return strcasecmp(name, "localhost") != 0 && has_short_name(host, name);
}

uint32_t identity_by_name(const struct options *options)
{
    char name[HOST_BYTES];
    uint32_t id = 0;
    read_short_name(name);
    for (size_t i = 0; i < options->member_count; i++) {
        if (!has_short_name(options->members[i].host, name))
            continue;
        if (id != 0)
            usage_error("--id is missing, and members %u and %u both have this host's name, %s", id,
                        options->members[i].id, name);
        id = options->members[i].id;
    }
    if (id == 0)
        usage_error("--id is missing, and no member of --ensemble has this host's name, %s", name);
    return id;
}

/* Kubernetes numbers the pods of a StatefulSet from 0, and ids begin at 1. */
static uint32_t id_by_ordinal(void)
{
    char name[HOST_BYTES];
    uint32_t ordinal;
    read_short_name(name);
    const char *dash = strrchr(name, '-');
    if (!dash || !number_parse(dash + 1, 0, LIMIT_REPLICA_ID - 1, &ordinal))
        value_error("id", "the host name %s does not end with a dash and a number from 0 to %u", name,
                    LIMIT_REPLICA_ID - 1);
    return ordinal + 1;
}

uint32_t identity_given(const char *setting)
{
    uint32_t id;
    if (strcmp(setting, "ordinal") == 0)
        return id_by_ordinal();
    if (!number_parse(setting, 1, LIMIT_REPLICA_ID, &id))
        value_error("id", "not a number from 1 to %u: %s", LIMIT_REPLICA_ID, setting);
    return id;
}
