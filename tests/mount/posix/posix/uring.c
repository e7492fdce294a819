/* io_uring: reads that ask for more than there is, and writes. Where it is not to be had, both say so. */
#include "tests/mount/posix/posix/posix.h"

#include "tests/mount/support/uring.h"

static void io_uring(void)
{
    char text[100] = "";
    put("file", "0123456789");
    int fd = open("file", O_RDWR);
    struct ring ring = {0};
    const bool is_open = ring_open(&ring);
    if (opened("io_uring_setup", ring.fd) < 0 || !is_open)
        return;
    says("read", "%d", ring_call(&ring, IORING_OP_READ, fd, text, sizeof text - 1, 0));
    says("it reads", "%s", text);
    says("from the middle", "%d", ring_call(&ring, IORING_OP_READ, fd, text, sizeof text - 1, 7));
    says("at the end", "%d", ring_call(&ring, IORING_OP_READ, fd, text, sizeof text - 1, 10));
    says("write", "%d", ring_call(&ring, IORING_OP_WRITE, fd, (char[]){"abcd"}, 4, 8));
    says("read again", "%d", ring_call(&ring, IORING_OP_READ, fd, text, sizeof text - 1, 0));
    says("it reads", "%s", text);
    CALL(close(fd));
    see_text("file");
}

const struct cases uring_groups[] = {
    {"io_uring", io_uring},
    {NULL, NULL},
};
