#include "fs/recipes/base/mounted.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "fs/job/message.h"
#include "fs/recipes/base/files.h"

static char *working_directory; /* NULL unless the directory is in a mount. */

int mounted_error(const char *directory)
{
    return lookup_error(pathname_join(directory, ".pact/").text);
}

/* Another host may create or remove a directory between two calls, so only another filesystem ends the search. */
bool is_below_mount(const char *path)
{
    struct pathname at = pathname_format("%s", path);
    struct statfs filesystem;
    while (mounted_error(at.text) != 0) {
        if (statfs(at.text, &filesystem) == 0 && filesystem.f_type != FUSE_SUPER_MAGIC)
            return false;
        const struct pathname parent = pathname_parent(at.text);
        if (strcmp(parent.text, at.text) == 0)
            return false;
        at = parent;
    }
    return true;
}

bool is_outage_errno(int error)
{
    return error == ETIMEDOUT || error == EROFS;
}

int fail_on(const char *path, int error)
{
    return error == 0 ? EXIT_DONE : fail("%s: %s", path, strerror(error));
}

int require_mount(const char *path)
{
    if (is_below_mount(path))
        return EXIT_DONE;
    const int error = mounted_error(path);
    return error == EACCES || is_outage_errno(error) ? fail_on(path, error)
                                                     : fail("%s: pactfs is not mounted there", path);
}

int require_existing(const char *directory)
{
    if (require_mount(directory) != EXIT_DONE)
        return EXIT_FAILED;
    const int error = mounted_error(directory);
    return error == ENOENT || error == ENOTDIR ? fail("%s is not a directory", directory) : fail_on(directory, error);
}

int require_directory(const char *path)
{
    const int error = mounted_make_directories(path);
    return error != 0 && require_mount(path) != EXIT_DONE ? EXIT_FAILED : fail_on(path, error);
}

int require_source(const char *path)
{
    if (mounted_error(path) == ENOENT && mounted_make_directories(pathname_parent(path).text) == 0 &&
        mkdir(path, 0777) == 0)
        fail("warning: %s did not exist, and is created empty; check the path if you expect entries", path);
    return require_directory(path);
}

int mounted_make_directories(const char *path)
{
    const int error = mounted_error(path);
    if (error != ENOENT || !is_below_mount(path))
        return error;
    for (int len = 1; path[len - 1] != '\0'; len++) {
        if (path[len] != '/' && path[len] != '\0')
            continue;
        const struct pathname step = pathname_format("%.*s", len, path);
        if (lookup_error(step.text) != 0 && mkdir(step.text, 0777) != 0 && errno != EEXIST)
            return errno;
    }
    return 0;
}

int mounted_sync(const char *directory)
{
    const int fd = open(pathname_join(directory, ".pact").text, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno;
    const int error = fsync(fd) == 0 ? 0 : errno;
    close(fd);
    return error;
}

int mounted_number(const char *path, const char *attribute, uint64_t *number)
{
    char text[32] = "";
    const int error = getxattr(path, attribute, text, sizeof text - 1) < 0 ? errno : 0;
    *number = strtoull(text, NULL, 10);
    return error;
}

void working_directory_note(void)
{
    if (mounted_error(".") == 0)
        working_directory = getcwd(NULL, 0);
}

void working_directory_renew(void)
{
    if (working_directory != NULL && mounted_error(working_directory) == 0)
        (void)!chdir(working_directory);
}
