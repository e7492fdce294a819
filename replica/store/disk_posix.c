/* disk_posix.c - a directory of a POSIX file system as the store's disk.
 *
 * Log segments are written with O_DIRECT and fdatasync: on a preallocated file that is one transfer and one flush,
 * measured 58 µs against 77 µs through the page cache. Where O_DIRECT is refused (tmpfs, 4 KiB sectors) the page
 * cache serves as well: the store never changes a sector that was synced. */
#include "replica/store/disk.h"

#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "replica/store/disk_wait.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define LOCK_NAME    "lock"
#define MEMORY_ALIGN 4096u
#define ZERO_BYTES   (128u * KIB) /* zeros are written in pieces of this size: syncs come in between */
#define STEADY_BYTES (64u * KIB)  /* writes of this size go to the disk soon, lest a sync found very much to do */

struct posix {
    int directory, lock; /* descriptors */
};

struct disk_file {
    int fd;
};

/* Ends the wait for a call that has returned `result`. Returns 0 or -errno. */
static int waited(int result)
{
    disk_wait_end();
    return result == 0 ? 0 : -errno;
}

/* Turns O_DIRECT on; false: this file can't be accessed so in sectors of 512 bytes. */
static bool go_direct(int fd)
{
    int flags = fcntl(fd, F_GETFL);
    if (flags < 0 || fcntl(fd, F_SETFL, flags | O_DIRECT) != 0)
        return false;
    void *probe = NULL;
    if (posix_memalign(&probe, MEMORY_ALIGN, LOG_SECTOR_BYTES) != 0)
        probe = NULL;
    disk_wait_begin();
    bool works = probe != NULL && pread(fd, probe, LOG_SECTOR_BYTES, 0) >= 0;
    disk_wait_end();
    free(probe);
    if (!works)
        (void)fcntl(fd, F_SETFL, flags);
    return works;
}

static int open_file(void *self, const char *name, enum disk_open how, struct disk_file **file)
{
    struct posix *posix = self;
    static const int flags[] = {[DISK_READ] = O_RDONLY,
                                [DISK_WRITE] = O_RDWR,
                                [DISK_CREATE] = O_RDWR | O_CREAT | O_EXCL,
                                [DISK_DIRECT] = O_RDWR};
    struct disk_file *opened = malloc(sizeof *opened);
    if (opened == NULL)
        return -ENOMEM;
    disk_wait_begin();
    opened->fd = openat(posix->directory, name, flags[how] | O_CLOEXEC | O_NOFOLLOW, 0600);
    disk_wait_end();
    if (opened->fd < 0) {
        int error = errno;
        free(opened);
        return -error;
    }
    if (how == DISK_DIRECT)
        (void)go_direct(opened->fd);
    *file = opened;
    return 0;
}

static void close_file(void *self, struct disk_file *file)
{
    (void)self;
    disk_wait_begin();
    (void)close(file->fd);
    disk_wait_end();
    free(file);
}

static int64_t file_bytes(void *self, struct disk_file *file)
{
    (void)self;
    struct stat stat;
    return fstat(file->fd, &stat) == 0 ? (int64_t)stat.st_size : -errno;
}

static int64_t read_at(void *self, struct disk_file *file, uint64_t offset, void *to, size_t len)
{
    (void)self;
    size_t done = 0;
    while (done < len) {
        disk_wait_begin();
        ssize_t n = pread(file->fd, (char *)to + done, len - done, (off_t)(offset + done));
        disk_wait_end();
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return -errno;
        if (n == 0)
            break;
        done += (size_t)n;
    }
    return (int64_t)done;
}

