#include "proto/os/shared_memory.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

int shared_memory_create(const char *name, size_t bytes)
{
    const int fd = memfd_create(name, MFD_CLOEXEC);
    if (fd < 0 || ftruncate(fd, (off_t)bytes) == 0)
        return fd;
    close(fd);
    return -1;
}

void *shared_memory_map(int fd, size_t bytes)
{
    if (fd >= 0 && lseek(fd, 0, SEEK_END) != (off_t)bytes) {
        errno = EINVAL;
        return NULL;
    }
    void *at =
        mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_NORESERVE | (fd < 0 ? MAP_ANONYMOUS : 0), fd, 0);
    return at == MAP_FAILED ? NULL : at;
}
