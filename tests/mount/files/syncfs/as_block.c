/* as_block.c - a library for LD_PRELOAD, which makes pactfs mount as fuseblk on the device $BLOCK_DEVICE. Some kernels
 * send SYNCFS only for such a mount. */
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsopen(const char *fs_name, unsigned flags)
{
    return (int)syscall(SYS_fsopen, strcmp(fs_name, "fuse") == 0 ? "fuseblk" : fs_name, flags);
}

int fsconfig(int fd, unsigned cmd, const char *key, const void *value, int aux)
{
    const bool is_source = key != NULL && strcmp(key, "source") == 0;
    return (int)syscall(SYS_fsconfig, fd, cmd, key, is_source ? getenv("BLOCK_DEVICE") : value, aux);
}