static int write_at(void *self, struct disk_file *file, uint64_t offset, const void *from, size_t len)
{
    (void)self;
    size_t done = 0;
    while (done < len) {
        disk_wait_begin();
        ssize_t n = pwrite(file->fd, (const char *)from + done, len - done, (off_t)(offset + done));
        disk_wait_end();
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return -errno;
        if (n == 0)
            return -EIO; /* a regular file never does this; don't spin if it does */
        done += (size_t)n;
    }
    if (len >= STEADY_BYTES) { /* a hint: what fails, or does nothing past the page cache, is no error */
        disk_wait_begin();
        (void)waited(sync_file_range(file->fd, (off_t)offset, (off_t)len, SYNC_FILE_RANGE_WRITE));
    }
    return 0;
}

/* Extents that were written, not only reserved: a later fdatasync then has no metadata to write. Past the page cache,
 * so that the log's syncs don't queue behind a flood of dirty pages. */
static int allocate(void *self, struct disk_file *file, uint64_t len)
{
    disk_wait_begin();
    int error = posix_fallocate(file->fd, 0, (off_t)len);
    disk_wait_end();
    if (error != 0)
        return -error;
    void *zeros = NULL;
    if (posix_memalign(&zeros, MEMORY_ALIGN, ZERO_BYTES) != 0)
        return -ENOMEM;
    memset(zeros, 0, ZERO_BYTES);
    int flags = fcntl(file->fd, F_GETFL);
    (void)go_direct(file->fd);
    int rc = 0;
    for (uint64_t done = 0; done < len && rc == 0;) {
        size_t piece = len - done < ZERO_BYTES ? (size_t)(len - done) : ZERO_BYTES;
        rc = write_at(self, file, done, zeros, piece);
        done += piece;
    }
    (void)fcntl(file->fd, F_SETFL, flags);
    free(zeros);
    return rc;
}

static int sync_file(void *self, struct disk_file *file)
{
    (void)self;
    disk_wait_begin();
    return waited(fdatasync(file->fd)); /* never repeated, also not on EINTR: what it lost stays lost */
}

static int rename_file(void *self, const char *from, const char *to)
{
    struct posix *posix = self;
    disk_wait_begin();
    return waited(renameat(posix->directory, from, posix->directory, to));
}

static int unlink_file(void *self, const char *name)
{
    struct posix *posix = self;
    disk_wait_begin();
    return waited(unlinkat(posix->directory, name, 0));
}

static int sync_directory(void *self)
{
    struct posix *posix = self;
    disk_wait_begin();
    return waited(fsync(posix->directory));
}

