#include "fs/pactctl/apply/directory.h"

#include <fcntl.h>
#include <fts.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/pactctl/tar/tar_block.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"

enum { CONTENT_ROOM = LIMIT_FILE_BYTES + 1 };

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
    struct tar_member member = {.path = name, .link = content, .uid = getuid(), .gid = getgid()};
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

int directory_read(const char *path, struct tar *tar)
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
        if (entry->fts_level > 0 && strcmp(entry->fts_name, GIT_DIRECTORY) == 0)
            fts_set(walk, entry, FTS_SKIP);
        else if (entry->fts_info != FTS_DP)
            code = add_local_entry(tar, entry, entry->fts_level > 0 ? entry->fts_path + strlen(top) : "", content);
    }
    fts_close(walk);
    free(content);
    free(top);
    return code;
}
