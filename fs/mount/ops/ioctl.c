/* IOCTL: only KEEP_IOCTL exists. */
#include <errno.h>

#include "fs/client/text/keep_ioctl.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/ops/common/rules.h"
#include "fs/mount/ops/ops.h"
#include "fs/mount/processes/fence.h"
#include "fs/mount/processes/owner_keep.h"

static int keep_directory(fuse_req_t req, struct handle *handle)
{
    struct mount *mount = handle->mount;
    if (handle_is_marked(handle, HANDOVER_KEEPS))
        return ERR_OK;
    const uint64_t session = atomic_load(&mount->own_session);
    int code = handle_lost(handle) ? ERR_SESSION_EXPIRED : mount_may_change(req);
    if (code == ERR_OK)
        code = owners_keep(mount, handle->left);
    if (code != ERR_OK)
        return code;
    if (atomic_load(&mount->own_session) != session) { /* The loss may have missed the marks. */
        handle_lose_lock(handle);
        return ERR_SESSION_EXPIRED;
    }
    fence_sees(mount, fuse_req_ctx(req)->pid);
    files_locked(mount, handle->mode.opener, true); /* The job's input may have been opened before its turn. */
    return ERR_OK;
}

void op_ioctl(fuse_req_t req, fuse_ino_t ino, unsigned command, void *arg, struct fuse_file_info *fi, unsigned flags,
              const void *in, size_t in_len, size_t out_len)
{
    (void)arg, (void)flags, (void)in, (void)in_len, (void)out_len;
    const bool is_data = control_is(ino) && control_kind(ino) == CONTROL_DATA && !(fi->fh & GHOST_FH);
    struct handle *handle = command == KEEP_IOCTL && is_data ? handle_lock(mount_of(req), fi->fh) : NULL;
    if (!handle) {
        send_reply_err(req, ENOSYS);
        return;
    }
    const int code = handle->ino == ino ? keep_directory(req, handle) : ERR_INVALID;
    handle_unlock(handle);
    if (code == ERR_OK)
        send_reply_ioctl(req, 0, NULL, 0);
    else
        reply_code(req, code);
}