static int list(void *self, int (*each)(void *arg, const char *name), void *arg)
{
    struct posix *posix = self;
    int fd = openat(posix->directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    DIR *dir = fdopendir(fd);
    if (dir == NULL) {
        int error = errno;
        (void)close(fd);
        return -error;
    }
    int rc = 0;
    struct dirent *entry;
    errno = 0;
    while (rc == 0 && (entry = readdir(dir)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            rc = each(arg, entry->d_name);
        errno = 0;
    }
    if (rc == 0 && errno != 0)
        rc = -errno;
    (void)closedir(dir);
    return rc;
}

static int64_t room(void *self)
{
    const struct posix *posix = self;
    struct statvfs disk;
    if (fstatvfs(posix->directory, &disk) != 0 || disk.f_blocks == 0 || disk.f_frsize == 0 ||
        disk.f_bavail > (uint64_t)INT64_MAX / disk.f_frsize)
        return INT64_MAX;
    return (int64_t)((uint64_t)disk.f_bavail * disk.f_frsize);
}

static int make_directories(const char *directory, mode_t mode);

/* Makes a directory, and before it those above it that are missing. Returns 0, -EEXIST or another -errno. */
static int make_one(const char *directory, mode_t mode, const char *parent)
{
    int rc = mkdir(directory, mode) == 0 ? 0 : -errno;
    if (rc != -ENOENT || strcmp(parent, directory) == 0)
        return rc;
    rc = make_directories(parent, 0755);
    return rc != 0 ? rc : mkdir(directory, mode) == 0 ? 0 : -errno;
}

/* A new directory is only there after a power loss if its parent was synced. */
static int make_directories(const char *directory, mode_t mode)
{
    char *copy = strdup(directory);
    if (copy == NULL)
        return -ENOMEM;
    const char *parent = dirname(copy);
    int rc = make_one(directory, mode, parent);
    int fd = rc == 0 ? open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    free(copy);
    if (rc != 0)
        return rc == -EEXIST ? 0 : rc;
    if (fd < 0)
        return -errno;
    rc = fsync(fd) == 0 ? 0 : -errno;
    (void)close(fd);
    return rc;
}

int disk_make_directory(const char *directory)
{
    return make_directories(directory, 0700);
}

static int take_lock(const struct posix *posix, int operation)
{
    if (flock(posix->lock, operation | LOCK_NB) != 0)
        return errno == EWOULDBLOCK ? -EBUSY : -errno;
    return 0;
}

static int open_and_lock(const char *directory, struct posix *posix)
{
    posix->directory = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (posix->directory < 0)
        return -errno;
    posix->lock = openat(posix->directory, LOCK_NAME, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    return posix->lock < 0 ? -errno : take_lock(posix, LOCK_EX);
}

static void posix_free(struct posix *posix)
{
    if (posix->lock >= 0)
        (void)close(posix->lock);
    if (posix->directory >= 0)
        (void)close(posix->directory);
    free(posix);
}

static struct disk disk_of(struct posix *posix)
{
    return (struct disk){.self = posix,
                         .open = open_file,
                         .close = close_file,
                         .size = file_bytes,
                         .read = read_at,
                         .write = write_at,
                         .allocate = allocate,
                         .sync = sync_file,
                         .rename = rename_file,
                         .unlink = unlink_file,
                         .sync_directory = sync_directory,
                         .list = list,
                         .room = room};
}

int disk_posix_open(const char *directory, struct disk *disk)
{
    int rc = disk_make_directory(directory);
    if (rc != 0)
        return rc;
    struct posix *posix = malloc(sizeof *posix);
    if (posix == NULL)
        return -ENOMEM;
    *posix = (struct posix){.directory = -1, .lock = -1};
    rc = open_and_lock(directory, posix);
    if (rc != 0) {
        posix_free(posix);
        return rc;
    }
    *disk = disk_of(posix);
    return 0;
}

static int open_to_read(void *self, const char *name, enum disk_open how, struct disk_file **file)
{
    return how == DISK_CREATE ? -EROFS : open_file(self, name, DISK_READ, file);
}

static int skip_write(void *self, struct disk_file *file, uint64_t offset, const void *from, size_t len)
{
    (void)self, (void)file, (void)offset, (void)from, (void)len;
    return 0;
}

static int skip_unlink(void *self, const char *name)
{
    (void)self, (void)name;
    return 0;
}

static int refuse_rename(void *self, const char *from, const char *to)
{
    (void)self, (void)from, (void)to;
    return -EROFS;
}

int disk_posix_inspect(const char *directory, struct disk *disk)
{
    const struct posix posix = {.directory = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC), .lock = -1};
    if (posix.directory < 0)
        return -errno;
    *disk = disk_of(mem_copy(&posix, sizeof posix));
    disk->open = open_to_read;
    disk->write = skip_write;
    disk->unlink = skip_unlink;
    disk->rename = refuse_rename;
    return 0;
}

/* A copy of a directory may lack the lock's file. No replica runs there, because each creates that file. */
int disk_posix_inspect_stopped(const char *directory, struct disk *disk)
{
    int rc = disk_posix_inspect(directory, disk);
    if (rc != 0)
        return rc;
    struct posix *posix = disk->self;
    posix->lock = openat(posix->directory, LOCK_NAME, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (posix->lock >= 0)
        rc = take_lock(posix, LOCK_SH);
    else if (errno != ENOENT)
        rc = -errno;
    if (rc != 0)
        disk_posix_close(disk);
    return rc;
}

void disk_posix_close(struct disk *disk)
{
    posix_free(disk->self);
    *disk = (struct disk){0};
}
