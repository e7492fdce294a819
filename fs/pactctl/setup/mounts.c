#include "fs/pactctl/setup/mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <mntent.h>
#include <poll.h>
#include <sodium.h>
#include <sys/auxv.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/pactctl/setup/place.h"
#include "fs/pactctl/tool/unit_variable.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

#define REMOUNT_UNIT  "pactfs-remount.service"
#define MOUNT_UNITS   "pactfs@*.service"
#define ENABLED_UNITS "/etc/systemd/system/*.wants/" MOUNT_UNITS

static void append_name(struct paths *names, const char *name)
{
    for (size_t i = 0; i < names->count; i++)
        if (strcmp(names->list[i], name) == 0)
            return;
    names->list = mem_check(realloc(names->list, (names->count + 1) * sizeof *names->list));
    names->list[names->count++] = mem_text(name);
}

/* --- units --- */

char *mounts_point_of(const char *unit)
{
    if (strcmp(unit, FIXED_UNIT) == 0)
        return mem_text(MOUNT_POINT);
    if (fnmatch(MOUNT_UNITS, unit, 0) != 0)
        return NULL;
    char *point = mem_new(strlen(unit)), *to = point;
    *to++ = '/';
    for (const char *at = strchr(unit, '@') + 1, *end = strrchr(unit, '.'); at < end; at++, to++)
        if (strncmp(at, "\\x", 2) == 0 && sodium_hex2bin((unsigned char *)to, 1, at + 2, 2, NULL, NULL, NULL) == 0)
            at += strlen("x2d");
        else
            *to = (char)(*at == '-' ? '/' : *at);
    return point;
}

/* A unit with servers of its own may mount another cluster. */
static bool has_own_servers(const struct host *host, const char *unit)
{
    char list[SERVERS_TEXT_BYTES];
    const char *instance = strchr(unit, '@');
    char *file = mem_format("mount%.*s", (int)(strrchr(unit, '.') - instance), instance);
    const bool has = unit_variable_read(host->dir.path, file, "PACTFS_SERVERS", list, sizeof list);
    free(file);
    return has;
}

static struct paths list_units(const struct host *host)
{
    struct paths units = {0};
    glob_t links;
    append_name(&units, host->mount_unit.name);
    if (glob(ENABLED_UNITS, 0, NULL, &links) != 0)
        return units;
    for (size_t i = 0; i < links.gl_pathc; i++) {
        const char *unit = strrchr(links.gl_pathv[i], '/') + 1;
        if (!has_own_servers(host, unit))
            append_name(&units, unit);
    }
    globfree(&links);
    return units;
}

static int end_mount_unit(const char *unit)
{
    const char *instance = strchr(unit, '@');
    char *metrics = mem_format("pactfs-metrics%s", instance != NULL ? instance : "@mnt-pact.service");
    char *point = mounts_point_of(unit);
    int code = unit_end(unit);
    if (code == EXIT_DONE) {
        host_uncover_mount_point(point);
        code = unit_end(metrics);
    }
    free(point);
    free(metrics);
    return code;
}

static int end_units(const struct host *host)
{
    struct paths units = list_units(host);
    int code = unit_stop(REMOUNT_UNIT);
    for (size_t i = 0; i < units.count && code == EXIT_DONE; i++)
        code = end_mount_unit(units.list[i]);
    free_paths(&units);
    return code;
}

/* An earlier restart could attach a mount to members that still run the old cluster. */
int mounts_restart_with_leader(const struct host *host)
{
    static const char script[] = "until \"$1\" -s \"$2\" -k \"$3\" health >/dev/null 2>&1; do sleep 0.5; done; "
                                 "shift 3; exec systemctl restart --no-block \"$@\"";
    char program[PATH_MAX] = "";
    if (getauxval(AT_BASE) == 0) /* The archive's launcher has run the loader, and has passed its own path. */
        snprintf(program, sizeof program, "%s", program_invocation_name);
    else if (readlink("/proc/self/exe", program, sizeof program - 1) < 0)
        return fail("/proc/self/exe: %s", strerror(errno));
    const struct place_text address = place_client_address(&host->replica.place);
    const char *first[] = {"/bin/sh", "-c", script, "sh", program, address.text, host_admin_key(host)};
    const size_t first_count = sizeof first / sizeof *first;
    struct paths units = list_units(host);
    const char **command = mem_new((first_count + units.count + 1) * sizeof *command);
    memcpy(command, first, sizeof first);
    for (size_t i = 0; i < units.count; i++)
        command[first_count + i] = units.list[i];
    int code = unit_stop(REMOUNT_UNIT);
    if (code == EXIT_DONE)
        code = unit_run(REMOUNT_UNIT, command);
    free(command);
    free_paths(&units);
    return code;
}

