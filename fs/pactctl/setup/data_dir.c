#include "fs/pactctl/setup/data_dir.h"

#include <assert.h>
#include <dirent.h>
#include <fcntl.h>
#include <glob.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "fs/job/runner.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"
#include "replica/backup/last_copy.h"
#include "replica/backup/restored.h"
#include "replica/backup/superseded.h"
#include "replica/backup/switch_journal.h"

#define LOCK    "lock"
#define META    "meta"
#define FORMER  "former-"
#define PARTIAL FORMER "partial"

enum { STOP_MS = 300000 /* as in pactd.service */, POLL_MS = 20, NAME_BYTES = 64 };

static bool has_prefix(const char *name, const char *prefix)
{
    return strncmp(name, prefix, strlen(prefix)) == 0;
}

bool is_replica_file(const char *name)
{
    struct staged_backup staged;
    return has_prefix(name, META) || has_prefix(name, "log-") || has_prefix(name, "snapshot-") ||
           staged_backup_parse(name, &staged);
}

/* These files hold data too, but no replica needs them to start. */
static bool is_side_file(const char *name)
{
    return has_prefix(name, "audit-trail") || has_prefix(name, LAST_COPY_PREFIX) || strcmp(name, "log.tmp") == 0 ||
           strcmp(name, "snapshot.tmp") == 0;
}

bool is_store_file(const char *name)
{
    return is_replica_file(name) || is_side_file(name) || strcmp(name, SWITCH_GIVEN_BACK) == 0;
}

static bool is_set_aside(const char *name)
{
    return is_store_file(name) || has_prefix(name, SWITCH_PREFIX);
}

static int fail_on(const struct data_dir *data, const char *name)
{
    return fail("%s/%s: %s", data->path, name, strerror(errno));
}

/* The directory belongs to the replica's user, so root follows no link in it. */
static DIR *open_list(const struct data_dir *data, const char *name)
{
    const int fd = openat(data->fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd >= 0 ? mem_check(fdopendir(fd)) : NULL;
}

int data_dir_open(struct data_dir *data, const char *path)
{
    *data = (struct data_dir){.path = path, .fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), .lock = -1};
    return data->fd >= 0 || errno == ENOENT ? EXIT_DONE : fail("%s: %s", path, strerror(errno));
}

void data_dir_unlock(struct data_dir *data)
{
    if (data->lock >= 0)
        close(data->lock);
    data->lock = -1;
}

void data_dir_close(struct data_dir *data)
{
    data_dir_unlock(data);
    if (data->fd >= 0)
        close(data->fd);
    free(data->former);
    *data = (struct data_dir){.fd = -1, .lock = -1};
}

/* --- stopping the replica --- */

/* `link` is /proc/PID/fd/N. A program that only reads the file, such as tar, holds no lock. */
static bool holds_lock(const char *link)
{
    char text[PATH_MAX];
    const char *number = strrchr(link, '/');
    char *path = mem_format("%.*sinfo%s", (int)(number - link), link, number);
    char *info = read_config_file(path, text, sizeof text);
    const bool holds = info != NULL && strstr(info, "FLOCK") != NULL;
    free(info);
    free(path);
    return holds;
}

/* The name is compared first, because a stat of any open file could wait for a mount that does not answer. */
static bool leads_to_lock(const char *link, const struct stat *lock)
{
    char target[PATH_MAX] = "";
    struct stat file;
    const char *name = readlink(link, target, sizeof target - 1) > 0 ? strrchr(target, '/') : NULL;
    return name != NULL && strcmp(name, "/" LOCK) == 0 && holds_lock(link) && stat(link, &file) == 0 &&
           file.st_dev == lock->st_dev && file.st_ino == lock->st_ino;
}

/* Returns 0 if the holder is not visible, as in another container. */
static pid_t find_replica(const struct data_dir *data)
{
    struct stat lock;
    glob_t links;
    pid_t pid = 0;
    if (fstat(data->lock, &lock) != 0 || glob("/proc/[0-9]*/fd/*", GLOB_NOSORT, NULL, &links) != 0)
        return 0;
    for (size_t i = 0; i < links.gl_pathc && pid == 0; i++)
        if (leads_to_lock(links.gl_pathv[i], &lock))
            pid = (pid_t)strtol(links.gl_pathv[i] + strlen("/proc/"), NULL, 10);
    globfree(&links);
    return pid;
}

static bool try_lock(const struct data_dir *data)
{
    return flock(data->lock, LOCK_EX | LOCK_NB) == 0;
}

