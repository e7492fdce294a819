#include "proto/os/replace_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/memory.h"

int sync_name(int directory, const char *path)
{
    char *copy = mem_text(path);
    const int fd = openat(directory, dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int error = fd >= 0 && fsync(fd) == 0 ? 0 : errno;
    if (fd >= 0)
        close(fd);
    free(copy);
    /* A directory that may not be read cannot be synced, and neither can those of some filesystems. */
    return error == EACCES || error == EINVAL ? 0 : error;
}

int replace_with(int fd, int directory, const char *temporary, const char *path)
{
    if ((fd != REPLACE_UNSYNCED && fsync(fd) != 0) || renameat(directory, temporary, directory, path) != 0)
        return errno;
    return fd != REPLACE_UNSYNCED ? sync_name(directory, path) : 0;
}

static int fill_file(int fd, const char *content, mode_t mode)
{
    const size_t len = strlen(content);
    errno = ENOSPC; /* A short write sets no errno. */
    return write(fd, content, len) == (ssize_t)len && fchmod(fd, mode) == 0 ? 0 : errno;
}

int replace_file(const char *path, const char *content, mode_t mode)
{
    char *temporary = mem_format("%s.XXXXXX", path);
    const int fd = mkostemp(temporary, O_CLOEXEC);
    int error = fd >= 0 ? fill_file(fd, content, mode) : errno;
    if (error == 0)
        error = replace_with(fd, AT_FDCWD, temporary, path);
    if (fd >= 0 && error != 0)
        unlink(temporary);
    if (fd >= 0)
        close(fd);
    free(temporary);
    return error;
}
