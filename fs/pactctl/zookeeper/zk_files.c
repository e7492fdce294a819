#include "fs/pactctl/zookeeper/zk_files.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/memory.h"

/* A file "snapshot.ZXID", perhaps with ".gz" or ".snappy", or "log.ZXID". */
struct entry {
    int64_t zxid;
    char *path;
};

struct entries {
    struct entry *list; /* oldest first */
    size_t count, capacity;
};

struct reading {
    const char *path;
    struct entries snapshots, logs;
    struct zk_files *files;
    struct zk_tree *tree;
    char *text; /* Receives the error message. */
    size_t text_len;
};

static bool reading_fail(const struct reading *reading, const char *path, const char *wrong)
{
    snprintf(reading->text, reading->text_len, "%s: %s", path, wrong);
    return false;
}

/* --- names --- */

static int compare_entries(const void *left, const void *right)
{
    const struct entry *a = left, *b = right;
    return (a->zxid > b->zxid) - (a->zxid < b->zxid);
}

static bool name_read(const char *name, const char *prefix, int64_t *zxid)
{
    const size_t len = strlen(prefix);
    char *end;
    if (strncmp(name, prefix, len) != 0 || name[len] == '\0')
        return false;
    *zxid = (int64_t)strtoull(name + len, &end, 16);
    return *zxid >= 0 && (*end == '\0' || strcmp(end, ".gz") == 0 || strcmp(end, ".snappy") == 0);
}

static void entries_add(struct entries *entries, char *path, int64_t zxid)
{
    entries->list = mem_reserve(entries->list, &entries->capacity, entries->count + 1, sizeof *entries->list);
    entries->list[entries->count++] = (struct entry){zxid, path};
}

static void entries_free(struct entries *entries)
{
    for (size_t i = 0; i < entries->count; i++)
        free(entries->list[i].path);
    free(entries->list);
}

static bool is_directory(const char *path)
{
    struct stat stat_of;
    return stat(path, &stat_of) == 0 && S_ISDIR(stat_of.st_mode);
}

/* Collects the files whose names begin with the prefix. If the directory has a "version-2", they are taken from there.
 */
static bool entries_read(const struct reading *reading, const char *path, const char *prefix, struct entries *entries)
{
    char *inner = mem_format("%s/version-2", path);
    int64_t zxid;
    path = is_directory(inner) ? inner : path;
    DIR *directory = opendir(path);
    const bool good = directory != NULL || reading_fail(reading, path, strerror(errno));
    for (const struct dirent *entry; directory != NULL && (entry = readdir(directory)) != NULL;)
        if (name_read(entry->d_name, prefix, &zxid))
            entries_add(entries, mem_format("%s/%s", path, entry->d_name), zxid);
    if (directory != NULL)
        closedir(directory);
    if (entries->count > 0)
        qsort(entries->list, entries->count, sizeof *entries->list, compare_entries);
    free(inner);
    return good;
}

/* --- reading --- */

void zk_files_free(struct zk_files *files)
{
    for (size_t i = 0; i < files->count; i++)
        zk_file_free(&files->list[i]);
    free(files->list);
    *files = (struct zk_files){0};
}

/* Reads a file and passes it to `take`. The content stays in memory, because the tree points into it. */
static bool file_take(const struct reading *reading, const char *path,
                      const char *(*take)(const struct zk_file *file, struct zk_tree *tree))
{
    struct zk_files *files = reading->files;
    struct zk_file file;
    const char *wrong = zk_file_read(path, &file);
    if (wrong != NULL)
        return reading_fail(reading, path, wrong);
    files->list = mem_grow(files->list, (files->count + 1) * sizeof *files->list);
    files->list[files->count++] = file;
    wrong = take(&file, reading->tree);
    return wrong == NULL || reading_fail(reading, path, wrong);
}

/* Loads the newest complete snapshot. The server may have stopped while it was writing the last one. */
static bool snapshots_take(const struct reading *reading)
{
    struct zk_tree *tree = reading->tree;
    for (size_t i = reading->snapshots.count; i-- > 0;) {
        if (file_take(reading, reading->snapshots.list[i].path, zk_snapshot_read)) {
            tree->zxid = reading->snapshots.list[i].zxid;
            if (tree->fuzzy_until < tree->zxid) /* A server writes 0 if it does not know. */
                tree->fuzzy_until = INT64_MAX;
            return true;
        }
        zk_tree_free(tree);
        zk_files_free(reading->files);
    }
    return false;
}

/* Begins with the tree of a new ZooKeeper, if the logs begin with the first transaction of an epoch. A server before
 * 3.5.3 writes no snapshot until it has many transactions. */
