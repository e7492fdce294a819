#include "fs/mount/worker/init.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/base/kernel.h"
#include "fs/mount/worker/raw_reply.h"
#include "fs/mount/worker/request_buffer.h"

enum { INIT_WAIT_MS = 10000 }; /* The kernel sends INIT as soon as it has mounted. */

struct init_reply {
    struct fuse_out_header header;
    struct fuse_init_out out;
};

/* --- the request --- */

/* Before Linux 5.17 the request ends with `flags`. */
static void keep_init(struct handover *handover, const struct fuse_in_header *request, size_t len)
{
    struct fuse_init_in in = {0};
    const size_t head = sizeof *request;
    if (request->opcode != FUSE_INIT || len > HANDOVER_INIT_BYTES || len < head + offsetof(struct fuse_init_in, flags2))
        return;
    memcpy(handover->init, request, len);
    memcpy(&in, handover->init + head, len - head < sizeof in ? len - head : sizeof in);
    handover->resumable = in.flags2 & HAS_RESEND_IN_FLAGS2;
    handover->expires_names = in.flags2 & HAS_EXPIRE_ONLY_IN_FLAGS2;
    atomic_store(&handover->init_len, len);
}

bool init_receive(struct handover *handover, int device)
{
    if (atomic_load(&handover->init_len))
        return true;
    struct request_buffer buffer = request_buffer_new();
    struct pollfd look = {.fd = device, .events = POLLIN};
    const ssize_t got =
        TEMP_FAILURE_RETRY(poll(&look, 1, INIT_WAIT_MS)) == 1 ? request_buffer_read(&buffer, device) : -1;
    if (got > 0)
        keep_init(handover, buffer.at, (size_t)got);
    free(buffer.at);
    return atomic_load(&handover->init_len);
}

/* --- the reply --- */

/* libfuse writes its reply to the session's descriptor, so a pipe takes the place of the device for that call. */
static bool get_reply(struct mount *mount, struct fuse_session *session, struct init_reply *reply)
{
    const struct fuse_buf init = {.size = atomic_load(&mount->handover->init_len), .mem = mount->handover->init};
    int ends[2];
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK))
        return false;
    const int device = fcntl(mount->fuse_fd, F_DUPFD_CLOEXEC, 0);
    bool has_reply = device >= 0 && dup3(ends[1], mount->fuse_fd, O_CLOEXEC) >= 0;
    if (has_reply) {
        fuse_session_process_buf(session, &init);
        has_reply =
            dup3(device, mount->fuse_fd, O_CLOEXEC) >= 0 && read(ends[0], reply, sizeof *reply) == sizeof *reply;
    }
    if (device >= 0)
        close(device);
    close(ends[0]);
    close(ends[1]);
    return has_reply;
}

static unsigned long read_setting(const char *path)
{
    unsigned long value = 0;
    FILE *file = fopen(path, "re");
    if (file && fscanf(file, "%lu", &value) != 1)
        value = 0;
    if (file)
        fclose(file);
    return value;
}

/* If the administrator has set a timeout for all of FUSE, one call that waits longer, such as for a lock, ends the
 * whole mount. A file system may ask for a different timeout, so we ask for the longest. Without that setting there is
 * no timeout. */
static void ask_for_longest_timeout(struct fuse_init_out *out)
{
    const uint16_t longest_s = UINT16_MAX;
    if (!read_setting("/proc/sys/fs/fuse/default_request_timeout"))
        return;
    /* request_timeout, which Debian 12's header does not have, follows max_stack_depth. */
    memcpy((char *)out + offsetof(struct fuse_init_out, flags2) + 8, &longest_s, sizeof longest_s);
    out->flags2 |= REQUEST_TIMEOUT_IN_FLAGS2;
}

/* The reply gets the flags that libfuse cannot express. The kernel ignores it if an earlier worker has answered. */
bool init_answer(struct mount *mount, struct fuse_session *session)
{
    struct init_reply reply;
    if (!init_receive(mount->handover, mount->fuse_fd) || !get_reply(mount, session, &reply))
        return false;
    reply.out.flags |= FUSE_INIT_EXT;
    reply.out.flags2 |= DIRECT_IO_ALLOW_MMAP_IN_FLAGS2;
    if (!mount->read_only) /* The kernel ignores a flag that it has not offered. */
        reply.out.flags2 |= HAS_SYNCFS_IN_FLAGS2;
    ask_for_longest_timeout(&reply.out);
    raw_reply(mount->fuse_fd, reply.header.unique, 0, &reply.out, sizeof reply.out);
    return true;
}
