#include "fs/pactctl/zookeeper/zk_files.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/memory.h"

/* A file of the directory: "snapshot.ZXID", perhaps with ".gz" or ".snappy", or "log.ZXID". */
struct entry {
    uint64_t zxid;
    char name[NAME_MAX + 1];
};

struct entries {
    struct entry *list;
    size_t count;
};

/* --- names --- */

static int compare_entries(const void *left, const void *right)
{
    const struct entry *a = left, *b = right;
    return (a->zxid > b->zxid) - (a->zxid < b->zxid);
}

static bool name_read(const char *name, const char *prefix, uint64_t *zxid)
{
    const size_t len = strlen(prefix);
    char *end;
    if (strncmp(name, prefix, len) != 0 || name[len] == '\0')
        return false;
    *zxid = strtoull(name + len, &end, 16);
    return *end == '\0' || strcmp(end, ".gz") == 0 || strcmp(end, ".snappy") == 0;
}

static void entries_add(struct entries *entries, const char *name, uint64_t zxid)
{
    entries->list = mem_grow(entries->list, (entries->count + 1) * sizeof *entries->list);
    struct entry *entry = &entries->list[entries->count++];
    entry->zxid = zxid;
    snprintf(entry->name, sizeof entry->name, "%s", name);
}

/* Collects the files whose names begin with the prefix, oldest first. */
static void entries_read(DIR *directory, const char *prefix, struct entries *entries)
{
    uint64_t zxid;
    rewinddir(directory);
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        if (name_read(entry->d_name, prefix, &zxid))
            entries_add(entries, entry->d_name, zxid);
    if (entries->count > 0)
        qsort(entries->list, entries->count, sizeof *entries->list, compare_entries);
}

/* --- reading --- */

struct reading {
    const char *path;
    struct zk_files *files;
    struct zk_tree *tree;
    char *text; /* Receives the error message. */
    size_t text_len;
};

static bool reading_fail(const struct reading *reading, const char *name, const char *wrong)
{
    snprintf(reading->text, reading->text_len, "%s%s%s: %s", reading->path, name[0] != '\0' ? "/" : "", name, wrong);
    return false;
}

void zk_files_free(struct zk_files *files)
{
    for (size_t i = 0; i < files->count; i++)
        zk_file_free(&files->list[i]);
    free(files->list);
    *files = (struct zk_files){0};
}

/* Reads a file and passes it to `take`. The content stays in memory, because the tree points into it. */
static bool file_take(const struct reading *reading, const char *name,
                      const char *(*take)(const struct zk_file *file, struct zk_tree *tree))
{
    char path[PATH_MAX];
    struct zk_files *files = reading->files;
    struct zk_file file;
    const int len = snprintf(path, sizeof path, "%s%s%s", reading->path, name[0] != '\0' ? "/" : "", name);
    if (len < 0 || (size_t)len >= sizeof path)
        return reading_fail(reading, name, strerror(ENAMETOOLONG));
    const char *wrong = zk_file_read(path, &file);
    if (wrong != NULL)
        return reading_fail(reading, name, wrong);
    files->list = mem_grow(files->list, (files->count + 1) * sizeof *files->list);
    files->list[files->count++] = file;
    wrong = take(&file, reading->tree);
    return wrong == NULL || reading_fail(reading, name, wrong);
}

/* Loads the newest complete snapshot. The server may have stopped while it was writing the last one. */
static bool snapshots_take(const struct reading *reading, const struct entries *snapshots)
{
    if (snapshots->count == 0)
        return reading_fail(reading, "", "no snapshot.* in this directory; it is called version-2");
    for (size_t i = snapshots->count; i-- > 0;) {
        zk_tree_free(reading->tree);
        zk_files_free(reading->files);
        if (file_take(reading, snapshots->list[i].name, zk_snapshot_read)) {
            reading->tree->zxid = (int64_t)snapshots->list[i].zxid;
            return true;
        }
    }
    return false;
}

/* Replays the logs after the snapshot. The first log to read is the last one that begins at or before the snapshot's
 * zxid + 1. */
static bool logs_take(const struct reading *reading, const struct entries *logs)
{
    const uint64_t zxid = (uint64_t)reading->tree->zxid;
    size_t first = logs->count;
    while (first > 0 && logs->list[first - 1].zxid > zxid + 1)
        first--;
    if (logs->count == 0)
        return reading_fail(reading, "",
                            "no log.* in this directory: if zoo.cfg has a dataLogDir, copy them from there");
    if (first == 0 && logs->list[0].zxid >> 32 == zxid >> 32)
        return reading_fail(reading, logs->list[0].name, "the log before it is missing");
    for (size_t i = first > 0 ? first - 1 : 0; i < logs->count; i++)
        if (!file_take(reading, logs->list[i].name, zk_log_read))
            return false;
    return true;
}

static bool directory_take(const struct reading *reading, DIR *directory)
{
    struct entries snapshots = {0}, logs = {0};
    entries_read(directory, "snapshot.", &snapshots);
    entries_read(directory, "log.", &logs);
    const bool good = snapshots_take(reading, &snapshots) && logs_take(reading, &logs);
    free(snapshots.list);
    free(logs.list);
    return good;
}

static bool snapshot_take(const struct reading *reading)
{
    const char *slash = strrchr(reading->path, '/'), *name = slash == NULL ? reading->path : slash + 1;
    uint64_t zxid;
    if (!name_read(name, "snapshot.", &zxid))
        return reading_fail(reading, "",
                            "no tar archive, directory version-2 or snapshot.* (pactd --restore takes backups)");
    if (!file_take(reading, "", zk_snapshot_read))
        return false;
    reading->tree->zxid = (int64_t)zxid;
    return true;
}

bool zk_files_read(const char *path, struct zk_files *files, struct zk_tree *tree, char *text, size_t text_len)
{
    const struct reading reading = {path, files, tree, text, text_len};
    struct stat stat_of;
    if (stat(path, &stat_of) != 0)
        return reading_fail(&reading, "", strerror(errno));
    if (!S_ISDIR(stat_of.st_mode))
        return snapshot_take(&reading);
    DIR *directory = opendir(path);
    if (directory == NULL)
        return reading_fail(&reading, "", strerror(errno));
    const bool good = directory_take(&reading, directory);
    closedir(directory);
    return good;
}
