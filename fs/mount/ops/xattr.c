/* Extended attributes: the user's own, and user.pact.*, ZooKeeper's stat, which can only be read. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>

#include "fs/mount/cache/cache.h"
#include "fs/mount/files/file.h"
#include "fs/mount/ops/access.h"
#include "fs/mount/ops/acl_text.h"
#include "fs/mount/ops/call.h"
#include "fs/mount/ops/hold.h"
#include "fs/mount/ops/ops.h"
#include "fs/mount/ops/rules.h"
#include "fs/mount/view/control_ino.h"
#include "fs/mount/view/inode_attr.h"

#define USER    "user."
#define VIRTUAL "user.pact."

static const struct {
    const char *name;
    size_t at; /* in struct node_stat */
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
#define LOCK_ZXID VIRTUAL "lock_zxid" /* not of the stat, and so after them */
#define ACL       VIRTUAL "acl"       /* listed only where there is one */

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
        if (strcmp(name, virtuals[i].name))
            continue;
        memcpy(&value, (const char *)stat + virtuals[i].at, virtuals[i].size); /* little-endian */
        return (size_t)snprintf(to, 32, "%" PRIu64, value);
    }
    return 0;
}

/* Gets the znode's stat, or returns ERR_NO_XATTR for a control file. It does not check permissions. */
static int find_readable(fuse_req_t req, fuse_ino_t ino, struct node_stat *stat)
{
    struct mount *mount = mount_of(req);
    return control_is(ino) ? ERR_NO_XATTR : mount_stat(mount, znode_of(mount, ino), stat);
}

/* Replies with an xattr of an open file without a name. */
static void get_unnamed(struct mount *mount, fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
    struct xattr *xattr = files_xattr(mount->files, ino, (struct bytes){name, strlen(name)});
    if (xattr)
        reply_xattr(req, xattr->value.at, xattr->value.len, size);
    else
        reply_code(req, ERR_NO_XATTR);
    free(xattr);
}

static void get_acl(struct mount *mount, fuse_req_t req, uint64_t id, size_t size)
{
    const struct node *node = state_node(client_lock(mount->client), id);
    const struct bytes acl = node ? node_acl(node) : (struct bytes){0};
    char *text = acl.len ? acl_text(acl, fuse_req_ctx(req)->uid != 0) : NULL;
    client_unlock(mount->client);
    if (text)
        reply_xattr(req, text, strlen(text), size);
    else
        reply_code(req, ERR_NO_XATTR);
    free(text);
}

static void get_xattr(struct mount *mount, fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
    struct node_stat stat;
    struct bytes value = {0};
    char text[32], *copy = NULL;
    int code = has_prefix(name, USER) ? find_readable(req, ino, &stat) : ERR_NOT_SUPPORTED;
    if (code == ERR_NO_NODE && files_is_unnamed(mount->files, ino, NULL)) {
        get_unnamed(mount, req, ino, name, size);
        return;
    }
    if (code == ERR_OK)
        code = access_check(req, &stat, R_OK);
    if (code != ERR_OK) {
        reply_inode_code(req, code);
        return;
    }
    if (!strcmp(name, ACL)) {
        get_acl(mount, req, stat.id, size);
        return;
    }
    if (has_prefix(name, VIRTUAL)) {
        size_t len = virtual_value(mount, &stat, name, text);
        if (len)
            reply_xattr(req, text, len, size);
        else
            reply_code(req, ERR_NO_XATTR);
        return;
    }
    const struct state *state = client_lock(mount->client);
    const struct node *node = state_node(state, stat.id);
    bool found = node && node_xattr(node, (struct bytes){name, strlen(name)}, &value);
    if (found && (copy = malloc(value.len + 1)))
        memcpy(copy, value.at, value.len);
    client_unlock(mount->client);
    if (copy)
        reply_xattr(req, copy, value.len, size);
    else
        reply_code(req, found ? ERR_TOO_MANY : ERR_NO_XATTR);
    free(copy);
}

static void read_xattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
    struct mount *mount = mount_of(req);
    cache_begin_read(mount->cache); /* a caller that has seen a version must not then get an older size */
    get_xattr(mount, req, ino, name, size);
    cache_end_read(mount->cache);
}

static void read_xattr_held(struct call *call)
{
    read_xattr(call->req, call->parent, call->name, (size_t)call->finish_value);
}

/* A directory's versions change with its names. */
void op_getxattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
    struct mount *mount = mount_of(req);
    uint64_t id = control_is(ino) ? control_id(ino) : znode_of(mount, ino);
    if (control_is(ino) || !has_prefix(name, VIRTUAL) || mount_ghost(mount, req) ||
        !hold_lacks(mount, id, NEED_NAMES)) {
        read_xattr(req, ino, name, size);
        return;
    }
    struct call *call = hold_call(req, read_xattr_held);
    call->parent = ino;
    call->finish_value = (int)size;
    call_set_name(call, name);
    hold_submit(call, id, NEED_NAMES);
}

/* A list of names, each with its NUL, may take LIMIT_XATTRS_BYTES plus room for the virtual names. */
enum { LIST_BYTES = LIMIT_XATTRS_BYTES + 4096 };

/* Writes the names to `to` and returns their length. A symlink, fifo or socket lists none: the kernel lets nobody read
 * its user.* attributes, so programs that copy it would complain. */
