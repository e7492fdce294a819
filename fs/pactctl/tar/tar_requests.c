/* Builds the requests that create the znodes of an archive, with their original versions, counters and times. A
 * directory gets its times and its quota after all its content has been created. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/tar/tar.h"
#include "proto/base/memory.h"

enum { NEW_TOP_MODE = 0755, OWNER_MAY_ALL = 0700 };

void tar_place(struct tar *tar, const char *below)
{
    while (below[0] == '/' && below[1] == '/')
        below++;
    tar->below = below;
    for (size_t i = 0; i < tar->count; i++) {
        struct tar_znode *znode = &tar->list[i];
        const char *slash = *znode->path != '\0' || *below == '\0' ? "/" : "";
        free(znode->place);
        znode->place = mem_format("%s%s%s", below, slash, znode->path);
    }
}

static struct where from_root(const char *place)
{
    return (struct where){ROOT_ID, bytes_of_text(place + (*place == '/'))};
}

/* Sets znode->at. A path that is too long for a request is named from its directory, which was located before. */
static int locate(struct tar *tar, const struct tar_maker *maker, struct tar_znode *znode)
{
    const char *slash = strrchr(znode->path, '/');
    znode->at = from_root(znode->place);
    znode->id = 0;
    if (znode->at.path.len <= LIMIT_PATH_BYTES || *znode->path == '\0')
        return 0;
    znode->at.path = bytes_of_text(slash != NULL ? slash + 1 : znode->path);
    if (slash == NULL)
        return maker->find(maker->arg, tar->below, from_root(tar->below), &znode->at.id);
    struct tar_znode *parent = tar_find(tar, znode->path, (size_t)(slash - znode->path));
    const int code = parent->id == 0 ? maker->find(maker->arg, parent->place, parent->at, &parent->id) : 0;
    znode->at.id = parent->id;
    return code;
}

static int give(const struct tar_maker *maker, const struct tar_znode *znode, const struct request *request,
                size_t bytes)
{
    return maker->take(maker->arg, znode->place, request, bytes + znode->at.path.len);
}

static bool needs_attributes(const struct tar_znode *znode)
{
    return znode->stat.kind == KIND_DIRECTORY || znode->stat.any_kind || znode->stat.atime_ns != znode->stat.mtime_ns;
}

