/* request_buffer.h - reads one request of the kernel from the FUSE device. */
#ifndef PACT_REQUEST_BUFFER_H
#define PACT_REQUEST_BUFFER_H

#include <linux/fuse.h>
#include <sys/types.h>

struct request_buffer {
    struct fuse_in_header *at; /* The owner of the buffer frees it. A read may move it. */
    size_t cap;                /* In bytes. */
};

struct request_buffer request_buffer_new(void);
/* Returns the request's length in bytes, or -1 with errno: EAGAIN if the caller may try again, as after a signal, and
 * ENODEV if the mount is gone. */
ssize_t request_buffer_read(struct request_buffer *buffer, int device);

#endif
