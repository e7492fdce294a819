#include "fs/mount/worker/request_buffer.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/memory.h"

enum {
    HEADER_BYTES = 4096, /* The headers of a write need less. */
    CAP_MAX = 1 << 28,
};

struct request_buffer request_buffer_new(void)
{
    const size_t cap = FUSE_MIN_READ_BUFFER + HEADER_BYTES;
    return (struct request_buffer){mem_alloc(cap), cap};
}

/* The kernel refuses a buffer that is too small for the largest write. An earlier worker's libfuse may have chosen that
 * size. */
ssize_t request_buffer_read(struct request_buffer *buffer, int device)
{
    ssize_t got;
    while ((got = read(device, buffer->at, buffer->cap)) < 0 && errno == EINVAL && buffer->cap < CAP_MAX) {
        free(buffer->at);
        buffer->cap = 2 * buffer->cap - HEADER_BYTES;
        buffer->at = mem_alloc(buffer->cap);
    }
    if (got >= (ssize_t)sizeof *buffer->at)
        return got;
    if (got >= 0)
        errno = EIO;
    else if (errno == EINTR || errno == ENOENT) /* ENOENT: the request was withdrawn during the read. */
        errno = EAGAIN;
    return -1;
}