static uint32_t smaller(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

struct op_create tar_create_operation(const struct tar_znode *znode, struct where at)
{
    const struct node_stat *stat = &znode->stat;
    return (struct op_create){.at = at,
                              .kind = stat->any_kind ? KIND_DIRECTORY : stat->kind,
                              .any_kind = stat->any_kind,
                              .no_data = stat->no_data,
                              .mode = stat->mode | (stat->kind == KIND_DIRECTORY ? OWNER_MAY_ALL : 0),
                              .uid = stat->uid,
                              .gid = stat->gid,
                              .lifetime = {.container = stat->container, .ttl_ms = stat->ttl_ms},
                              .data = znode->data,
                              .acl = znode->acl};
}

/* Later requests increase aversion and cversion, so the restored values are lower by that much. A directory gets its
 * mode at the end, since a key that acts as its owner could not fill one that is read-only. */
static struct request restore_of(const struct tar_znode *znode, bool replaces)
{
    const struct node_stat *stat = &znode->stat;
    struct request request = {.kind = OP_RESTORE};
    request.restore = (struct op_restore){.create = tar_create_operation(znode, znode->at),
                                          .replace = replaces,
                                          .version = stat->version,
                                          .aversion = stat->aversion - needs_attributes(znode),
                                          .cversion = stat->cversion - smaller(stat->cversion, znode->counted),
                                          .sequence = stat->sequence,
                                          .btime_ns = stat->btime_ns,
                                          .data_mtime_ns = stat->data_mtime_ns};
    return request;
}

struct request tar_attributes_request(struct where at, const struct node_stat *stat)
{
    const struct op_set_attr op = {.at = at,
                                   .aversion = NO_VERSION_CHECK,
                                   .mask = ATTR_MODE | ATTR_UID | ATTR_GID | ATTR_MTIME | ATTR_ATIME,
                                   .mode = stat->mode,
                                   .uid = stat->uid,
                                   .gid = stat->gid,
                                   .atime_ns = stat->atime_ns,
                                   .mtime_ns = stat->mtime_ns};
    return (struct request){.kind = OP_SET_ATTR, .set_attr = op};
}

static int make_attributes(const struct tar_maker *maker, const struct tar_znode *znode)
{
    const struct request request = tar_attributes_request(znode->at, &znode->stat);
    return give(maker, znode, &request, 0);
}

/* Creates a znode with its extended attributes. end_directory later sets the rest of a directory's properties. */
static int make_znode(const struct tar_maker *maker, const struct tar_znode *znode)
{
    const struct request request = restore_of(znode, *znode->path == '\0' && maker->top_is_there);
    int code = give(maker, znode, &request, znode->data.len + znode->acl.len);
    for (size_t i = 0; i < znode->xattr_count && code == 0; i++) {
        const struct tar_xattr *xattr = &znode->xattrs[i];
        const struct op_xattr op = {.at = znode->at, .name = {xattr->name, strlen(xattr->name)}, .value = xattr->value};
        code = give(maker, znode, &(struct request){.kind = OP_SET_XATTR, .xattr = op}, op.name.len + op.value.len);
    }
    return code == 0 && znode->stat.kind != KIND_DIRECTORY && needs_attributes(znode) ? make_attributes(maker, znode)
                                                                                      : code;
}

static int make_link(const struct tar_maker *maker, const struct tar *tar, const struct tar_znode *znode)
{
    const struct op_link op = {.of = tar_first_name(tar, znode)->at, .at = znode->at};
    return give(maker, znode, &(struct request){.kind = OP_LINK, .link = op}, op.of.path.len);
}

static int end_directory(const struct tar_maker *maker, const struct tar_znode *znode)
{
    int code = 0;
    const struct where at = znode->at;
    const struct op_set_quota quota = {at, znode->stat.max_bytes, znode->stat.max_nodes};
    /* A key may not set the quota of the directory that it was granted, but it may restore its own export there. */
    const bool is_set =
        *znode->path == '\0' && quota.max_bytes == maker->top_max_bytes && quota.max_nodes == maker->top_max_nodes;
    if (znode->policy.len > 0)
        code = give(maker, znode, &(struct request){.kind = OP_SET_POLICY, .set_policy = {at, znode->policy}},
                    znode->policy.len);
    if (code == 0 && !is_set && (quota.max_bytes > 0 || quota.max_nodes > 0))
        code = give(maker, znode, &(struct request){.kind = OP_SET_QUOTA, .set_quota = quota}, 0);
    return code == 0 ? make_attributes(maker, znode) : code;
}

static int make_plain_top(const struct tar *tar, const struct tar_maker *maker)
{
    const struct op_create op = {.at = from_root(tar->below), .kind = KIND_DIRECTORY, .mode = NEW_TOP_MODE};
    return maker->take(maker->arg, tar->below, &(struct request){.kind = OP_CREATE, .create = op}, op.at.path.len);
}

static int make_name(struct tar *tar, const struct tar_maker *maker, struct tar_znode *znode)
{
    const int code = locate(tar, maker, znode);
    return code != 0 ? code : znode->link != NULL ? make_link(maker, tar, znode) : make_znode(maker, znode);
}

/* The top gets the archive's attributes only if it is new or is to be replaced. */
int tar_make(struct tar *tar, const struct tar_maker *maker)
{
    struct tar_znode *top = tar_find(tar, "", 0);
    const bool makes_top = top != NULL && (!maker->top_is_there || maker->replace);
    int code = makes_top ? make_name(tar, maker, top) : maker->top_is_there ? 0 : make_plain_top(tar, maker);
    for (size_t i = 0; i < tar->count && code == 0; i++)
        if (tar->list[i].link == NULL && &tar->list[i] != top)
            code = make_name(tar, maker, &tar->list[i]);
    for (size_t i = 0; i < tar->count && code == 0; i++)
        if (tar->list[i].link != NULL)
            code = make_name(tar, maker, &tar->list[i]);
    for (size_t i = tar->count; i-- > 0 && code == 0;)
        if (tar->list[i].stat.kind == KIND_DIRECTORY && &tar->list[i] != top)
            code = end_directory(maker, &tar->list[i]);
    return code == 0 && makes_top ? end_directory(maker, top) : code;
}
