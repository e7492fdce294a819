#include "fs/mount/ops/unnamed.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/base/request_id.h"
#include "fs/mount/base/unnamed.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/cache/inode_nodeid.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/locks/lock_unnamed.h"
#include "fs/mount/ops/common/access.h"
#include "fs/mount/ops/common/rules.h"
#include "fs/mount/ops/create.h"
#include "fs/mount/ops/ops.h"
#include "fs/mount/processes/author.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

/* --- open(O_TMPFILE) --- */

/* Checks that the caller may create files in a directory, and sets *gid to the group that they get. */
static int judge_directory(fuse_req_t req, fuse_ino_t ino, gid_t *gid)
{
    struct mount *mount = mount_of(req);
    struct node_stat directory;
    int code = control_is(ino) ? ERR_NOT_PERMITTED : mount_may_change(req);
    if (code == ERR_OK)
        code = mount_stat(mount, znode_of(mount, ino), &directory);
    if (code != ERR_OK)
        return code;
    *gid = directory.mode & S_ISGID ? directory.gid : fuse_req_ctx(req)->gid;
    return access_check(req, &directory, W_OK | X_OK);
}

void unnamed_create(fuse_req_t req, fuse_ino_t parent, mode_t mode, const struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    struct fuse_file_info opened = *fi;
    struct fuse_entry_param entry = {.ino = unnamed_new(mount->handover)};
    const int64_t now_ns = clock_wall_ns();
    struct node_stat stat = {.id = entry.ino,
                             .kind = KIND_FILE,
                             .mode = mode & 07777,
                             .uid = fuse_req_ctx(req)->uid,
                             .atime_ns = now_ns,
                             .mtime_ns = now_ns,
                             .ctime_ns = now_ns};
    int code = judge_directory(req, parent, &stat.gid);
    if (code == ERR_OK)
        code = io_open_unnamed(req, entry.ino, &opened);
    if (code != ERR_OK) {
        reply_code(req, code);
        return;
    }
    inode_entry(mount, &stat, &entry);
    entry.attr.st_nlink = 0;
    if (!inode_reply(req, &entry, &opened))
        io_close(mount, opened.fh);
}

/* --- linkat(2) --- */

static void ignore_result(void *arg, const struct result *result)
{
    (void)arg;
    (void)result;
}

/* Writes what was committed while the file was being linked: the new znode has only the earlier content. */
static void write_rest(fuse_req_t req, uint64_t id, const struct data *last)
{
    const size_t size = data_size(last);
    char *bytes = mem_alloc(size + 1);
    const struct edit edits[] = {{.kind = EDIT_TRUNCATE},
                                 {.kind = EDIT_PUT, .data = {bytes, data_read(last, 0, bytes, size)}}};
    const struct request request = {
        .kind = OP_WRITE,
        .write = {.at = {.id = id}, .version = NO_VERSION_CHECK, .edits = edits, .count = size ? 2 : 1}};
    client_submit_on(mount_of(req)->client, &request, &(struct client_terms){.author = author_of(req)}, ignore_result,
                     NULL);
    free(bytes);
}

/* The kernel keeps the directory locked until the reply, so no local process has opened the file by name yet. */
static void finish_naming(struct call *call, const struct result *result)
{
    struct mount *mount = call->mount;
    const struct creation *made = call->copy;
    const fuse_ino_t ino = call->ino;
    struct data *last = NULL;
    if (result->code == ERR_OK && unnamed_name(mount->locks, ino, result->id, &last)) {
        inodes_set_named(mount->inodes, ino, result->id);
        if (last != made->linked)
            write_rest(call->req, result->id, last);
    }
    data_unref(last);
    data_unref(made->linked);
    create_finish(call, result);
}

/* Fills `ops` with the operations that turn an open file into a znode, and returns their number. `ops` has room for 2
 * plus one per xattr. */
static size_t describe(const struct op_create *create, const struct stat *attr, struct bytes xattrs,
                       struct request *ops)
{
    size_t count = 0;
    ops[count++] = (struct request){.kind = OP_CREATE, .create = *create};
    if (create->lifetime.sequential) /* later operations need the name, whose number is not known yet */
        return count;
    ops[count++] = (struct request){.kind = OP_SET_ATTR,
                                    .set_attr = {.at = create->at,
                                                 .aversion = NO_VERSION_CHECK,
                                                 .mask = ATTR_ATIME | ATTR_MTIME,
                                                 .atime_ns = inode_ns(attr->st_atim),
                                                 .mtime_ns = inode_ns(attr->st_mtim)}};
    for (struct bytes name, value; xattr_next(&xattrs, &name, &value);)
        ops[count++] =
            (struct request){.kind = OP_SET_XATTR, .xattr = {.at = create->at, .name = name, .value = value}};
    return count;
}

static size_t count_xattrs(struct bytes packed)
{
    size_t count = 0;
    for (struct bytes name, value; xattr_next(&packed, &name, &value);)
        count++;
    return count;
}

static void submit_naming(struct call *call, const struct trail *trail, const struct op_create *create,
                          const struct stat *attr)
{
    struct node_stat stat;
    struct xattrs xattrs;
    inode_xattrs(call->mount, call->ino, &stat, &xattrs);
    struct request *ops = mem_alloc((2 + count_xattrs(xattrs.packed)) * sizeof *ops);
    size_t count = describe(create, attr, xattrs.packed, ops);
    path_check_submit(call, trail, ops, count);
    xattrs_free(&xattrs);
    free(ops);
}

/* Returns true, and replies, if the kernel resent a link that the previous worker had carried out. The unnamed file
 * itself was lost with that worker. */
static bool is_named_already(fuse_req_t req, fuse_ino_t ino)
{
    struct result result;
    if (!request_resumed(mount_of(req), request_unique(), &result))
        return false;
    struct call *call = create_call(req, "", &(struct making){0}, &(struct op_create){0}, finish_naming);
    call->ino = ino;
    call_submit(call, &(struct request){.kind = OP_MULTI});
    return true;
}

void unnamed_link(fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *name)
{
    struct mount *mount = mount_of(req);
    struct making making = {.kind = KIND_FILE};
    struct op_create create;
    struct data *data = NULL;
    struct stat attr;
    if (!path_check_begin(req, parent, &making.trail))
        return;
    if (!inode_remains(mount, ino, &attr) || !files_is_unnamed(mount->files, ino, &data)) {
        if (!is_named_already(req, ino))
            reply_code(req, ERR_SESSION_EXPIRED);
        return;
    }
    char *bytes = mem_alloc(data_size(data) + 1);
    making.data = (struct bytes){bytes, data_read(data, 0, bytes, data_size(data))};
    int code = create_prepare(req, parent, name, &making, &create);
    if (code != ERR_OK) {
        reply_code(req, code);
        data_unref(data);
    } else {
        create.mode = attr.st_mode & 07777;
        create.uid = attr.st_uid;
        create.gid = attr.st_gid;
        struct call *call = create_call(req, name, &making, &create, finish_naming);
        call->ino = ino;
        struct creation *made = call->copy;
        made->linked = data;
        submit_naming(call, &making.trail, &create, &attr);
    }
    free(bytes);
}