static int open_lock(const struct data_dir *data)
{
    return openat(data->fd, LOCK, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
}

bool data_dir_is_in_use(const struct data_dir *data)
{
    struct data_dir probe = {.lock = data->fd >= 0 ? open_lock(data) : -1};
    const bool is_in_use = probe.lock >= 0 && !try_lock(&probe);
    data_dir_unlock(&probe);
    return is_in_use;
}

int data_dir_lock(struct data_dir *data)
{
    if (data->fd < 0)
        return EXIT_DONE;
    data->lock = open_lock(data);
    if (data->lock < 0) /* Without the file, no replica runs here. */
        return errno == ENOENT ? EXIT_DONE : fail_on(data, LOCK);
    if (try_lock(data))
        return EXIT_DONE;
    const pid_t pid = find_replica(data);
    const bool is_told = pid > 0 && kill(pid, SIGTERM) == 0;
    for (const uint64_t until_ms = clock_boot_ms() + STOP_MS; !try_lock(data); pause_ms(POLL_MS))
        if (!is_told || is_interrupted() || clock_boot_ms() > until_ms)
            return fail("a replica still uses %s; stop it, and run the command again", data->path);
    return EXIT_DONE;
}

/* --- setting the files aside --- */

static bool has_file(const struct data_dir *data, const char *name)
{
    return faccessat(data->fd, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

/* The mark is in `meta`, which an interrupted command has moved first. */
bool data_dir_is_superseded(const struct data_dir *data)
{
    if (data->fd < 0 || data_dir_is_in_use(data))
        return false;
    return has_file(data, META) ? is_marked_superseded(data->path) : has_file(data, PARTIAL "/" META);
}

/* `meta` goes first. A replica that kept its vote but only a part of its log could make the ensemble lose writes. */
static int move_files(const struct data_dir *data, int to)
{
    if ((renameat(data->fd, META, to, META) != 0 && errno != ENOENT) || fsync(data->fd) != 0)
        return fail_on(data, META);
    DIR *list = open_list(data, ".");
    if (list == NULL)
        return fail_on(data, ".");
    int code = EXIT_DONE;
    for (const struct dirent *entry; code == EXIT_DONE && (entry = readdir(list)) != NULL;)
        if (is_set_aside(entry->d_name) && renameat(data->fd, entry->d_name, to, entry->d_name) != 0)
            code = fail_on(data, entry->d_name);
    closedir(list);
    return code == EXIT_DONE && fsync(to) != 0 ? fail_on(data, PARTIAL) : code;
}

static int name_former(struct data_dir *data)
{
    char name[NAME_BYTES];
    struct tm utc;
    for (time_t when = time(NULL);; when++) { /* The name of this second may be taken. */
        strftime(name, sizeof name, FORMER "%Y%m%dT%H%M%SZ", gmtime_r(&when, &utc));
        if (renameat(data->fd, PARTIAL, data->fd, name) == 0)
            break;
        if (errno != ENOTEMPTY && errno != EEXIST)
            return fail_on(data, name);
    }
    data->former = mem_format("%s/%s", data->path, name);
    return fsync(data->fd) == 0 ? EXIT_DONE : fail_on(data, name);
}

int data_dir_set_aside(struct data_dir *data)
{
    assert(data->former == NULL);
    if (data->fd < 0)
        return EXIT_DONE;
    DIR *partial = mkdirat(data->fd, PARTIAL, 0700) == 0 || errno == EEXIST ? open_list(data, PARTIAL) : NULL;
    if (partial == NULL)
        return fail_on(data, PARTIAL);
    const int code = move_files(data, dirfd(partial));
    closedir(partial);
    const bool is_empty = unlinkat(data->fd, PARTIAL, AT_REMOVEDIR) == 0;
    return code != EXIT_DONE || is_empty ? code : name_former(data);
}

/* --- deleting --- */

static int delete_subdirectory(const struct data_dir *data, const char *name)
{
    DIR *list = open_list(data, name);
    if (list == NULL)
        return fail_on(data, name);
    for (const struct dirent *entry; (entry = readdir(list)) != NULL;)
        if (is_set_aside(entry->d_name))
            unlinkat(dirfd(list), entry->d_name, 0);
    closedir(list);
    return unlinkat(data->fd, name, AT_REMOVEDIR) == 0 ? EXIT_DONE : fail_on(data, name);
}

int data_dir_delete_former(struct data_dir *data)
{
    if (data->fd < 0)
        return EXIT_DONE;
    DIR *list = open_list(data, ".");
    if (list == NULL)
        return fail_on(data, ".");
    int code = EXIT_DONE;
    for (const struct dirent *entry; code == EXIT_DONE && (entry = readdir(list)) != NULL;)
        if (has_prefix(entry->d_name, FORMER))
            code = delete_subdirectory(data, entry->d_name);
    closedir(list);
    free(data->former);
    data->former = NULL;
    return code;
}
