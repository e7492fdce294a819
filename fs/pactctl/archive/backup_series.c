#include "fs/pactctl/archive/backup_series.h"

#include <dirent.h>
#include <fnmatch.h>
#include <time.h>
#include <unistd.h>

#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/os/replace_file.h"

#define LAST_SUCCESS "pactfs_backup_last_success_timestamp_seconds"

char *series_next_path(const char *directory)
{
    char date[TIME_TEXT_BYTES];
    struct timespec now;
    struct tm tm;
    clock_gettime(CLOCK_REALTIME, &now);
    strftime(date, sizeof date, "%Y%m%dT%H%M%S", gmtime_r(&now.tv_sec, &tm));
    return mem_format("%s/pactfs-%s.%03ldZ.backup", directory, date, now.tv_nsec / 1000000);
}

static int is_of_series(const struct dirent *entry)
{
    return fnmatch("pactfs-+([0-9])T+([0-9]).+([0-9])Z.backup", entry->d_name, FNM_EXTMATCH) == 0;
}

int series_trim(const char *directory, const char *newest, int64_t count)
{
    struct dirent **entries;
    const int found = scandir(directory, &entries, is_of_series, alphasort);
    int code = EXIT_DONE, left = found;
    if (found < 0)
        return fail("%s: %s", directory, strerror(errno));
    for (int i = 0; i < found; i++) {
        char *path = mem_format("%s/%s", directory, entries[i]->d_name);
        const bool goes = left > count && strcmp(path, newest) != 0;
        if (goes && unlink(path) != 0 && errno != ENOENT)
            code = fail("%s: %s", path, strerror(errno));
        left -= goes;
        free(path);
        free(entries[i]);
    }
    free(entries);
    return code;
}

int series_write_metrics(const char *path, bool has_succeeded)
{
    if (!has_succeeded && access(path, F_OK) == 0)
        return EXIT_DONE;
    char *text = mem_format("# HELP " LAST_SUCCESS " When the last backup was verified.\n# TYPE " LAST_SUCCESS
                            " gauge\n" LAST_SUCCESS " %lld\n",
                            has_succeeded ? (long long)time(NULL) : 0);
    const int error = replace_file(path, text, 0644);
    free(text);
    return error == 0 ? EXIT_DONE : fail("%s: %s", path, strerror(error));
}