static bool begin_without_snapshot(const struct reading *reading)
{
    static const char *const paths[] = {"", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"};
    const struct entries *logs = &reading->logs;
    if (logs->count == 0 || (uint32_t)logs->list[0].zxid > 1) {
        if (reading->snapshots.count == 0)
            reading_fail(reading, reading->path,
                         logs->count == 0 ? "no snapshot.* and no log.* in this directory or in its version-2"
                                          : "no snapshot.* in this directory, and the first logs are missing");
        return false;
    }
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        zk_tree_add(reading->tree, (struct jute_bytes){paths[i], (int32_t)strlen(paths[i])})->acl = zk_open_acl();
    if (logs->list[0].zxid >> 32 > 1)
        reading->files->warning = "there is no snapshot, so anything before the epoch of the first log is missing";
    return true;
}

static bool fail_at_gap(const struct reading *reading, const char *path)
{
    char wrong[160];
    const struct zk_tree *tree = reading->tree;
    if (tree->after_gap - 1 == tree->zxid || (uint32_t)tree->after_gap <= 1)
        snprintf(wrong, sizeof wrong, "the logs have a gap: transaction 0x%" PRIx64 " depends on one that is missing",
                 (uint64_t)tree->after_gap);
    else
        snprintf(wrong, sizeof wrong,
                 "the logs have a gap: the transactions between 0x%" PRIx64 " and 0x%" PRIx64 " are missing",
                 (uint64_t)tree->zxid, (uint64_t)tree->after_gap);
    return reading_fail(reading, path, wrong);
}

/* Replays the logs after the snapshot. The first log to read is the last one that begins at or before the snapshot's
 * zxid + 1. */
static bool logs_take(const struct reading *reading)
{
    const struct entries *logs = &reading->logs, *snapshots = &reading->snapshots;
    const struct zk_tree *tree = reading->tree;
    size_t first = 0;
    while (first + 1 < logs->count && logs->list[first + 1].zxid - 1 <= tree->zxid)
        first++;
    for (size_t i = first; i < logs->count; i++)
        if (!file_take(reading, logs->list[i].path, zk_log_read))
            return tree->after_gap != 0 && fail_at_gap(reading, logs->list[i].path);
    if ((tree->fuzzy_until != INT64_MAX && tree->zxid < tree->fuzzy_until) ||
        (snapshots->count > 0 && tree->zxid < snapshots->list[snapshots->count - 1].zxid))
        reading->files->warning = "a snapshot is newer than the end of the logs, so the last changes may be missing";
    if (tree->has_damaged_log)
        reading->files->warning = "the last log has a damaged record, so the changes behind that record are missing";
    return true;
}

/* Without `log_path`, a directory without logs is refused, because the snapshot alone may be hours old. */
static bool directory_take(struct reading *reading, const char *log_path)
{
    if (!entries_read(reading, reading->path, "snapshot.", &reading->snapshots) ||
        !entries_read(reading, log_path != NULL ? log_path : reading->path, "log.", &reading->logs) ||
        !(snapshots_take(reading) || begin_without_snapshot(reading)))
        return false;
    if (reading->logs.count == 0 && log_path == NULL)
        return reading_fail(reading, reading->path,
                            "no log.* in this directory; name the dataLogDir of zoo.cfg with -l, or name a snapshot "
                            "to import it without logs");
    if (!logs_take(reading))
        return false;
    reading->files->lacks_logs = reading->logs.count == 0 && reading->files->warning == NULL;
    if (reading->files->lacks_logs)
        reading->files->warning = "the directory of the logs has no log, so only the snapshot is imported";
    return true;
}

static bool snapshot_take(struct reading *reading, const char *log_path)
{
    const char *slash = strrchr(reading->path, '/'), *name = slash == NULL ? reading->path : slash + 1;
    int64_t zxid;
    if (!name_read(name, "snapshot.", &zxid))
        return reading_fail(reading, reading->path,
                            "this is no tar archive, ZooKeeper directory or snapshot.*; to restore a backup, use "
                            "pactctl restore");
    entries_add(&reading->snapshots, mem_text(reading->path), zxid);
    return snapshots_take(reading) &&
           (log_path == NULL || (entries_read(reading, log_path, "log.", &reading->logs) && logs_take(reading)));
}

bool zk_files_read(const char *path, const char *log_path, struct zk_files *files, struct zk_tree *tree, char *text,
                   size_t text_len)
{
    struct reading reading = {.path = path, .files = files, .tree = tree, .text = text, .text_len = text_len};
    struct stat stat_of;
    if (stat(path, &stat_of) != 0)
        return reading_fail(&reading, path, strerror(errno));
    const bool good = S_ISDIR(stat_of.st_mode) ? directory_take(&reading, log_path) : snapshot_take(&reading, log_path);
    entries_free(&reading.snapshots);
    entries_free(&reading.logs);
    return good;
}
