#include "fs/pactctl/setup/host.h"

#include <sys/mount.h>
#include <sys/vfs.h>

#include "fs/client/server_file.h"
#include "fs/pactctl/setup/data_unit.h"
#include "proto/base/memory.h"
#include "proto/os/mountinfo.h"
#include "proto/os/signals.h"

#define REPLICA_UNIT "pactd.service"
#define MOUNT_UNIT   "pactfs@mnt-pact.service"

int host_open(struct host *host, struct tool *tool, bool no_start)
{
    *host = (struct host){.tool = tool, .replica_unit.name = REPLICA_UNIT, .mount_unit.name = MOUNT_UNIT};
    signals_mask_end(SIG_BLOCK);
    signal(SIGPIPE, SIG_IGN); /* A lost ssh connection must not end the process halfway. */
    signal(SIGXFSZ, SIG_IGN);
    const int code = config_dir_open(&host->dir, tool->config_dir);
    if (code != EXIT_DONE)
        return code;
    host->has_systemd = host->dir.is_default && systemd_is_running();
    host->starts = host->has_systemd && !no_start;
    if (host->starts && unit_is_enabled(FIXED_UNIT))
        host->mount_unit.name = FIXED_UNIT;
    return replica_config_read(&host->dir, &host->replica);
}

bool host_has(const struct host *host, enum config_file file)
{
    return host->dir.files[file].old != NULL;
}

const char *host_admin_key(const struct host *host)
{
    return host->dir.files[host_has(host, FILE_REPLICA_KEY) ? FILE_REPLICA_KEY : FILE_MOUNT_KEY].path;
}

int host_use_key(struct host *host, const char *path)
{
    char text[PATH_MAX];
    struct link_keys keys;
    if (keys_read(path, &keys, text, sizeof text) != ERR_OK)
        return fail("%s", text);
    const int code = find_servers(host->tool);
    if (code == EXIT_DONE)
        tool_use(host->tool, host->tool->servers, &keys);
    return code;
}

/* Only pactfs is asked, because another filesystem may never answer. */
static bool is_left_over(const char *point)
{
    struct statfs unused;
    const enum mounted top = mountinfo_top(point);
    return top == MOUNTED_PLACEHOLDER || (top == MOUNTED_PACTFS && statfs(point, &unused) != 0 && errno == ENOTCONN);
}

void host_uncover_mount_point(const char *point)
{
    while (is_left_over(point) && umount2(point, MNT_DETACH) == 0)
        continue;
}

/* A unit that waits for a replica has its mount, but is not active yet. */
bool host_has_foreign_mount(const struct host *host)
{
    const char *unit = host->mount_unit.name;
    if (mountinfo_top(MOUNT_POINT) <= MOUNTED_PLACEHOLDER ||
        (host_has(host, FILE_MOUNT_KEY) && (unit_is_active(unit) || unit_number(unit, "MainPID") != 0)))
        return false;
    return !is_left_over(MOUNT_POINT);
}

int host_prepare_replica_unit(struct host *host)
{
    return host->has_systemd ? data_unit_update(host->replica.data, &host->has_changed_drop_in) : EXIT_DONE;
}

int host_check_units(const struct host *host, bool with_new_replica)
{
    if (!host->starts)
        return EXIT_DONE;
    if (with_new_replica && unit_is_active(REPLICA_UNIT))
        return fail(REPLICA_UNIT " is already running with another configuration; stop it first");
    if (host_has_foreign_mount(host))
        return fail(MOUNT_POINT " is already mounted; unmount it first, or use --no-start");
    return EXIT_DONE;
}

int host_stage_servers(struct host *host, const char *list)
{
    char *content = server_file_format(list);
    const int code = config_dir_stage(&host->dir, FILE_SERVERS, content);
    free(content);
    return code;
}

/* --- the report --- */

/* Takes over the text. */
static void add_command(json_t *commands, char *text)
{
    json_array_append_new(commands, json_text(text, strlen(text)));
    free(text);
}

json_t *host_start_commands(const struct host *host, bool with_replica, bool with_mount)
{
    json_t *commands = json_array();
    if (host->starts)
        return commands;
    char *dir = quote_for_shell(host->dir.path);
    if (with_replica)
        add_command(commands, host->has_systemd ? mem_text("systemctl enable --now " REPLICA_UNIT)
                                                : mem_format("pactd --config %s/pactd.conf &", dir));
    if (with_mount && host->has_systemd) {
        add_command(commands, mem_text("systemctl enable --now " MOUNT_UNIT));
    } else if (with_mount) {
        add_command(commands, mem_text("mkdir -p " MOUNT_POINT));
        add_command(commands, mem_format("pactfs -o key=%s/mount.key file:%s/servers " MOUNT_POINT, dir, dir));
    }
    free(dir);
    return commands;
}

/* Before commands, the summary is a comment, so that a shell can run the whole output. */
void host_print(const char *summary, const json_t *commands)
{
    printf(json_array_size(commands) > 0 ? "# %s Start it with:\n" : "%s\n", summary);
    for (size_t i = 0; i < json_array_size(commands); i++)
        puts(json_string_value(json_array_get(commands, i)));
}

static bool has_changed(const struct host *host)
{
    bool changed = host->has_changed_drop_in || host->replica_unit.is_enabled_by_us ||
                   host->replica_unit.is_started_by_us || host->mount_unit.is_enabled_by_us ||
                   host->mount_unit.is_started_by_us;
    for (size_t i = 0; i < CONFIG_FILES; i++)
        changed |= host->dir.files[i].is_committed;
    return changed;
}

void host_report(const struct host *host, const char *summary, bool with_replica)
{
    json_t *commands = host_start_commands(host, with_replica, true);
    char *sentences =
        host->name != NULL ? mem_format("%s The host's name is %s.", summary, host->name) : mem_text(summary);
    if (host->tool->json)
        json_print(json_pack("{s:o,s:o,s:b,s:O,s:s*,s:b}", "config_dir",
                             json_text(host->dir.path, strlen(host->dir.path)), "id",
                             with_replica ? json_integer(host->replica.id) : json_null(), "started", (int)host->starts,
                             "commands", commands, "name", host->name, "changed", (int)has_changed(host)));
    else if (host->starts)
        printf("%s The tree is mounted at " MOUNT_POINT ".\n", sentences);
    else
        host_print(sentences, commands);
    json_decref(commands);
    free(sentences);
}

/* --- the end --- */

void host_undo(struct host *host)
{
    const bool has_started_replica = host->replica_unit.is_started_by_us;
    const bool was_enabled = host->mount_unit.is_enabled_by_us, is_mount_stopped = unit_undo(&host->mount_unit);
    if (was_enabled)
        host_uncover_mount_point(MOUNT_POINT);
    if (host->has_changed_drop_in && !host->replica.is_configured)
        data_unit_remove();
    if (!unit_undo(&host->replica_unit) || !is_mount_stopped) {
        fail("a unit could not be stopped, so %s is kept; run the command again to finish", host->dir.path);
        return;
    }
    if (has_started_replica && !host->replica.is_configured) {
        replica_config_delete_new_data(&host->replica);
        replica_config_delete_saved(&host->dir);
    }
    config_dir_undo(&host->dir);
}

int host_close(struct host *host, int code)
{
    tool_close(host->tool);
    config_dir_close(&host->dir);
    if (code != EXIT_DONE)
        signals_mask_end(SIG_UNBLOCK);
    return code;
}
