/* forget_names MOUNTPOINT... - makes the kernel forget the names and inodes of these mounts that are not in use.
 *
 * The kernel does so whenever a filesystem is reconfigured, even without a new option. The caches of the machine's
 * other filesystems stay. */
#include <fcntl.h>
#include <linux/mount.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

int main(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        const int context = (int)syscall(SYS_fspick, AT_FDCWD, argv[i], FSPICK_CLOEXEC);
        if (context < 0 || syscall(SYS_fsconfig, context, FSCONFIG_CMD_RECONFIGURE, NULL, NULL, 0) != 0) {
            perror(argv[i]);
            return 1;
        }
        close(context);
    }
    return 0;
}
