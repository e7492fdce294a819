/* uring.h - makes single calls through io_uring. */
#ifndef PACT_TEST_URING_H
#define PACT_TEST_URING_H

#include <errno.h>
#include <linux/io_uring.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

struct ring {
    int fd;
    char *at; /* the indices of both queues, and the results */
    struct io_uring_sqe *entry;
    struct io_uring_params is;
};

static inline bool ring_open(struct ring *ring)
{
    ring->fd = (int)syscall(SYS_io_uring_setup, 1, &ring->is);
    if (ring->fd < 0)
        return false;
    size_t size = ring->is.cq_off.cqes + ring->is.cq_entries * sizeof(struct io_uring_cqe);
    ring->at = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, ring->fd, IORING_OFF_SQ_RING);
    ring->entry = mmap(NULL, sizeof *ring->entry, PROT_READ | PROT_WRITE, MAP_SHARED, ring->fd, IORING_OFF_SQES);
    return ring->at != MAP_FAILED && ring->entry != MAP_FAILED;
}

/* One at a time; what it returns. The kernel moves on the other ends of the queues before io_uring_enter returns. */
static inline int ring_call(struct ring *ring, int op, int fd, const char *at, unsigned len, uint64_t offset)
{
    unsigned *done = (unsigned *)(ring->at + ring->is.cq_off.head);
    const struct io_uring_cqe *results = (const struct io_uring_cqe *)(ring->at + ring->is.cq_off.cqes);
    *ring->entry =
        (struct io_uring_sqe){.opcode = (uint8_t)op, .fd = fd, .addr = (uintptr_t)at, .len = len, .off = offset};
    ++*(unsigned *)(ring->at + ring->is.sq_off.tail);
    if (syscall(SYS_io_uring_enter, ring->fd, 1, 1, IORING_ENTER_GETEVENTS, NULL, 0) != 1)
        return -errno;
    return results[(*done)++ % ring->is.cq_entries].res;
}

#endif
