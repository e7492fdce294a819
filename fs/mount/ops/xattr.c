/* Extended attributes: the user's own, and the read-only user.pact.* attributes that show ZooKeeper's stat. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>

#include "fs/client/text/lease_text.h"
#include "fs/client/text/timeout_mark.h"
#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/base/unnamed.h"
#include "fs/mount/cache/cache.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/ops/common/access.h"
#include "fs/mount/ops/common/acl_text.h"
#include "fs/mount/ops/common/by_path.h"
#include "fs/mount/ops/common/call.h"
#include "fs/mount/ops/common/pause.h"
#include "fs/mount/ops/common/rules.h"
#include "fs/mount/ops/common/subscribe.h"
#include "fs/mount/ops/ops.h"
#include "fs/mount/processes/fence.h"
#include "fs/mount/versions/versions.h"
#include "proto/base/memory.h"

#define USER    "user."
#define VIRTUAL "user.pact."

static const struct {
    const char *name;
    size_t at; /* The offset in struct node_stat. */
    size_t size;
} virtuals[] = {
#define FIELD(name, field)                                                                                             \
    {                                                                                                                  \
        VIRTUAL name, offsetof(struct node_stat, field), sizeof(((struct node_stat *)0)->field)                        \
    }
    FIELD("version", version),
    FIELD("cversion", cversion),
    FIELD("aversion", aversion),
    FIELD("czxid", czxid),
    FIELD("mzxid", mzxid),
    FIELD("pzxid", pzxid),
    FIELD("ephemeral_owner", ephemeral_owner),
    FIELD("id", id),
};
enum { VIRTUALS = sizeof virtuals / sizeof *virtuals };
#define LOCK_ZXID VIRTUAL "lock_zxid" /* It is not in the stat, so it is not in the table. */
#define ACL       VIRTUAL "acl"       /* It is listed only for a znode that has an ACL. */

static bool has_prefix(const char *name, const char *prefix)
{
    return !strncmp(name, prefix, strlen(prefix));
}

/* Formats a virtual attribute as decimal text. Returns its length, or 0 if there is no such attribute. */
static size_t virtual_value(struct mount *mount, const struct node_stat *stat, const char *name, char to[32])
{
    if (!strcmp(name, LOCK_ZXID)) {
        uint64_t zxid = state_lock_zxid(client_lock(mount->client), stat->id);
        client_unlock(mount->client);
        return (size_t)snprintf(to, 32, "%" PRIu64, zxid);
    }
    for (size_t i = 0; i < VIRTUALS; i++) {
        uint64_t value = 0;
        if (strcmp(name, virtuals[i].name) != 0)
            continue;
        memcpy(&value, (const char *)stat + virtuals[i].at, virtuals[i].size); /* This assumes a little-endian host. */
        return (size_t)snprintf(to, 32, "%" PRIu64, value);
    }
    return 0;
}

static void reply_value(fuse_req_t req, const struct node_stat *stat, const struct xattrs *xattrs, const char *name,
                        size_t size)
{
    struct bytes value = {0};
    char number[32], *acl = NULL;
    bool found;
    if (!strcmp(name, ACL)) {
        acl = xattrs->acl.len ? acl_text(xattrs->acl, fuse_req_ctx(req)->uid != 0) : NULL;
        value = (struct bytes){acl, acl ? strlen(acl) : 0};
        found = acl;
    } else if (has_prefix(name, VIRTUAL)) {
        value = (struct bytes){number, virtual_value(mount_of(req), stat, name, number)};
        found = value.len > 0 && !unnamed_is(stat->id);
    } else {
        found = xattr_find(xattrs->packed, (struct bytes){name, strlen(name)}, &value);
    }
    if (found)
        reply_xattr(req, value.at, value.len, size);
    else
        reply_code(req, ERR_NO_XATTR);
    free(acl);
}

/* A version keeps the attributes that it had, so user.pact.version describes the content that its reader gets. */
static int xattrs_of(struct mount *mount, fuse_ino_t ino, struct node_stat *stat, struct xattrs *xattrs)
{
    return version_is(ino) ? versions_xattrs(mount->versions, ino, stat, xattrs)
                           : inode_xattrs(mount, znode_of(mount, ino), stat, xattrs);
}

static void reply_lease(fuse_req_t req, fuse_ino_t ino, size_t size)
{
    struct mount *mount = mount_of(req);
    struct client_info info;
    struct node_stat stat;
    char text[LEASE_TEXT_BYTES];
    mount_info(mount, &info);
    const bool is_lost = info.state == CLIENT_EXPIRED || fence_check(req) != ERR_OK;
    struct lease lease = {.remaining_ms = is_lost || info.remaining_ms < 0 ? 0 : (uint32_t)info.remaining_ms,
                          .timeout_ms = info.session_timeout_ms};
    memcpy(lease.cluster, info.cluster, sizeof lease.cluster);
    if (!is_lost && !version_is(ino) &&
        mount_stat(mount, control_is(ino) ? control_id(ino) : znode_of(mount, ino), &stat) != ERR_OK)
        reply_code(req, ERR_NO_NODE);
    else
        reply_xattr(req, text, lease_format(&lease, text), size);
}

