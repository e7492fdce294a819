#include "fs/pactctl/setup/host_paths.h"

#include <unistd.h>

#include "fs/pactctl/setup/local_path.h"
#include "fs/pactctl/setup/mounts.h"
#include "proto/base/memory.h"
#include "proto/os/mountinfo.h"

enum { PATIENCE_S = 20 }; /* A path on a filesystem that hangs must not keep the mount's unit from starting. */

enum path_interest { PATH_ELSEWHERE, PATH_IN_MOUNT, PATH_MAY_HAVE_CHANGED };

/* Another mount of pactfs may still wait for its replicas, so no symlink is sought there. */
static bool is_in_any_mount(const char *path)
{
    struct mountinfo table;
    bool found = false;
    mountinfo_open(&table, 0);
    while (!found && mountinfo_next(&table))
        found = strcmp(table.type, MOUNT_TYPE) == 0 && local_path_is_in(path, table.point);
    mountinfo_close(&table);
    return found;
}

/* The line is "PATH (KIND)". For the other kinds, systemd looks at the path itself when the unit starts. */
static enum path_interest interest_of_line(char *line, const char *point)
{
    char *kind = strrchr(line, ' ');
    if (kind == NULL || *line != '/')
        return PATH_ELSEWHERE;
    *kind++ = '\0';
    char *path = is_in_any_mount(line) ? mem_text(line) : local_path_resolve(line);
    const bool is_inside = local_path_is_in(path, point);
    free(path);
    if (!is_inside)
        return PATH_ELSEWHERE;
    const bool awaits_change = strcmp(kind, "(PathChanged)") == 0 || strcmp(kind, "(PathModified)") == 0;
    return awaits_change && access(line, F_OK) == 0 ? PATH_MAY_HAVE_CHANGED : PATH_IN_MOUNT;
}

static enum path_interest interest_of_unit(const char *unit, const char *point)
{
    enum path_interest highest = PATH_ELSEWHERE;
    char *lines = unit_property(unit, "Paths");
    for (char *rest = lines; rest != NULL;) {
        const enum path_interest interest = interest_of_line(strsep(&rest, "\n"), point);
        highest = interest > highest ? interest : highest;
    }
    free(lines);
    return highest;
}

/* A unit that has met a dead mount has failed with the result "resources". */
static bool should_watch(const char *unit)
{
    char *result = unit_property(unit, "Result");
    const bool should = strcmp(result, "resources") == 0 || unit_is_active(unit);
    free(result);
    return should;
}

/* systemd triggers the service itself if it has seen the path appear. */
static int trigger_once(const char *unit, const char *mount_unit)
{
    char *service = unit_property(unit, "Unit");
    const bool has_run = unit_number(service, "InactiveExitTimestampMonotonic") >
                         unit_number(mount_unit, "ExecMainStartTimestampMonotonic");
    const int code = has_run ? EXIT_DONE : unit_command("start", "--no-block", service);
    free(service);
    return code;
}

/* Without its dependencies, the restart neither waits for the mount's unit nor spreads to other units. */
static int restart_path(const char *unit, const char *mount_unit, const char *point)
{
    const enum path_interest interest = interest_of_unit(unit, point);
    if (interest == PATH_ELSEWHERE || !should_watch(unit))
        return EXIT_DONE;
    const int code = unit_command("restart", "--job-mode=ignore-dependencies", unit);
    return code == EXIT_DONE && interest == PATH_MAY_HAVE_CHANGED ? trigger_once(unit, mount_unit) : code;
}

int host_restart_paths(struct tool *tool, char **words)
{
    (void)tool;
    char *named = mounts_point_of(words[0]);
    if (named == NULL)
        return usage("host restart-paths takes the unit of a mount, such as pactfs@mnt-pact.service");
    alarm(PATIENCE_S);
    char *point = local_path_resolve(named);
    struct paths units = units_matching("*.path");
    int code = EXIT_DONE;
    for (size_t i = 0; i < units.count; i++) {
        alarm(PATIENCE_S);
        if (restart_path(units.list[i], words[0], point) != EXIT_DONE)
            code = EXIT_FAILED;
    }
    free_paths(&units);
    free(point);
    free(named);
    return code;
}
