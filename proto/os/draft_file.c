#include "proto/os/draft_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/memory.h"
#include "proto/os/replace_file.h"

enum { NAMING_ATTEMPTS = 200, NAMING_PAUSE_MS = 10 };

bool is_open_as(int fd, const char *path)
{
    struct stat opened, named;
    return fstat(fd, &opened) == 0 && lstat(path, &named) == 0 && opened.st_dev == named.st_dev &&
           opened.st_ino == named.st_ino;
}

/* The previous holder of the lock may have renamed or removed the file, so the name is checked afterwards. */
static bool lock_named(int fd, const char *path)
{
    return (flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) && is_open_as(fd, path);
}

static bool remove_abandoned(const char *partial)
{
    const int fd = open(partial, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    const bool is_removed = lock_named(fd, partial) && unlink(partial) == 0;
    close(fd);
    return is_removed;
}

static int link_draft(const struct draft_file *draft, const char *path)
{
    char opened[32];
    snprintf(opened, sizeof opened, "/proc/self/fd/%d", draft->fd);
    return linkat(AT_FDCWD, opened, AT_FDCWD, path, AT_SYMLINK_FOLLOW) == 0 ? 0 : errno;
}

static int create_partial(struct draft_file *draft)
{
    const int fd = open(draft->partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return errno;
    if (!lock_named(fd, draft->partial)) {
        close(fd);
        return EEXIST;
    }
    draft->fd = fd;
    return 0;
}

static int take_partial_name(struct draft_file *draft)
{
    for (unsigned i = 0; i < NAMING_ATTEMPTS; i++) {
        const int error = draft->fd < 0 ? create_partial(draft) : link_draft(draft, draft->partial);
        if (error != EEXIST)
            return error;
        if (!remove_abandoned(draft->partial))
            poll(NULL, 0, NAMING_PAUSE_MS);
    }
    return EBUSY;
}

int draft_file_open(struct draft_file *draft, const char *path, mode_t mode)
{
    char *copy = mem_text(path);
    *draft = (struct draft_file){.fd = -1, .path = mem_text(path), .partial = mem_format("%s.partial", path)};
    if (access("/proc/self/fd", X_OK) == 0)
        draft->fd = open(dirname(copy), O_WRONLY | O_TMPFILE | O_CLOEXEC, 0600);
    free(copy);
    int error = draft->fd < 0 ? take_partial_name(draft) : 0;
    if (error == 0 && fchmod(draft->fd, mode) != 0)
        error = errno;
    if (error != 0)
        draft_file_close(draft);
    return error;
}

static int name_draft(struct draft_file *draft, enum draft_naming naming)
{
    struct stat there;
    if (!is_open_as(draft->fd, draft->partial)) {
        int error = link_draft(draft, draft->path);
        if (error != EEXIST || naming == DRAFT_CREATES)
            return error;
        (void)flock(draft->fd, LOCK_EX | LOCK_NB); /* Nobody else can have opened the file. */
        error = take_partial_name(draft);
        if (error != 0)
            return error;
    }
    if (naming == DRAFT_CREATES && lstat(draft->path, &there) == 0)
        return EEXIST;
    return rename(draft->partial, draft->path) == 0 ? 0 : errno;
}

int draft_file_publish(struct draft_file *draft, enum draft_naming naming)
{
    const int error = fsync(draft->fd) == 0 ? name_draft(draft, naming) : errno;
    return error == 0 ? sync_name(AT_FDCWD, draft->path) : error;
}

int draft_file_write(const char *path, const char *content, mode_t mode, enum draft_naming naming)
{
    return draft_file_write_bytes(path, content, strlen(content), mode, naming);
}

int draft_file_write_bytes(const char *path, const void *content, size_t len, mode_t mode, enum draft_naming naming)
{
    struct draft_file draft;
    int error = draft_file_open(&draft, path, mode);
    if (error != 0)
        return error;
    errno = ENOSPC; /* A short write sets no errno. */
    error = write(draft.fd, content, len) == (ssize_t)len ? draft_file_publish(&draft, naming) : errno;
    draft_file_close(&draft);
    return error;
}

void draft_file_close(struct draft_file *draft)
{
    if (is_open_as(draft->fd, draft->partial)) /* After the close, the name could belong to another process. */
        unlink(draft->partial);
    if (draft->fd >= 0)
        close(draft->fd);
    free(draft->path);
    free(draft->partial);
    *draft = (struct draft_file){.fd = -1};
}
