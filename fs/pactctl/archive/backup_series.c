#include "fs/pactctl/archive/backup_series.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "fs/pactctl/archive/archive.h"
#include "fs/pactctl/tool/output.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/draft_file.h"
#include "replica/backup/backup.h"

#define SERIES_NAME  "pactfs-+([0-9])T+([0-9]).+([0-9])Z.backup"
#define LAST_SUCCESS "pactfs_backup_last_success_timestamp_seconds"
#define FAILED       "pactfs_backup_failed"

char *series_next_path(const char *directory)
{
    char date[TIME_TEXT_BYTES];
    struct timespec now;
    struct tm tm;
    clock_gettime(CLOCK_REALTIME, &now);
    strftime(date, sizeof date, "%Y%m%dT%H%M%S", gmtime_r(&now.tv_sec, &tm));
    return mem_format("%s/pactfs-%s.%03ldZ.backup", directory, date, now.tv_nsec / 1000000);
}

static int list_series(const char *directory, const char *pattern, struct paths *paths)
{
    DIR *entries = opendir(directory);
    size_t room = 0;
    if (entries == NULL)
        return fail("%s: %s", directory, strerror(errno));
    for (const struct dirent *entry; (entry = readdir(entries)) != NULL;) {
        if (fnmatch(pattern, entry->d_name, FNM_EXTMATCH) != 0)
            continue;
        paths->list = mem_reserve(paths->list, &room, paths->count + 1, sizeof *paths->list);
        paths->list[paths->count++] = mem_format("%s/%s", directory, entry->d_name);
    }
    closedir(entries);
    return EXIT_DONE;
}

static int delete_backup(const char *path)
{
    return unlink(path) == 0 || errno == ENOENT ? EXIT_DONE : fail("%s: %s", path, strerror(errno));
}

int series_lock(const char *directory)
{
    struct paths partial = {0};
    const int fd = output_lock_directory(directory);
    if (fd < 0)
        return -1;
    (void)list_series(directory, SERIES_NAME ".partial", &partial);
    for (size_t i = 0; i < partial.count; i++)
        (void)delete_backup(partial.list[i]);
    free_paths(&partial);
    return fd;
}

struct member {
    const char *path;
    struct backup_info info;
};

static bool describe_backup(const char *path, struct member *member)
{
    FILE *file = fopen(path, "re");
    const bool is_known = file != NULL && backup_read_info(file, &member->info);
    if (file != NULL)
        fclose(file);
    member->path = path;
    return is_known;
}

/* The zxid decides, because a clock can go back. */
static int by_age(const void *one, const void *other)
{
    const struct member *a = one, *b = other;
    const int order = number_compare(&b->info.zxid, &a->info.zxid);
    return order != 0 ? order : strcmp(b->path, a->path);
}

static bool is_intact(const char *path)
{
    struct state *state = NULL;
    const int code = backup_load(path, &state);
    state_free(state);
    return code == EXIT_DONE;
}

int series_trim(const char *directory, const char *newest, int64_t count)
{
    struct paths paths = {0};
    struct member first = {0};
    int code = describe_backup(newest, &first) ? list_series(directory, SERIES_NAME, &paths)
                                               : fail("%s cannot be read again", newest);
    struct member *older = mem_array(paths.count + 1, sizeof *older);
    size_t found = 0;
    for (size_t i = 0; i < paths.count; i++)
        found += strcmp(paths.list[i], newest) != 0 && describe_backup(paths.list[i], &older[found]) &&
                 memcmp(older[found].info.cluster, first.info.cluster, CLUSTER_ID_BYTES) == 0;
    if (found + 1 < paths.count)
        fail("warning: %zu files in %s are no backups of this cluster; they stay until you delete them",
             paths.count - found - 1, directory);
    qsort(older, found, sizeof *older, by_age);
    for (size_t i = 0, kept = 1; i < found && found >= (size_t)count; i++) {
        if (kept < (size_t)count)
            kept += is_intact(older[i].path);
        else if (delete_backup(older[i].path) != EXIT_DONE)
            code = EXIT_FAILED;
    }
    free(older);
    free_paths(&paths);
    return code;
}

/* A file whose time cannot be read may still be the wanted backup, if its name says so or if it cannot be opened. The
 * time of its last change counts then. Returns false for any other file. */
static bool find_backup_time(const char *path, int64_t *taken_ns)
{
    struct stat status;
    struct member member;
    if (stat(path, &status) != 0 || !S_ISREG(status.st_mode))
        return false;
    if (describe_backup(path, &member)) {
        *taken_ns = member.info.taken_ns;
        return true;
    }
    if (fnmatch("*.backup", path, 0) != 0 && access(path, R_OK) == 0) {
        fail("warning: %s is no backup", path);
        return false;
    }
    fail("warning: the time in %s cannot be read", path);
    *taken_ns = status.st_mtim.tv_sec * INT64_C(1000000000) + status.st_mtim.tv_nsec;
    return true;
}

int series_find_latest(const char *directory, char **path)
{
    struct paths paths = {0};
    const char *latest = NULL;
    int64_t latest_ns = 0;
    int code = list_series(directory, "!(*.partial)", &paths);
    for (size_t i = 0; i < paths.count; i++) {
        int64_t taken_ns;
        if (find_backup_time(paths.list[i], &taken_ns) && (latest == NULL || taken_ns > latest_ns)) {
            latest = paths.list[i];
            latest_ns = taken_ns;
        }
    }
    if (latest != NULL && is_intact(latest))
        *path = mem_text(latest);
    else if (latest != NULL)
        code = fail("the latest backup in %s cannot be used; name another file", directory);
    else if (code == EXIT_DONE)
        code = fail("%s has no backup", directory);
    free_paths(&paths);
    return code;
}

/* Returns 0 if the file has no such time. */
static long long read_last_success(const char *path)
{
    char line[256];
    long long seconds = 0;
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return 0;
    while (fgets(line, sizeof line, file) != NULL)
        if (bytes_begin_with(bytes_of_text(line), LAST_SUCCESS " "))
            seconds = strtoll(line + strlen(LAST_SUCCESS), NULL, 10);
    fclose(file);
    return seconds;
}

int series_write_metrics(const char *path, bool has_succeeded)
{
    char *text = mem_format("# HELP " LAST_SUCCESS " When the last backup was verified.\n"
                            "# TYPE " LAST_SUCCESS " gauge\n" LAST_SUCCESS " %lld\n"
                            "# HELP " FAILED " Whether the last attempt has failed.\n"
                            "# TYPE " FAILED " gauge\n" FAILED " %d\n",
                            has_succeeded ? (long long)time(NULL) : read_last_success(path), !has_succeeded);
    const int error = draft_file_write(path, text, 0644, DRAFT_REPLACES);
    free(text);
    return error == 0 ? EXIT_DONE : fail("%s: %s", path, strerror(error));
}
