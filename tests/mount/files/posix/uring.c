/* io_uring: reads that ask for more than there is, and writes. Where it is not to be had, both say so. */
#include "tests/mount/files/posix/posix.h"

#include <linux/io_uring.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/syscall.h>

static struct {
    int fd;
    char *at; /* the indices of both queues, and the results */
    struct io_uring_sqe *entry;
    struct io_uring_params is;
} ring;

static bool sets_up(void)
{
    ring.fd = (int)syscall(SYS_io_uring_setup, 1, &ring.is);
    if (opened("io_uring_setup", ring.fd) < 0)
        return false;
    size_t size = ring.is.cq_off.cqes + ring.is.cq_entries * sizeof(struct io_uring_cqe);
    ring.at = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, ring.fd, IORING_OFF_SQ_RING);
    ring.entry = mmap(NULL, sizeof *ring.entry, PROT_READ | PROT_WRITE, MAP_SHARED, ring.fd, IORING_OFF_SQES);
    return ring.at != MAP_FAILED && ring.entry != MAP_FAILED;
}

/* One at a time; what it returns. The kernel moves on the other ends of the queues before io_uring_enter returns. */
static int does(int op, int fd, char *at, unsigned len, uint64_t offset)
{
    unsigned *done = (unsigned *)(ring.at + ring.is.cq_off.head);
    const struct io_uring_cqe *results = (const struct io_uring_cqe *)(ring.at + ring.is.cq_off.cqes);
    *ring.entry =
        (struct io_uring_sqe){.opcode = (uint8_t)op, .fd = fd, .addr = (uintptr_t)at, .len = len, .off = offset};
    ++*(unsigned *)(ring.at + ring.is.sq_off.tail);
    if (syscall(SYS_io_uring_enter, ring.fd, 1, 1, IORING_ENTER_GETEVENTS, NULL, 0) != 1)
        return -errno;
    return results[(*done)++ % ring.is.cq_entries].res;
}

static void io_uring(void)
{
    char text[100] = "";
    put("file", "0123456789");
    int fd = open("file", O_RDWR);
    if (!sets_up())
        return;
    says("read", "%d", does(IORING_OP_READ, fd, text, sizeof text - 1, 0));
    says("it reads", "%s", text);
    says("from the middle", "%d", does(IORING_OP_READ, fd, text, sizeof text - 1, 7));
    says("at the end", "%d", does(IORING_OP_READ, fd, text, sizeof text - 1, 10));
    says("write", "%d", does(IORING_OP_WRITE, fd, (char[]){"abcd"}, 4, 8));
    says("read again", "%d", does(IORING_OP_READ, fd, text, sizeof text - 1, 0));
    says("it reads", "%s", text);
    CALL(close(fd));
    see_text("file");
}

const struct cases uring_groups[] = {
    {"io_uring", io_uring},
    {NULL, NULL},
};
