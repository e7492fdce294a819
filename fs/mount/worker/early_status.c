#include "fs/mount/worker/early_status.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/handover.h"
#include "fs/mount/control/metrics.h"
#include "fs/mount/processes/inquiry.h"
#include "fs/mount/worker/raw_reply.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"

static bool is_early_inode(uint64_t nodeid, enum control kind)
{
    return nodeid == control_ino(kind, 0);
}

/* The caller frees the text. */
static char *waiting_text(enum control kind)
{
    return kind == CONTROL_METRICS ? metrics_without_tree()
                                   : mem_text("session 0x0\nstate connecting\nstale 1\nrelease " PACT_VERSION "\n");
}

static struct fuse_attr early_attr(enum control kind)
{
    struct fuse_attr attr = {
        .ino = control_ino(kind, 0), .mode = S_IFDIR | 0555, .nlink = 1, .uid = geteuid(), .gid = getegid()};
    if (kind != CONTROL_DIRECTORY) {
        char *text = waiting_text(kind);
        attr.mode = S_IFREG | 0444;
        attr.size = strlen(text);
        free(text);
    }
    return attr;
}

static void reply_early_attr(int device, const struct fuse_in_header *in)
{
    struct fuse_attr_out out = {.attr = early_attr(control_kind(in->nodeid))};
    raw_reply(device, in->unique, 0, &out, sizeof out);
}

static enum control find_early_name(const struct fuse_in_header *in)
{
    const char *name = in->opcode == FUSE_LOOKUP ? (const char *)(in + 1) : "";
    if (in->nodeid == FUSE_ROOT_ID)
        return strcmp(name, CONTROL_NAME) == 0 ? CONTROL_DIRECTORY : CONTROL_NONE;
    if (strcmp(name, control_file_name(CONTROL_SESSION)) == 0)
        return CONTROL_SESSION;
    return strcmp(name, control_file_name(CONTROL_METRICS)) == 0 ? CONTROL_METRICS : CONTROL_NONE;
}

bool early_status_is_named(const struct fuse_in_header *in)
{
    return find_early_name(in) != CONTROL_NONE;
}

/* Other calls wait for the real inode. A watch on an early inode would never get an event. */
static bool opens_or_stats(pid_t tid)
{
    int flags;
    return inquire_opens(tid, &flags) != ANSWER_NO || inquire_reads_attributes(tid) != ANSWER_NO;
}

bool early_status_look_up(int device, const struct fuse_in_header *in)
{
    if (in->opcode == FUSE_GETATTR && is_early_inode(in->nodeid, CONTROL_DIRECTORY)) {
        reply_early_attr(device, in);
        return true;
    }
    const enum control kind = find_early_name(in);
    if (kind == CONTROL_NONE || !opens_or_stats((pid_t)in->pid))
        return false;
    struct fuse_entry_out out = {.nodeid = control_ino(kind, 0), .attr = early_attr(kind)};
    raw_reply(device, in->unique, 0, &out, sizeof out);
    return true;
}

static void open_early_file(int device, const struct fuse_in_header *in)
{
    struct fuse_open_out out = {.open_flags = FOPEN_DIRECT_IO};
    const bool writes = ((const struct fuse_open_in *)(in + 1))->flags & (O_ACCMODE | O_TRUNC);
    raw_reply(device, in->unique, writes ? EACCES : 0, &out, writes ? 0 : sizeof out);
}

static void read_early_file(int device, const struct fuse_in_header *in)
{
    const struct fuse_read_in *wanted = (const struct fuse_read_in *)(in + 1);
    char *text = waiting_text(control_kind(in->nodeid));
    char *from = text + number_min(wanted->offset, strlen(text));
    raw_reply(device, in->unique, 0, from, strnlen(from, wanted->size));
    free(text);
}

/* ENOSYS holds for the whole mount, so only the requests that no file of the mount supports may get it. */
static int early_result(uint32_t opcode)
{
    switch (opcode) {
    case FUSE_ACCESS:
    case FUSE_FLUSH:
    case FUSE_FSYNC:
    case FUSE_RELEASE:
        return 0;
    case FUSE_IOCTL:
        return ENOTTY;
    case FUSE_LSEEK:
    case FUSE_POLL:
    case REQUEST_STATX:
        return ENOSYS;
    default:
        return EOPNOTSUPP;
    }
}

void early_status_redirect(const struct mount *mount, struct fuse_in_header *in)
{
    if (is_early_inode(in->nodeid, CONTROL_DIRECTORY) && !atomic_load(&mount->handover->early))
        in->nodeid = control_ino(CONTROL_DIRECTORY, mount->root);
}

bool early_status_serve(const struct mount *mount, int device, struct fuse_in_header *in)
{
    if (in->opcode == FUSE_FORGET || in->opcode == FUSE_STATFS)
        return false;
    early_status_redirect(mount, in);
    if (!is_early_inode(in->nodeid, CONTROL_SESSION) && !is_early_inode(in->nodeid, CONTROL_METRICS))
        return false;
    if (in->opcode == FUSE_GETATTR)
        reply_early_attr(device, in);
    else if (in->opcode == FUSE_OPEN)
        open_early_file(device, in);
    else if (in->opcode == FUSE_READ)
        read_early_file(device, in);
    else
        raw_reply(device, in->unique, early_result(in->opcode), NULL, 0);
    return true;
}