/* The fsync of a directory needs an answer of the leader. */
static bool reaches_leader(void)
{
    const int fd = open(MOUNT_POINT, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return false;
    const bool reaches = fsync(fd) == 0;
    close(fd);
    return reaches;
}

/* A mount that the replicas refuse fails the fsync, and raises no event when it is accepted again. */
void mounts_await_leader(void)
{
    enum { PATIENCE_MS = 15000, PAUSE_MS = 50 };
    const uint64_t until_ms = clock_ms() + PATIENCE_MS;
    while (!reaches_leader()) {
        if (clock_ms() >= until_ms) {
            fail("note: the mount at " MOUNT_POINT " does not reach the cluster yet; see its journal");
            return;
        }
        poll(NULL, 0, PAUSE_MS);
    }
}

/* --- the table of mounts --- */

static bool is_same_directory(const char *path, int fd)
{
    struct stat named, opened;
    return stat(path, &named) == 0 && fstat(fd, &opened) == 0 && named.st_dev == opened.st_dev &&
           named.st_ino == opened.st_ino;
}

/* The source of such a mount is file:DIRECTORY/servers. */
static bool uses_directory(const struct mntent *entry, const struct config_dir *dir)
{
    static const char prefix[] = "file:/";
    const char *name = strrchr(entry->mnt_fsname, '/');
    if (strcmp(entry->mnt_type, "fuse.pactfs") != 0 || strncmp(entry->mnt_fsname, prefix, strlen(prefix)) != 0 ||
        strcmp(name, "/servers") != 0)
        return false;
    const char *start = strchr(entry->mnt_fsname, '/');
    char *directory = mem_copy(start, (size_t)(name - start) + 1);
    const bool uses = is_same_directory(directory, dir->fd);
    free(directory);
    return uses;
}

static struct paths list_mounts(const struct host *host)
{
    struct paths points = {0};
    FILE *table = setmntent("/proc/self/mounts", "re");
    if (table == NULL)
        return points;
    for (const struct mntent *entry; (entry = getmntent(table)) != NULL;)
        if (uses_directory(entry, &host->dir))
            append_name(&points, entry->mnt_dir);
    endmntent(table);
    return points;
}

int mounts_end(const struct host *host, bool detach)
{
    int code = host->has_systemd ? end_units(host) : EXIT_DONE;
    struct paths points = list_mounts(host);
    for (size_t i = points.count; i-- > 0 && code == EXIT_DONE;)
        if (umount2(points.list[i], UMOUNT_NOFOLLOW | (detach ? MNT_DETACH : 0)) != 0)
            code =
                fail("cannot unmount %s (%s); unmount it, and run the command again", points.list[i], strerror(errno));
    free_paths(&points);
    return code;
}

static bool belongs_to(const char *point, const uint8_t *cluster)
{
    char id[2 * CLUSTER_ID_BYTES + 1], text[PATH_MAX];
    char *path = mem_format("%s/.pact/ensemble", point);
    char *content = read_config_file(path, text, sizeof text);
    const bool belongs = content != NULL && strstr(content, sodium_bin2hex(id, sizeof id, cluster, CLUSTER_ID_BYTES));
    free(content);
    free(path);
    return belongs;
}

bool mounts_belong_to(const struct host *host, const uint8_t cluster[CLUSTER_ID_BYTES])
{
    struct paths points = list_mounts(host);
    bool all = points.count > 0;
    for (size_t i = 0; i < points.count && all; i++)
        all = belongs_to(points.list[i], cluster);
    free_paths(&points);
    return all;
}
