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

int sync_name(const char *path)
{
    char *copy = mem_text(path);
    const int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int error = fd >= 0 && fsync(fd) == 0 ? 0 : errno;
    if (fd >= 0)
        close(fd);
    free(copy);
    return error;
}

static int fill_file(int fd, const char *content, mode_t mode)
{
    const size_t len = strlen(content);
    errno = ENOSPC; /* A short write sets no errno. */
    return write(fd, content, len) == (ssize_t)len && fchmod(fd, mode) == 0 && fsync(fd) == 0 ? 0 : errno;
}

int replace_file(const char *path, const char *content, mode_t mode)
{
    char *temporary = mem_format("%s.XXXXXX", path);
    const int fd = mkostemp(temporary, O_CLOEXEC);
    int error = fd >= 0 ? fill_file(fd, content, mode) : errno;
    if (error == 0 && rename(temporary, path) != 0)
        error = errno;
    if (fd >= 0 && error != 0)
        unlink(temporary);
    if (fd >= 0)
        close(fd);
    free(temporary);
    return error == 0 ? sync_name(path) : error;
}
