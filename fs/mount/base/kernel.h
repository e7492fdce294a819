/* kernel.h - finds out what the kernel lacks. The kernel's release number is never used, because distributions add
 * later features to old kernels. */
#ifndef PACT_KERNEL_H
#define PACT_KERNEL_H

#include "fs/mount/base/mount.h"

/* Debian 12's headers are older than these constants, and libfuse 3.14 knows only the first 32 flags of INIT. */
enum {
    HAS_EXPIRE_ONLY_IN_FLAGS2 = 1u << (35 - 32),      /* Linux 6.5 */
    DIRECT_IO_ALLOW_MMAP_IN_FLAGS2 = 1u << (36 - 32), /* Linux 6.6 */
    HAS_RESEND_IN_FLAGS2 = 1u << (39 - 32),           /* Linux 6.9 */
    REQUEST_TIMEOUT_IN_FLAGS2 = 1u << (42 - 32),      /* Linux 6.15 */
    HAS_SYNCFS_IN_FLAGS2 = 1u << (44 - 32),           /* Protocol 7.47 */
    MOVE_BENEATH = 0x200,                             /* MOVE_MOUNT_BENEATH, of Linux 6.5 */
};

/* Asks the kernel to forget those of the nodes that are not in use. Returns false if the kernel lacks that request. */
bool kernel_prune(const struct mount *mount, uint64_t *nodeids, size_t count);

/* Returns whether the kernel takes a link from the inode that a rename replaces. Linux 5.16 began to do so. */
bool kernel_unlinks_replaced(const struct mount *mount);

struct kernel_lacks {
    char names[256]; /* The names from the manual's table of kernels, each after a blank. */
};

/* The kernel must have got the answer to INIT. A feature that needs root is listed only for root. */
struct kernel_lacks kernel_lacks(const struct mount *mount);

#endif
