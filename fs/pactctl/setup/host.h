/* host.h - the steps that init, join, leave and restore share: inspecting this host, starting its programs, and undoing
 * a setup that has failed.
 *
 * The functions that return an exit code print a message first, unless the code is EXIT_DONE. */
#ifndef PACT_HOST_H
#define PACT_HOST_H

#include "fs/pactctl/setup/replica_config.h"
#include "fs/pactctl/setup/units.h"
#include "fs/pactctl/tool/pactctl.h"

#define MOUNT_POINT "/mnt/pact"
#define FIXED_UNIT  "pactfs.service" /* It also mounts MOUNT_POINT. A host that was set up by hand may use it. */

struct host {
    struct tool *tool;
    struct config_dir dir;
    struct replica_config replica;
    bool has_systemd; /* systemd runs, and its units read this configuration directory. */
    bool starts;      /* pactctl starts the units. Otherwise it prints the commands. */
    struct unit replica_unit, mount_unit;
    bool has_changed_drop_in;
    const char *name; /* borrowed: the name of the host's own key, for the report; or NULL */
};

/* Locks and reads the configuration directory. From here on, SIGINT, SIGTERM and SIGHUP stay pending until host_close,
 * so that the setup can be undone. Call host_close even after a failure. */
int host_open(struct host *host, struct tool *tool, bool no_start);
/* Returns whether the configuration directory had this file when it was opened. */
bool host_has(const struct host *host, enum config_file file);
/* Returns the path of replica.key, or that of mount.key if the host has no replica.key. */
const char *host_admin_key(const struct host *host);
/* Makes the tool use this key file and the host's servers. The option -s can name other servers. */
int host_use_key(struct host *host, const char *path);
/* Fails if a unit that is about to be started cannot take over its job. */
int host_check_units(const struct host *host, bool with_new_replica);
/* Adapts the replica's unit to the data directory, if the host has systemd. Call it before the unit is enabled. */
int host_prepare_replica_unit(struct host *host);
/* Returns whether something other than the mount's unit is mounted at MOUNT_POINT. */
bool host_has_foreign_mount(const struct host *host);
/* Stages the file `servers` with this comma-separated list. */
int host_stage_servers(struct host *host, const char *list);
/* Prints the result: `summary` is one sentence. Unless host->starts, it also prints the commands that start the mount
 * and, if `with_replica`, the replica. */
void host_report(const struct host *host, const char *summary, bool with_replica);
/* Returns an array of the commands that start these programs, which is empty if host->starts. The caller owns it. */
json_t *host_start_commands(const struct host *host, bool with_replica, bool with_mount);
/* Prints a line with `summary`, and then the commands. */
void host_print(const char *summary, const json_t *commands);
/* Stops what was started, and restores the files. */
void host_undo(struct host *host);
/* Releases the directory and returns `code`. If a signal is pending after a failure, the process ends with it. */
int host_close(struct host *host, int code);
/* Removes the placeholder or the dead mount that a stopped unit has left. */
void host_uncover_mount_point(const char *point);

#endif
