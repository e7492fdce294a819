#include "replica/runtime/history/past_scratch.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/errors.h"
#include "proto/base/limits.h"
#include "proto/base/memory.h"

struct scratch_file {
    struct scratch scratch;
    const char *directory;
    const atomic_bool *cancelled;
    int fd;           /* -1 until the tail is full for the first time */
    uint64_t written; /* bytes in the file, which the tail follows */
    uint8_t *tail;
    size_t tail_len, tail_capacity;
};

static int code_of_errno(void)
{
    return errno == ENOSPC || errno == EDQUOT ? ERR_NO_SPACE : ERR_IO;
}

/* Not every filesystem has O_TMPFILE. */
static int open_unnamed(const char *directory)
{
    int fd = open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd >= 0)
        return fd;
    char *name = mem_format("%s/past-XXXXXX", directory);
    fd = mkostemp(name, O_CLOEXEC);
    if (fd >= 0)
        unlink(name);
    free(name);
    return fd;
}

static int write_file(const struct scratch_file *file, uint64_t offset, const uint8_t *from, size_t len)
{
    for (size_t done = 0; done < len;) {
        const ssize_t part = pwrite(file->fd, from + done, len - done, (off_t)(offset + done));
        if (part < 0 && errno != EINTR)
            return code_of_errno();
        done += part < 0 ? 0 : (size_t)part;
    }
    return ERR_OK;
}

static int flush_tail(struct scratch_file *file)
{
    struct statvfs disk;
    if (file->fd < 0)
        file->fd = open_unnamed(file->directory);
    if (file->fd < 0 || fstatvfs(file->fd, &disk) != 0)
        return code_of_errno();
    if (disk.f_blocks != 0 && (uint64_t)disk.f_bavail * disk.f_frsize < PAST_DISK_RESERVE_BYTES + file->tail_len)
        return ERR_NO_SPACE;
    const int code = write_file(file, file->written, file->tail, file->tail_len);
    file->written += file->tail_len;
    file->tail_len = 0;
    return code;
}

static int write_scratch(void *self, uint64_t offset, const void *from, size_t len)
{
    struct scratch_file *file = self;
    if (atomic_load(file->cancelled))
        return ERR_INTERRUPTED;
    if (offset < file->written)
        return write_file(file, offset, from, len);
    if (offset == file->written + file->tail_len) {
        const int code = file->tail_len >= PAST_SCRATCH_TAIL_BYTES ? flush_tail(file) : ERR_OK;
        if (code != ERR_OK)
            return code;
        file->tail_len += len;
        file->tail = mem_reserve(file->tail, &file->tail_capacity, file->tail_len, 1);
    }
    memcpy(file->tail + (offset - file->written), from, len);
    return ERR_OK;
}

static int read_scratch(void *self, uint64_t offset, void *to, size_t len)
{
    const struct scratch_file *file = self;
    if (atomic_load(file->cancelled))
        return ERR_INTERRUPTED;
    if (offset < file->written)
        return pread(file->fd, to, len, (off_t)offset) == (ssize_t)len ? ERR_OK : ERR_IO;
    memcpy(to, file->tail + (offset - file->written), len);
    return ERR_OK;
}

struct scratch *past_scratch_new(const char *directory, const atomic_bool *cancelled)
{
    struct scratch_file *file = mem_alloc(sizeof *file);
    *file = (struct scratch_file){.scratch = {.self = file, .read = read_scratch, .write = write_scratch},
                                  .directory = directory,
                                  .cancelled = cancelled,
                                  .fd = -1};
    return &file->scratch;
}

void past_scratch_empty(struct scratch *scratch)
{
    struct scratch_file *file = scratch->self;
    if (file->fd >= 0)
        close(file->fd);
    file->fd = -1;
    file->written = file->tail_len = 0;
}

void past_scratch_free(struct scratch *scratch)
{
    if (scratch == NULL)
        return;
    struct scratch_file *file = scratch->self;
    past_scratch_empty(scratch);
    free(file->tail);
    free(file);
}
