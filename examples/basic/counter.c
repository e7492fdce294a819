/* usage: counter FILE
 *
 * Adds one to the number in FILE under a lock, and prints the result. No two calls on any hosts print the same number.
 * Build it with `cc -o counter counter.c`. No library of pactfs is needed. */
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

int main(int argc, char **argv)
{
    if (argc != 2)
        errx(2, "usage: counter FILE");
    const int fd = open(argv[1], O_RDWR | O_CREAT, 0666);
    if (fd < 0 || flock(fd, LOCK_EX) != 0)
        err(1, "cannot lock %s", argv[1]);

    /* A holder reads all that the last holder has written. */
    char text[32] = "";
    if (pread(fd, text, sizeof text - 1, 0) < 0)
        err(1, "cannot read %s", argv[1]);
    const unsigned long number = strtoul(text, NULL, 10) + 1;

    /* The close commits the write and releases the lock. The close fails if the lock was lost. */
    if (dprintf(fd, "%lu\n", number) < 0 || close(fd) != 0)
        err(1, "cannot write %s", argv[1]);
    printf("%lu\n", number);
    return 0;
}
