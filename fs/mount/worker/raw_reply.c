#include "fs/mount/worker/raw_reply.h"

#include <errno.h>
#include <linux/fuse.h>
#include <string.h>
#include <sys/uio.h>

#include "fs/mount/base/log.h"

void raw_reply(int device, uint64_t unique, int error, void *body, size_t len)
{
    struct fuse_out_header out = {.len = (uint32_t)(sizeof out + len), .error = -error, .unique = unique};
    const struct iovec parts[] = {{&out, sizeof out}, {body, len}};
    if (writev(device, parts, 2) < 0 && errno != ENOENT && errno != ENODEV)
        log_line("cannot answer the kernel: %s", strerror(errno));
}
