#include "fs/mount/control/calls.h"

#include <inttypes.h>
#include <linux/fuse.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "fs/client/ranked_lock.h"
#include "proto/base/memory.h"

enum { KINDS = FUSE_SYNCFS + 1 };

struct calls {
    _Atomic uint64_t count[KINDS];
    struct mutex mutex; /* guards `writes` */
    struct histogram writes;
};

static const char *const names[KINDS] = {
    [FUSE_LOOKUP] = "lookup",   [FUSE_FORGET] = "forget",     [FUSE_BATCH_FORGET] = "batch_forget",
    [FUSE_GETATTR] = "getattr", [FUSE_SETATTR] = "setattr",   [FUSE_READLINK] = "readlink",
    [FUSE_SYMLINK] = "symlink", [FUSE_MKNOD] = "mknod",       [FUSE_MKDIR] = "mkdir",
    [FUSE_UNLINK] = "unlink",   [FUSE_RMDIR] = "rmdir",       [FUSE_RENAME] = "rename",
    [FUSE_LINK] = "link",       [FUSE_RENAME2] = "rename2",   [FUSE_OPEN] = "open",
    [FUSE_READ] = "read",       [FUSE_WRITE] = "write",       [FUSE_STATFS] = "statfs",
    [FUSE_RELEASE] = "release", [FUSE_FSYNC] = "fsync",       [FUSE_SETXATTR] = "setxattr",
    [FUSE_FLUSH] = "flush",     [FUSE_GETXATTR] = "getxattr", [FUSE_LISTXATTR] = "listxattr",
    [FUSE_INIT] = "init",       [FUSE_OPENDIR] = "opendir",   [FUSE_REMOVEXATTR] = "removexattr",
    [FUSE_READDIR] = "readdir", [FUSE_FSYNCDIR] = "fsyncdir", [FUSE_RELEASEDIR] = "releasedir",
    [FUSE_GETLK] = "getlk",     [FUSE_SETLK] = "setlk",       [FUSE_SETLKW] = "setlkw",
    [FUSE_ACCESS] = "access",   [FUSE_CREATE] = "create",     [FUSE_INTERRUPT] = "interrupt",
    [FUSE_IOCTL] = "ioctl",     [FUSE_POLL] = "poll",         [FUSE_FALLOCATE] = "fallocate",
    [FUSE_LSEEK] = "lseek",     [FUSE_SYNCFS] = "syncfs",
};

struct calls *calls_new(void)
{
    struct calls *calls = mem_new(sizeof *calls);
    mutex_init(&calls->mutex, RANK_CALLS);
    return calls;
}

void calls_free(struct calls *calls)
{
    mutex_destroy(&calls->mutex);
    free(calls);
}

void calls_count(struct calls *calls, const void *request, size_t len)
{
    const struct fuse_in_header *header = request;
    if (len < sizeof *header || header->opcode >= KINDS)
        return;
    const uint32_t kind = header->opcode == FUSE_READDIRPLUS ? FUSE_READDIR : header->opcode;
    atomic_fetch_add_explicit(&calls->count[kind], 1, memory_order_relaxed);
}

void calls_wrote(struct calls *calls, uint64_t ns)
{
    mutex_lock(&calls->mutex);
    histogram_add(&calls->writes, ns);
    mutex_unlock(&calls->mutex);
}

void calls_writes(struct calls *calls, struct histogram *writes)
{
    mutex_lock(&calls->mutex);
    *writes = calls->writes;
    mutex_unlock(&calls->mutex);
}

void calls_each(const struct calls *calls, void (*visit)(void *arg, const char *kind, uint64_t count), void *arg)
{
    for (int kind = 0; kind < KINDS; kind++) {
        uint64_t count = atomic_load_explicit(&calls->count[kind], memory_order_relaxed);
        if (count && names[kind])
            visit(arg, names[kind], count);
    }
}

struct text {
    char *to;
    size_t len, cap;
};

static void add_call_line(void *arg, const char *kind, uint64_t count)
{
    struct text *text = arg;
    int more = snprintf(text->to + text->len, text->cap - text->len, "%s %" PRIu64 "\n", kind, count);
    if (more > 0 && (size_t)more < text->cap - text->len)
        text->len += (size_t)more;
}

size_t calls_text(const struct calls *calls, char *to, size_t cap)
{
    struct text text = {to, 0, cap};
    calls_each(calls, add_call_line, &text);
    to[text.len] = 0;
    return text.len;
}
