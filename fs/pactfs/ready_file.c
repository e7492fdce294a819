#include "fs/pactfs/ready_file.h"

#include <errno.h>
#include <unistd.h>

#include "fs/pactfs/covered.h"
#include "proto/base/memory.h"
#include "proto/os/stderr_line.h"

/* Returns NULL, or what is wrong. A mistaken path must not cost a file with data. */
static const char *clear_path(const struct options *options, const char *directory)
{
    struct stat found;
    char mountpoint[PATH_MAX];
    if (realpath(options->mountpoint, mountpoint) && is_covered_by(directory, mountpoint))
        return "the file must be outside the mount";
    if (access(directory, W_OK | X_OK) != 0)
        return strerror(errno);
    if (lstat(options->ready_file, &found) != 0)
        return errno == ENOENT ? NULL : strerror(errno);
    if (!S_ISREG(found.st_mode) || found.st_size)
        return "something other than an empty file is there";
    return unlink(options->ready_file) == 0 ? NULL : strerror(errno);
}

bool ready_file_prepare(const struct options *options)
{
    const char *path = options->ready_file;
    if (!path)
        return true;
    char *directory = mem_copy(path, (size_t)(strrchr(path, '/') - path) + 1);
    const char *wrong = clear_path(options, directory);
    free(directory);
    if (wrong)
        stderr_line("pactfs", "ready=%s: %s", path, wrong);
    return !wrong;
}

void ready_file_create(const struct options *options)
{
    if (options->ready_file && mknod(options->ready_file, S_IFREG | 0644, 0) != 0 && errno != EEXIST)
        stderr_line("pactfs", "ready=%s: %s", options->ready_file, strerror(errno));
}

void ready_file_remove(const struct options *options)
{
    if (options->ready_file)
        unlink(options->ready_file);
}
