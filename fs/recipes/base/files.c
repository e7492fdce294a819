#include "fs/recipes/base/files.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <unistd.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"

struct pathname pathname_format(const char *format, ...)
{
    struct pathname path;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(path.text, sizeof path.text, format, arguments);
    va_end(arguments);
    return path;
}

struct pathname pathname_join(const char *directory, const char *name)
{
    return pathname_format("%s/%s", strcmp(directory, "/") == 0 ? "" : directory, name);
}

struct pathname pathname_parent(const char *path)
{
    struct pathname copy = pathname_format("%s", path);
    return pathname_format("%s", dirname(copy.text));
}

struct pathname pathname_last(const char *path)
{
    struct pathname copy = pathname_format("%s", path);
    return pathname_format("%s", basename(copy.text));
}

struct pathname pathname_resolve(const char *path)
{
    struct pathname at = pathname_format("%s", path), directory;
    for (unsigned links = 0; links < LIMIT_RECIPE_LINKS && pathname_follow_link(&at); links++)
        ;
    if (realpath(pathname_parent(at.text).text, directory.text) == NULL)
        return at;
    return pathname_join(directory.text, pathname_last(at.text).text);
}

struct pathname pathname_for_pwd(const char *directory)
{
    const char *inherited = getenv("PWD");
    struct stat named, wanted;
    struct pathname resolved;
    if (inherited != NULL && *inherited == '/' && stat(inherited, &named) == 0 && stat(directory, &wanted) == 0 &&
        is_same_inode(&named, &wanted))
        return pathname_format("%s", inherited);
    return realpath(directory, resolved.text) != NULL ? resolved : pathname_format("%s", directory);
}

bool pathname_follow_link(struct pathname *path)
{
    struct pathname target = {""};
    if (readlink(path->text, target.text, sizeof target.text - 1) <= 0)
        return false;
    *path = target.text[0] == '/' ? target : pathname_join(pathname_parent(path->text).text, target.text);
    return true;
}

bool is_same_inode(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

struct bytes file_data_bytes(const struct file_data *data)
{
    return (struct bytes){data->at, data->len};
}

struct file_data file_data_copy(const struct file_data *data)
{
    return data->at != NULL ? (struct file_data){mem_copy(data->at, data->len), data->len, data->len + 1} : *data;
}

static int append_piece(struct file_data *data, int fd, off_t offset)
{
    char piece[64 * KIB];
    const ssize_t len = offset < 0 ? read(fd, piece, sizeof piece) : pread(fd, piece, sizeof piece, offset);
    if (len < 0)
        return errno;
    data->at = mem_check(mem_reserve(data->at, &data->room, data->len + (size_t)len + 1, 1));
    memcpy(data->at + data->len, piece, (size_t)len);
    data->len += (size_t)len;
    data->at[data->len] = '\0';
    return len == 0 ? ENODATA : 0;
}

int file_data_read_once(struct file_data *data, int fd)
{
    return append_piece(data, fd, -1);
}

int file_data_read(struct file_data *data, int fd, size_t limit)
{
    return file_data_read_at(data, fd, -1, limit);
}

int file_data_read_at(struct file_data *data, int fd, off_t offset, size_t limit)
{
    const size_t before = data->len;
    while (data->len <= limit) {
        const int error = append_piece(data, fd, offset < 0 ? offset : offset + (off_t)(data->len - before));
        if (error != 0)
            return error == ENODATA ? 0 : error;
    }
    return EFBIG;
}

int file_data_load(struct file_data *data, const char *path, size_t limit)
{
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return errno;
    const int error = file_data_read(data, fd, limit);
    close(fd);
    return error;
}

int write_fully(int fd, struct bytes bytes)
{
    for (size_t done = 0; done < bytes.len;) {
        const ssize_t len = write(fd, (const char *)bytes.at + done, bytes.len - done);
        if (len < 0)
            return errno;
        done += (size_t)len;
    }
    return 0;
}

int store_file(const char *path, int flags, struct bytes bytes)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | flags, 0666);
    if (fd < 0)
        return errno;
    int error = write_fully(fd, bytes);
    if (error == 0 && fsync(fd) != 0)
        error = errno;
    if (close(fd) != 0 && error == 0)
        error = errno;
    return error;
}

int lookup_error(const char *path)
{
    struct stat status;
    return lstat(path, &status) == 0 ? 0 : errno;
}