static void reply_timeout_mark(fuse_req_t req, size_t size)
{
    char text[sizeof "18446744073709551615"];
    const int len = snprintf(text, sizeof text, "%" PRIu64, atomic_load(&mount_of(req)->timeout_mark));
    reply_xattr(req, text, (size_t)len, size);
}

static void get_xattr(struct mount *mount, fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
    struct node_stat stat;
    struct xattrs xattrs;
    int code = xattrs_of(mount, ino, &stat, &xattrs);
    if (code == ERR_OK)
        code = access_check(req, &stat, R_OK);
    if (code == ERR_OK)
        reply_value(req, &stat, &xattrs, name, size);
    else
        reply_inode_code(req, code);
    xattrs_free(&xattrs);
}

static void read_xattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
    struct mount *mount = mount_of(req);
    cache_begin_read(mount->cache); /* a caller that has seen a version must not then get an older size */
    get_xattr(mount, req, ino, name, size);
    cache_end_read(mount->cache);
}

struct xattr_request {
    size_t size;
    char name[];
};

static void read_xattr_held(struct call *call)
{
    const struct xattr_request *request = call->copy;
    read_xattr(call->req, call->ino, request->name, request->size);
}

/* A directory's versions change with its names, so the view must have the names first. */
void op_getxattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
    struct mount *mount = mount_of(req);
    uint64_t id = control_is(ino) ? control_id(ino) : znode_of(mount, ino);
    if (!strcmp(name, LEASE_XATTR)) {
        reply_lease(req, ino, size);
        return;
    }
    if (!strcmp(name, TIMEOUT_MARK_XATTR)) {
        reply_timeout_mark(req, size);
        return;
    }
    /* The kernel asks for security.capability at each truncation, and that answer must not wait for the gate. */
    if (!has_prefix(name, USER) || control_is(ino)) {
        reply_code(req, has_prefix(name, USER) ? ERR_NO_XATTR : ERR_NOT_SUPPORTED);
        return;
    }
    if (!has_prefix(name, VIRTUAL) || mount_ghost(mount, req) || !view_lacks(mount, id, NEED_NAMES)) {
        read_xattr(req, ino, name, size);
        return;
    }
    struct call *call = subscribe_call(req, read_xattr_held);
    const size_t name_size = strlen(name) + 1;
    struct xattr_request *request = call->copy = mem_alloc(sizeof *request + name_size);
    request->size = size;
    memcpy(request->name, name, name_size);
    call->ino = ino;
    subscribe_submit(call, id, NEED_NAMES);
}

/* A list of names, each with its NUL, may take LIMIT_XATTRS_BYTES plus room for the virtual names. */
enum { LIST_BYTES = LIMIT_XATTRS_BYTES + 4096 };

/* Writes the names to `to` and returns their length. A symlink, fifo or socket lists none: the kernel lets nobody read
 * its user.* attributes, so programs that copy it would complain. A file without a name lists only the user's. */
static size_t list_names(const struct node_stat *stat, const struct xattrs *xattrs, char *to)
{
    struct bytes packed = xattrs->packed, name, value;
    size_t len = 0;
    if (stat->kind == KIND_SYMLINK || stat->special)
        return 0;
    for (size_t i = 0; stat->names && i <= VIRTUALS + (xattrs->acl.len > 0); i++) {
        const char *its = i < VIRTUALS ? virtuals[i].name : i == VIRTUALS ? LOCK_ZXID : ACL;
        memcpy(to + len, its, strlen(its) + 1);
        len += strlen(its) + 1;
    }
    while (xattr_next(&packed, &name, &value) && len + name.len + 1 <= LIST_BYTES) {
        memcpy(to + len, name.at, name.len);
        to[len + name.len] = 0;
        len += name.len + 1;
    }
    return len;
}

void op_listxattr(fuse_req_t req, fuse_ino_t ino, size_t size)
{
    struct mount *mount = mount_of(req);
    if (control_is(ino)) {
        reply_xattr(req, "", 0, size);
        return;
    }
    char *names = malloc(LIST_BYTES);
    if (!names) {
        reply_code(req, ERR_TOO_MANY);
        return;
    }
    struct node_stat stat;
    struct xattrs xattrs;
    cache_begin_read(mount->cache);
    const int code = xattrs_of(mount, ino, &stat, &xattrs);
    cache_end_read(mount->cache);
    if (code == ERR_OK)
        reply_xattr(req, names, list_names(&stat, &xattrs, names), size);
    else
        reply_inode_code(req, code);
    xattrs_free(&xattrs);
    free(names);
}

/* Checks that an attribute of this name can be changed. */
static int check_name(fuse_ino_t ino, const char *name)
{
    if (!has_prefix(name, USER))
        return ERR_NOT_SUPPORTED;
    if (!strcmp(name, USER))
        return ERR_INVALID;
    if (!strcmp(name, SPECIAL_XATTR) || control_is(ino))
        return ERR_NOT_PERMITTED;
    return ERR_OK;
}