static size_t list_names(const struct node *node, char *to)
{
    struct bytes name, value;
    struct node_stat stat;
    size_t len = 0;
    node_stat(node, &stat);
    if (stat.kind == KIND_SYMLINK || stat.special)
        return 0;
    for (size_t i = 0; i <= VIRTUALS + (node_acl(node).len > 0); i++) {
        const char *its = i < VIRTUALS ? virtuals[i].name : i == VIRTUALS ? LOCK_ZXID : ACL;
        memcpy(to + len, its, strlen(its) + 1);
        len += strlen(its) + 1;
    }
    for (size_t i = 0; node_xattr_at(node, i, &name, &value) && len + name.len + 1 <= LIST_BYTES; i++) {
        memcpy(to + len, name.at, name.len);
        to[len + name.len] = 0;
        len += name.len + 1;
    }
    return len;
}

static size_t list_unnamed(struct mount *mount, fuse_ino_t ino, char *to)
{
    struct xattr *xattr;
    size_t len = 0;
    for (size_t i = 0; (xattr = files_xattr_at(mount->files, ino, i)); i++) {
        if (len + xattr->name.len + 1 <= LIST_BYTES) {
            memcpy(to + len, xattr->name.at, xattr->name.len);
            to[len + xattr->name.len] = 0;
            len += xattr->name.len + 1;
        }
        free(xattr);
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
    cache_begin_read(mount->cache);
    const struct state *state = client_lock(mount->client);
    const struct node *node = state_node(state, znode_of(mount, ino));
    size_t len = node ? list_names(node, names) : 0;
    client_unlock(mount->client);
    cache_end_read(mount->cache);
    bool unnamed = !node && files_is_unnamed(mount->files, ino, NULL);
    if (unnamed)
        len = list_unnamed(mount, ino, names);
    if (node || unnamed)
        reply_xattr(req, names, len, size);
    else
        reply_inode_code(req, ERR_NO_NODE);
    free(names);
}

/* Checks that the caller may change an attribute of this name. */
static int check_change(fuse_req_t req, fuse_ino_t ino, const char *name)
{
    struct node_stat stat;
    if (!has_prefix(name, USER))
        return ERR_NOT_SUPPORTED;
    if (!strcmp(name, USER))
        return ERR_INVALID;
    if (has_prefix(name, VIRTUAL) || !strcmp(name, SPECIAL_XATTR) || control_is(ino))
        return ERR_NOT_PERMITTED;
    int code = mount_may_change(req);
    if (code == ERR_OK)
        code = find_readable(req, ino, &stat);
    return code != ERR_OK ? code : access_check(req, &stat, W_OK);
}

/* Returns the error for XATTR_CREATE together with XATTR_REPLACE, which can never both be met. */
static int refuse_both(struct mount *mount, fuse_ino_t ino, struct bytes name)
{
    struct bytes value;
    const struct node *node = state_node(client_lock(mount->client), znode_of(mount, ino));
    bool found = node && node_xattr(node, name, &value);
    client_unlock(mount->client);
    struct xattr *own = files_xattr(mount->files, ino, name);
    found |= own != NULL;
    free(own);
    return found ? ERR_EXISTS : ERR_NO_XATTR;
}

static void reply_changed(fuse_req_t req, uint64_t id, int code)
{
    struct node_stat found;
    if (code == ERR_NO_NODE && mount_came_late(req, id, &found))
        code = ERR_OK;
    reply_inode_code(req, code);
}

static void finish_change(struct call *call, const struct result *result)
{
    reply_changed(call->req, call->stat.id, result->code);
}

static void submit_xattr(fuse_req_t req, uint64_t id, const struct request *request)
{
    struct call *call = call_new(req, finish_change);
    call->stat.id = id;
    call_submit(call, request);
}

/* An open file without a name keeps its xattrs on this mount only. */
void op_setxattr(fuse_req_t req, fuse_ino_t ino, const char *name, const char *value, size_t size, int flags)
{
    struct mount *mount = mount_of(req);
    struct request request = {
        .kind = OP_SET_XATTR,
        .xattr = {.at = {.id = znode_of(mount, ino)},
                  .name = {name, strlen(name)},
                  .value = {value, size},
                  .flag = flags & XATTR_CREATE    ? XATTR_MUST_CREATE
                          : flags & XATTR_REPLACE ? XATTR_MUST_REPLACE
                                                  : XATTR_ANY},
    };
    int code = check_change(req, ino, name);
    bool unnamed = code == ERR_NO_NODE && files_is_unnamed(mount->files, ino, NULL);
    if ((code == ERR_OK || unnamed) && (flags & XATTR_CREATE) && (flags & XATTR_REPLACE))
        code = refuse_both(mount, ino, request.xattr.name);
    else if (unnamed)
        code = files_set_xattr(mount->files, ino, &request.xattr);
    if (code != ERR_OK || unnamed)
        reply_changed(req, znode_of(mount, ino), code);
    else
        submit_xattr(req, znode_of(mount, ino), &request);
}

void op_removexattr(fuse_req_t req, fuse_ino_t ino, const char *name)
{
    struct mount *mount = mount_of(req);
    struct request request = {.kind = OP_REMOVE_XATTR,
                              .xattr = {.at = {.id = znode_of(mount, ino)}, .name = {name, strlen(name)}}};
    int code = check_change(req, ino, name);
    bool unnamed = code == ERR_NO_NODE && files_is_unnamed(mount->files, ino, NULL);
    if (unnamed)
        code = files_remove_xattr(mount->files, ino, request.xattr.name);
    if (code != ERR_OK || unnamed)
        reply_changed(req, znode_of(mount, ino), code);
    else
        submit_xattr(req, znode_of(mount, ino), &request);
}
