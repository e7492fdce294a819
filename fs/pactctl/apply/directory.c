#include "fs/pactctl/apply/directory.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <fts.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/pactctl/tar/tar_block.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"

enum { CONTENT_ROOM = LIMIT_FILE_BYTES + 1 };

/* A pattern with two stars lets each star match slashes. */
static bool matches_path(const char *pattern, const char *path)
{
    const char *stars = strstr(pattern, "**/");
    char *without = stars != NULL ? mem_format("%.*s%s", (int)(stars - pattern), pattern, stars + strlen("**/")) : NULL;
    const int flags = strstr(pattern, "**") != NULL ? 0 : FNM_PATHNAME;
    const bool matches = fnmatch(pattern, path, flags) == 0 || (without != NULL && fnmatch(without, path, flags) == 0);
    free(without);
    return matches;
}

bool is_excluded(const struct exclusions *exclusions, const char *path, bool is_directory)
{
    const char *slash = strrchr(path, '/'), *name = slash != NULL ? slash + 1 : path;
    bool matches = strcmp(name, ".git") == 0;
    for (size_t i = 0; i < exclusions->count && !matches && *path != '\0'; i++) {
        const char *given = exclusions->patterns[i];
        const bool needs_directory = given[strlen(given) - 1] == '/';
        char *pattern = mem_copy(given, strlen(given) - needs_directory);
        const char *below = pattern + (strncmp(pattern, "./", 2) == 0 ? 2 : *pattern == '/');
        matches = (is_directory || !needs_directory) && matches_path(below, strchr(pattern, '/') != NULL ? path : name);
        free(pattern);
    }
    return matches;
}

/* Returns the number of bytes, or -1 with errno. */
static ssize_t read_regular_file(const char *path, char *content)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    ssize_t len = 0, got;
    if (fd < 0)
        return -1;
    while ((got = read(fd, content + len, (size_t)(CONTENT_ROOM - len))) > 0)
        len += got;
    const int error = errno;
    close(fd);
    errno = error;
    return got < 0 ? -1 : len;
}

static int add_local_entry(struct tar *tar, const FTSENT *entry, const char *name, char *content)
{
    struct tar_member member = {.path = name, .link = content, .uid = geteuid(), .gid = getegid()};
    char text[PATH_MAX];
    ssize_t len = 0;
    switch (entry->fts_info) {
    case FTS_D:
        member.type = TAR_TYPE_DIRECTORY;
        break;
    case FTS_F:
        member.type = TAR_TYPE_FILE;
        len = read_regular_file(entry->fts_path, content);
        break;
    case FTS_SL:
        member.type = TAR_TYPE_SYMLINK;
        len = readlink(entry->fts_path, content, PATH_MAX);
        break;
    case FTS_DEFAULT:
        return fail("%s: only files, directories and symlinks can be applied", entry->fts_path);
    default:
        return fail("%s: %s", entry->fts_path, strerror(entry->fts_info == FTS_DC ? ELOOP : entry->fts_errno));
    }
    if (len < 0)
        return fail("%s: %s", entry->fts_path, strerror(errno));
    if (len == CONTENT_ROOM)
        return fail("%s: a file has at most %u MiB", entry->fts_path, LIMIT_FILE_BYTES / MIB);
    content[len] = '\0';
    member.data = (struct bytes){content, (size_t)len};
    member.mode = entry->fts_statp->st_mode & ALLPERMS;
    return tar_add(tar, &member, text, sizeof text) ? EXIT_DONE : fail("%s", text);
}

static int by_entry_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

/* Without `tar`, it only measures. */
static int walk_directory(const char *path, const struct exclusions *exclusions, struct tar *tar, uint64_t *bytes)
{
    char *top = mem_format("%s/", path), *content = mem_alloc(CONTENT_ROOM); /* The slash demands a directory. */
    FTS *walk = mem_check(fts_open((char *[]){top, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, by_entry_name));
    int code = EXIT_DONE;
    while (code == EXIT_DONE) {
        errno = 0;
        FTSENT *entry = fts_read(walk);
        if (entry == NULL) {
            code = errno != 0 ? fail("%s: %s", path, strerror(errno)) : EXIT_DONE;
            break;
        }
        const char *name = entry->fts_level > 0 ? entry->fts_path + strlen(top) : "";
        if (entry->fts_info == FTS_DP)
            continue;
        if (is_excluded(exclusions, name, entry->fts_info == FTS_D || entry->fts_info == FTS_DNR))
            fts_set(walk, entry, FTS_SKIP);
        else if (tar != NULL)
            code = add_local_entry(tar, entry, name, content);
        else if (entry->fts_info == FTS_F)
            *bytes += (uint64_t)entry->fts_statp->st_size;
    }
    fts_close(walk);
    free(content);
    free(top);
    return code;
}

int directory_read(const char *path, const struct exclusions *exclusions, struct tar *tar)
{
    return walk_directory(path, exclusions, tar, &(uint64_t){0});
}

int directory_measure(const char *path, const struct exclusions *exclusions, uint64_t *bytes)
{
    *bytes = 0;
    return walk_directory(path, exclusions, NULL, bytes);
}