static int check_caller(fuse_req_t req, uint64_t id)
{
    struct node_stat stat;
    int code = mount_may_change(req);
    if (code != ERR_OK || inode_stat(mount_of(req), id, &stat) != ERR_OK)
        return code; /* The replicas will say that the znode is gone. */
    return access_check(req, &stat, W_OK);
}

/* Returns the error for XATTR_CREATE together with XATTR_REPLACE, which can never both be met. */
static int refuse_both(fuse_req_t req, uint64_t id, struct bytes name)
{
    struct mount *mount = mount_of(req);
    const int code = check_caller(req, id);
    if (code != ERR_OK)
        return code;
    struct node_stat stat;
    struct xattrs xattrs;
    struct bytes value;
    inode_xattrs(mount, id, &stat, &xattrs);
    const bool found = xattr_find(xattrs.packed, name, &value);
    xattrs_free(&xattrs);
    return found ? ERR_EXISTS : ERR_NO_XATTR;
}

/* A file without a name keeps its xattrs on this mount only. */
static void finish_change(fuse_req_t req, const struct node_change *change, int code)
{
    const struct request *op = change->ops;
    if (change->gone)
        code = inodes_change_xattr(mount_of(req)->inodes, change->id, &op->xattr, op->kind == OP_REMOVE_XATTR);
    reply_inode_code(req, code);
}

static void submit_after_pause(struct call *call, const struct result *result);

/* Takes over the change. */
static void submit_when_connected(fuse_req_t req, struct node_change *change)
{
    if (change->is_patient && pause_is_due(req, PAUSE_THROUGHOUT)) {
        struct call *call = call_new(req, submit_after_pause);
        call->arg = change;
        pause_await(call, PAUSE_THROUGHOUT);
        return;
    }
    const int code = check_caller(req, change->id);
    if (code == ERR_OK) {
        by_path_submit(req, change);
        return;
    }
    free(change);
    reply_code(req, code);
}

static void submit_after_pause(struct call *call, const struct result *result)
{
    if (result->code == ERR_OK) {
        submit_when_connected(call->req, call->arg);
        return;
    }
    free(call->arg);
    reply_code(call->req, result->code);
}

/* Copies the name and the value, which the kernel's request only lends. */
static void submit_xattr(fuse_req_t req, enum op_kind kind, struct op_xattr op, enum retry retry)
{
    struct node_change *change = by_path_new(req, op.at.id, retry, op.name.len + op.value.len);
    op.name.at = memcpy(change->room, op.name.at, op.name.len);
    if (op.value.len)
        op.value.at = memcpy(change->room + op.name.len, op.value.at, op.value.len);
    change->ops[change->count++] = (struct request){.kind = kind, .xattr = op};
    change->finish = finish_change;
    change->is_patient = pause_suits_attributes(mount_of(req), change->id);
    submit_when_connected(req, change);
}

/* Programs that copy all attributes set and remove user.pact.* too. Such a call changes nothing, and succeeds for a
 * caller who may change the file's other attributes. */
static void ignore_change(fuse_req_t req, fuse_ino_t ino)
{
    struct mount *mount = mount_of(req);
    struct node_stat stat;
    int code = mount->read_only ? ERR_READ_ONLY : ERR_OK;
    if (code == ERR_OK && mount_stat(mount, znode_of(mount, ino), &stat) == ERR_OK)
        code = access_check(req, &stat, W_OK);
    reply_code(req, code);
}

static void change_xattr(fuse_req_t req, fuse_ino_t ino, enum op_kind kind, const char *name, struct bytes value,
                         int flags)
{
    struct mount *mount = mount_of(req);
    const struct op_xattr op = {.at = {.id = znode_of(mount, ino)},
                                .name = bytes_of_text(name),
                                .value = value,
                                .flag = flags & XATTR_CREATE    ? XATTR_MUST_CREATE
                                        : flags & XATTR_REPLACE ? XATTR_MUST_REPLACE
                                                                : XATTR_ANY};
    const enum retry retry = retry_take(req, op.at.id);
    if (has_prefix(name, VIRTUAL)) {
        ignore_change(req, ino);
        return;
    }
    int code = check_name(ino, name);
    if (code == ERR_OK && (flags & XATTR_CREATE) && (flags & XATTR_REPLACE))
        code = refuse_both(req, op.at.id, op.name);
    if (code == ERR_OK)
        submit_xattr(req, kind, op, retry);
    else
        reply_code(req, code);
}

void op_setxattr(fuse_req_t req, fuse_ino_t ino, const char *name, const char *value, size_t size, int flags)
{
    change_xattr(req, ino, OP_SET_XATTR, name, (struct bytes){value, size}, flags);
}

void op_removexattr(fuse_req_t req, fuse_ino_t ino, const char *name)
{
    change_xattr(req, ino, OP_REMOVE_XATTR, name, (struct bytes){0}, 0);
}
