#include "fs/pactctl/switch/proposals.h"

#include "fs/pactctl/switch/servers.h"
#include "proto/base/quantity.h"

enum finding kind_of_lack(const struct switch_run *run, enum finding kind)
{
    return servers_has_replica_unit(run) ? kind : WARNING;
}

void report_lack(struct switch_run *run, enum finding kind, const char *name, const char *value)
{
    if (run->host != NULL)
        findings_add_named(&run->findings, kind_of_lack(run, kind), name, "pactd.conf lacks %s = %s", name, value);
}

bool has_setting(const struct switch_run *run, const char *name, const char *value)
{
    char own[PATH_MAX];
    bool is_on = false;
    if (!switch_read_own_setting(run, name, own))
        return false;
    if (strcmp(name, "zookeeper-sasl-remove") == 0)
        return !strstr(own, "host") == !strstr(value, "host") && !strstr(own, "realm") == !strstr(value, "realm");
    return strcmp(value, "yes") != 0 || (switch_parse(own, &is_on) == ERR_OK && is_on);
}

void propose_setting(struct switch_run *run, enum finding kind, const char *name, const char *value)
{
    if (value == NULL || json_object_get(run->settings, name) != NULL)
        return;
    json_object_set_new(run->settings, name, json_text(value, strlen(value)));
    if (!has_setting(run, name, value))
        report_lack(run, kind, name, value);
}
