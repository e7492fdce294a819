#include "fs/pactctl/switch/proposals.h"

#include "fs/pactctl/switch/servers.h"
#include "proto/base/memory.h"
#include "proto/base/quantity.h"
#include "proto/base/text.h"
#include "proto/os/config.h"

char *setting_line(const char *name, const char *value)
{
    static const char *const quotes[] = {"", "\"", "'"};
    for (size_t i = 0; i < sizeof quotes / sizeof *quotes && !text_has_control(value); i++) {
        char *line = mem_format("%s = %s%s%s", name, quotes[i], value, quotes[i]), *cut = mem_text(line);
        char *read_name, *read_value;
        const bool is_exact = config_cut(cut, &read_name, &read_value) == NULL && strcmp(read_value, value) == 0;
        free(cut);
        if (is_exact)
            return line;
        free(line);
    }
    return NULL;
}

enum finding kind_of_lack(const struct switch_run *run, enum finding kind)
{
    return servers_has_replica_unit(run) ? kind : WARNING;
}

void report_lack(struct switch_run *run, enum finding kind, const char *name, const char *value)
{
    char *line = setting_line(name, value);
    if (line == NULL)
        findings_add_named(&run->findings, kind, name, "no line of pactd.conf can give %s the value %s", name, value);
    else if (run->host != NULL)
        findings_add_named(&run->findings, kind_of_lack(run, kind), name, "pactd.conf lacks %s", line);
    free(line);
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
