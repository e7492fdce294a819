#include "fs/pactctl/switch/servers.h"

#include <fcntl.h>
#include <unistd.h>

#include "fs/pactctl/switch/pactd_start.h"
#include "fs/pactctl/switch/zoo_start.h"
#include "fs/pactctl/switch/zoo_unit.h"

bool servers_has_replica_unit(const struct switch_run *run)
{
    return run->host != NULL && run->host->has_systemd;
}

static bool zookeeper_listens(const struct switch_run *run)
{
    return run->zoo_dirs[0].state != ZOO_FENCED && (zoo_address_probe(&run->cfg.client) == EADDRINUSE ||
                                                    zoo_address_probe(&run->cfg.secure_client) == EADDRINUSE);
}

int servers_check_unit(struct switch_run *run)
{
    if (run->zookeeper_unit == NULL)
        return EXIT_DONE;
    if (!systemd_is_running())
        return fail("--unit needs systemd");
    char *state = unit_property(run->zookeeper_unit, "LoadState");
    const int code = strcmp(state, "loaded") == 0 ? EXIT_DONE : fail("the unit %s is %s", run->zookeeper_unit, state);
    free(state);
    if (code != EXIT_DONE)
        return code;
    if (!run->is_way_back || (zoo_unit_state(run->zookeeper_unit) == ZOO_UNIT_UP && !zookeeper_listens(run)))
        zoo_unit_check_dependents(run->zookeeper_unit, !run->is_way_back, &run->findings);
    return run->is_trial ? EXIT_DONE : findings_code(&run->findings);
}

/* --- stopping --- */

int servers_stop_replica(struct switch_run *run)
{
    if (run->is_trial || run->disk.self != NULL)
        return EXIT_DONE;
    if (servers_has_replica_unit(run)) {
        run->has_stopped_replica = unit_is_active(run->host->replica_unit.name);
        if (unit_stop(run->host->replica_unit.name) != EXIT_DONE)
            return EXIT_FAILED;
    }
    local_dir_act_as_owner(&run->data);
    const int error = -disk_posix_open(run->data_path, &run->disk);
    local_dir_act_as_caller();
    if (error == EBUSY)
        return fail("a replica uses %s; stop pactd first", run->data_path);
    return error == 0 ? EXIT_DONE : fail("%s: %s", run->data_path, strerror(error));
}

static int check_port_is_free(const struct zoo_address *port)
{
    const int error = zoo_address_probe(port);
    if (error == EADDRINUSE)
        return fail("port %u is in use; stop ZooKeeper first", port->port);
    return error == 0 ? EXIT_DONE : fail("cannot test port %u: %s", port->port, strerror(error));
}

