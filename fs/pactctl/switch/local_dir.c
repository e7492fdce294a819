#include "fs/pactctl/switch/local_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "fs/job/message.h"
#include "proto/base/memory.h"
#include "proto/os/privileges.h"

enum { AS_DIRECTORY = O_RDONLY | O_DIRECTORY | O_CLOEXEC };

int local_dir_fail(const struct local_dir *dir, const char *name)
{
    return fail("%s/%s: %s", dir->path, name, strerror(errno));
}

int local_dir_open(struct local_dir *dir, const char *path)
{
    const int fd = open(path, AS_DIRECTORY);
    if (fd < 0)
        return fail("%s: %s", path, strerror(errno));
    *dir = (struct local_dir){mem_text(path), fd};
    return EXIT_DONE;
}

/* A user other than root may own a directory whose group is not one of the user's. */
static bool set_access(int fd, const struct stat *like, mode_t mode)
{
    return (fchown(fd, like->st_uid, like->st_gid) == 0 || geteuid() == like->st_uid) && fchmod(fd, mode) == 0;
}

int local_dir_enter(struct local_dir *dir, const struct local_dir *parent, const char *name, const struct stat *like)
{
    if (like != NULL && mkdirat(parent->fd, name, S_IRWXU) != 0 && errno != EEXIST)
        return local_dir_fail(parent, name);
    const int fd = openat(parent->fd, name, AS_DIRECTORY | O_NOFOLLOW);
    if (fd < 0)
        return local_dir_fail(parent, name);
    *dir = (struct local_dir){mem_format("%s/%s", parent->path, name), fd};
    if (like == NULL)
        return EXIT_DONE;
    return set_access(fd, like, like->st_mode & ALLPERMS) ? local_dir_sync(parent) : local_dir_fail(parent, name);
}

void local_dir_close(struct local_dir *dir)
{
    if (dir->path != NULL)
        close(dir->fd);
    free(dir->path);
    *dir = (struct local_dir){0};
}

struct stat local_dir_stat(const struct local_dir *dir, const char *name)
{
    struct stat status;
    if (fstatat(dir->fd, name, &status, AT_SYMLINK_NOFOLLOW) == 0)
        return status;
    /* Which files exist decides which system has the data. A switch survives an end at any step, but no wrong answer.
     */
    if (errno != ENOENT)
        exit(local_dir_fail(dir, name));
    return (struct stat){0};
}

int local_dir_each(const struct local_dir *dir, int (*visit)(const struct local_dir *dir, const char *name, void *arg),
                   void *arg)
{
    struct dirent **entries;
    const int count = scandirat(dir->fd, ".", &entries, NULL, alphasort);
    if (count < 0)
        return local_dir_fail(dir, "");
    int code = EXIT_DONE;
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        if (code == EXIT_DONE && strcmp(name, ".") != 0 && strcmp(name, "..") != 0)
            code = visit(dir, name, arg);
        free(entries[i]);
    }
    free(entries);
    return code;
}

int local_dir_sync(const struct local_dir *dir)
{
    return fsync(dir->fd) == 0 ? EXIT_DONE : local_dir_fail(dir, "");
}

int local_dir_lock(const struct local_dir *dir)
{
    if (flock(dir->fd, LOCK_EX | LOCK_NB) == 0)
        return EXIT_DONE;
    return errno == EWOULDBLOCK ? fail("another pactctl is working in %s", dir->path) : local_dir_fail(dir, "");
}

FILE *local_dir_create(const struct local_dir *dir, const char *name, const struct stat *like)
{
    if (S_ISREG(local_dir_stat(dir, name).st_mode))
        unlinkat(dir->fd, name, 0);
    const mode_t private = S_IRUSR | S_IWUSR;
    const int fd = openat(dir->fd, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, private);
    if (fd >= 0 && set_access(fd, like, private | (like->st_mode & (S_IRGRP | S_IROTH))))
        return mem_check(fdopen(fd, "w"));
    local_dir_fail(dir, name);
    if (fd >= 0)
        close(fd);
    return NULL;
}

int local_dir_finish(const struct local_dir *dir, const char *name, FILE *file)
{
    const bool is_written = fflush(file) == 0 && !ferror(file) && fsync(fileno(file)) == 0;
    const int code = is_written ? local_dir_sync(dir) : local_dir_fail(dir, name);
    fclose(file);
    return code;
}

int local_dir_write(const struct local_dir *dir, const char *name, const char *content, const struct stat *like)
{
    FILE *file = local_dir_create(dir, name, like);
    if (file == NULL)
        return EXIT_FAILED;
    fputs(content, file);
    return local_dir_finish(dir, name, file);
}

static int remove_plain_file(const struct local_dir *dir, const char *name, void *arg)
{
    (void)arg;
    return unlinkat(dir->fd, name, 0) == 0 ? EXIT_DONE : local_dir_fail(dir, name);
}

static int remove_subdirectory(const struct local_dir *dir, const char *name)
{
    struct local_dir inner = {0};
    int code = local_dir_enter(&inner, dir, name, NULL);
    if (code == EXIT_DONE)
        code = local_dir_each(&inner, remove_plain_file, NULL);
    local_dir_close(&inner);
    return code == EXIT_DONE && unlinkat(dir->fd, name, AT_REMOVEDIR) != 0 ? local_dir_fail(dir, name) : code;
}

int local_dir_remove(const struct local_dir *dir, const char *name)
{
    const mode_t mode = local_dir_stat(dir, name).st_mode;
    if (mode == 0)
        return EXIT_DONE;
    const int code = S_ISDIR(mode) ? remove_subdirectory(dir, name) : remove_plain_file(dir, name, NULL);
    return code == EXIT_DONE ? local_dir_sync(dir) : code;
}

void local_dir_act_as_owner(const struct local_dir *dir)
{
    const struct stat owner = local_dir_stat(dir, ".");
    privileges_create_files_as(owner.st_uid, owner.st_gid);
}

void local_dir_act_as_caller(void)
{
    privileges_create_files_as(geteuid(), getegid());
}

char *dated_name(const char *prefix, uint64_t seconds)
{
    char date[sizeof "20270102T060000Z"] = "";
    struct tm utc = {0};
    gmtime_r(&(time_t){(time_t)seconds}, &utc);
    date[strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", &utc)] = '\0';
    return mem_format("%s%s", prefix, date);
}
