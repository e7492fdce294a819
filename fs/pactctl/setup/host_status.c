#include "fs/pactctl/setup/host_status.h"

#include "fs/pactctl/setup/host_key.h"
#include "fs/pactctl/setup/host_upgrade.h"
#include "fs/pactctl/setup/place.h"

/* Any trace of a cluster counts, because a script founds a cluster if all hosts are unused. */
static const char *host_role(const struct host *host)
{
    char servers[SERVERS_TEXT_BYTES];
    if (host_key_is_pending(&host->dir))
        return "incomplete";
    if (host_has(host, FILE_MOUNT_KEY))
        return host->replica.is_configured ? "replica" : "client";
    const bool has_trace = host->replica.is_configured || host->replica.has_data || host_has(host, FILE_REPLICA_KEY) ||
                           host_has(host, FILE_SERVERS) || read_unit_servers(host->dir.path, servers);
    return has_trace ? "incomplete" : "unused";
}

static void add_if_stopped(json_t *units, const char *unit)
{
    if (!unit_is_enabled(unit) || !unit_is_active(unit))
        json_array_append_new(units, json_string(unit));
}

static void print_unit_lines(const char *state, const json_t *units)
{
    for (size_t i = 0; i < json_array_size(units); i++)
        printf("%-9s %s\n", state, json_string_value(json_array_get(units, i)));
}

static void print_host_status(const struct host *host)
{
    json_t *stopped = json_array(), *outdated = host_outdated_mounts(host);
    if (host_replica_is_outdated(host))
        json_array_insert_new(outdated, 0, json_string(host->replica_unit.name));
    if (host->has_systemd && host->replica.is_configured)
        add_if_stopped(stopped, host->replica_unit.name);
    if (host->has_systemd && host_has(host, FILE_MOUNT_KEY) && !host_has_foreign_mount(host))
        add_if_stopped(stopped, host->mount_unit.name);
    if (host->tool->json) {
        const uint32_t id = host->replica.id;
        const struct place_text place = place_text(&host->replica.place);
        json_print(json_pack("{s:s,s:O,s:O,s:o,s:o}", "role", host_role(host), "stopped", stopped, "outdated", outdated,
                             "id", id != 0 ? json_integer(id) : json_null(), "address",
                             id != 0 ? json_text(place.text, strlen(place.text)) : json_null()));
    } else {
        printf("%-9s %s\n", "role", host_role(host));
        print_unit_lines("stopped", stopped);
        print_unit_lines("outdated", outdated);
    }
    json_decref(stopped);
    json_decref(outdated);
}

int host_status(struct tool *tool, char **words)
{
    (void)words;
    struct host host;
    const int code = host_open(&host, tool, false);
    if (code == EXIT_DONE)
        print_host_status(&host);
    return host_close(&host, code);
}