/* The kernel refuses a lease while any process has the file open for writing, even a process in another container. */
static int check_has_no_writer(const struct local_dir *dir, const char *name, void *arg)
{
    (void)arg;
    const int fd = openat(dir->fd, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return EXIT_DONE;
    const bool has_writer = fcntl(fd, F_SETLEASE, F_RDLCK) != 0 && errno == EAGAIN;
    close(fd);
    return has_writer ? fail("a process writes to %s/%s; stop ZooKeeper first", dir->path, name) : EXIT_DONE;
}

static int check_logs_have_no_writer(const struct zoo_dir *logs)
{
    struct local_dir files = {0};
    char *path = zoo_dir_files(logs);
    signal(SIGIO, SIG_IGN); /* The kernel sends it if a writer comes during a lease. */
    int code = access(path, F_OK) == 0 ? local_dir_open(&files, path) : EXIT_DONE;
    if (files.path != NULL)
        code = local_dir_each(&files, check_has_no_writer, NULL);
    local_dir_close(&files);
    free(path);
    return code;
}

/* systemd passes a stop on to other units even if this one does not run. A failed unit may have used up its starts. */
static int stop_zookeeper_unit(const char *unit)
{
    const enum zoo_unit_state state = zoo_unit_state(unit);
    if (state == ZOO_UNIT_UP)
        return unit_stop(unit);
    return state == ZOO_UNIT_FAILED ? unit_command("reset-failed", NULL, unit) : EXIT_DONE;
}

/* ZooKeeper locks no file. */
int servers_stop_zookeeper(struct switch_run *run)
{
    const struct zoo_address *ports[] = {&run->cfg.client, &run->cfg.secure_client, &run->cfg.self->election};
    if (run->is_trial)
        return EXIT_DONE;
    if (run->zookeeper_unit != NULL && !run->has_stopped_zookeeper) {
        run->has_stopped_zookeeper = unit_is_active(run->zookeeper_unit);
        if (stop_zookeeper_unit(run->zookeeper_unit) != EXIT_DONE)
            return EXIT_FAILED;
    }
    for (size_t i = 0; i < sizeof ports / sizeof(const struct zoo_address *); i++)
        if (check_port_is_free(ports[i]) != EXIT_DONE)
            return EXIT_FAILED;
    return check_logs_have_no_writer(switch_log_dir(run));
}

/* --- starting --- */

/* Enabling makes systemd reload its files, for which the clients should not wait. */
static int start_then_enable(const char *unit, const char *option)
{
    const int code = unit_command("start", option, unit);
    return code != EXIT_DONE || unit_is_enabled(unit) ? code : unit_command("enable", NULL, unit);
}

/* A unit can stay active after the fenced ZooKeeper has exited, as Debian's does. A start would do nothing then. */
static int start_zookeeper_unit(const struct switch_run *run)
{
    const bool may_serve = run->outcome != OUTCOME_CONVERTED && zookeeper_listens(run);
    if (!may_serve && stop_zookeeper_unit(run->zookeeper_unit) != EXIT_DONE)
        return EXIT_FAILED;
    return start_then_enable(run->zookeeper_unit, NULL);
}

static bool has_mount_unit(const struct host *host)
{
    return host->replica.is_from_setup && !host_has_foreign_mount(host);
}

/* The mount's unit is ready only when the cluster has a leader. */
static int start_pactfs_units(const struct host *host)
{
    const int code = start_then_enable(host->replica_unit.name, NULL);
    return code == EXIT_DONE && has_mount_unit(host) ? start_then_enable(host->mount_unit.name, "--no-block") : code;
}

static int end_pactfs_units(const struct host *host)
{
    const int code = unit_end(host->replica_unit.name);
    return code == EXIT_DONE && has_mount_unit(host) ? unit_end(host->mount_unit.name) : code;
}

static void restart_stopped(const struct switch_run *run)
{
    const enum switch_position position = switch_position(run);
    if (run->has_stopped_zookeeper && position == AT_ZOOKEEPER)
        unit_restart(run->zookeeper_unit);
    if (run->has_stopped_replica && position != ON_WAY_THERE && !switch_is_given_back(run))
        unit_restart(run->host->replica_unit.name);
}

static int confirm_pactd(struct switch_run *run)
{
    if (run->zookeeper_unit != NULL && unit_end(run->zookeeper_unit) != EXIT_DONE)
        return EXIT_FAILED;
    if (servers_has_replica_unit(run))
        return pactd_start_follow(run);
    if (run->host != NULL && run->outcome == OUTCOME_UNCHANGED)
        pactd_start_look(run);
    return EXIT_DONE;
}

int servers_start(struct switch_run *run, int code)
{
    if (run->disk.self != NULL)
        disk_posix_close(&run->disk);
    if (code != EXIT_DONE || run->is_trial) {
        restart_stopped(run);
        return code;
    }
    const bool is_at_pactd = switch_position(run) == AT_PACTD;
    const struct epochs given = zoo_dir_epochs(&run->zoo_dirs[0], 0);
    if (run->zookeeper_unit != NULL && !is_at_pactd)
        code = start_zookeeper_unit(run);
    if (code == EXIT_DONE && servers_has_replica_unit(run))
        code = switch_is_given_back(run) ? end_pactfs_units(run->host) : start_pactfs_units(run->host);
    if (code != EXIT_DONE)
        return code;
    if (is_at_pactd)
        return confirm_pactd(run);
    return run->zookeeper_unit != NULL ? zoo_start_follow(run, given) : EXIT_DONE;
}
