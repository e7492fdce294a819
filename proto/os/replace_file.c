#include "proto/os/replace_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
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
