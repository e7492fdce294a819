/* What makes the znodes of an archive. Each is made with the versions, counters and times that it had; a directory gets
 * its times and its quota when all that is in it is there. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/tar.h"
#include "proto/memory.h"

void tar_place(struct tar *tar, const char *below)
{
    for (size_t i = 0; i < tar->count; i++) {
        struct tar_znode *znode = &tar->list[i];
        const char *slash = *znode->path != '\0' || *below == '\0' ? "/" : "";
        free(znode->place);
        znode->place = mem_format("%s%s%s", below, slash, znode->path);
    }
}

static struct where where_it_goes(const struct tar_znode *znode)
{
    return (struct where){ROOT_ID, {znode->place + 1, strlen(znode->place) - 1}};
}

static int give(const struct tar_maker *maker, const struct tar_znode *znode, const struct request *request,
                size_t bytes)
{
    return maker->take(maker->arg, znode, request, bytes + strlen(znode->place));
}

static bool needs_attributes(const struct tar_znode *znode)
{
    return znode->stat.kind == KIND_DIRECTORY || znode->stat.any_kind || znode->stat.atime_ns != znode->stat.mtime_ns;
}

static uint32_t smaller(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* What follows counts in versions as well: a change of attributes, and some names. */
static struct request restore_of(const struct tar_znode *znode, bool replaces)
{
    const struct node_stat *stat = &znode->stat;
    struct request request = {.kind = OP_RESTORE};
    request.restore = (struct op_restore){.create = {.at = where_it_goes(znode),
                                                     .kind = stat->any_kind ? KIND_DIRECTORY : stat->kind,
                                                     .any_kind = stat->any_kind,
                                                     .no_data = stat->no_data,
                                                     .mode = stat->mode,
                                                     .uid = stat->uid,
                                                     .gid = stat->gid,
                                                     .lifetime = {.container = stat->container, .ttl_ms = stat->ttl_ms},
                                                     .data = znode->data,
                                                     .acl = znode->acl},
                                          .replace = replaces,
                                          .version = stat->version,
                                          .aversion = stat->aversion - needs_attributes(znode),
                                          .cversion = stat->cversion - smaller(stat->cversion, znode->counted),
                                          .sequence = stat->sequence,
                                          .btime_ns = stat->btime_ns,
                                          .data_mtime_ns = stat->data_mtime_ns};
    return request;
}

static int make_attributes(const struct tar_maker *maker, const struct tar_znode *znode)
{
    const struct node_stat *stat = &znode->stat;
    const struct op_set_attr op = {.at = where_it_goes(znode),
                                   .aversion = NO_VERSION_CHECK,
                                   .mask = ATTR_MODE | ATTR_UID | ATTR_GID | ATTR_MTIME | ATTR_ATIME,
                                   .mode = stat->mode,
                                   .uid = stat->uid,
                                   .gid = stat->gid,
                                   .atime_ns = stat->atime_ns,
                                   .mtime_ns = stat->mtime_ns};
    return give(maker, znode, &(struct request){.kind = OP_SET_ATTR, .set_attr = op}, 0);
}

/* What can be set while a directory is still empty, and all of anything else. */
static int make_znode(const struct tar_maker *maker, const struct tar_znode *znode)
{
    const struct request request = restore_of(znode, *znode->path == '\0' && maker->top_is_there);
    int code = give(maker, znode, &request, znode->data.len + znode->acl.len);
    for (size_t i = 0; i < znode->xattr_count && code == 0; i++) {
        const struct tar_xattr *xattr = &znode->xattrs[i];
        const struct op_xattr op = {
            .at = where_it_goes(znode), .name = {xattr->name, strlen(xattr->name)}, .value = xattr->value};
        code = give(maker, znode, &(struct request){.kind = OP_SET_XATTR, .xattr = op}, op.name.len + op.value.len);
    }
    return code == 0 && znode->stat.kind != KIND_DIRECTORY && needs_attributes(znode) ? make_attributes(maker, znode)
                                                                                      : code;
}

static int make_link(const struct tar_maker *maker, const struct tar *tar, const struct tar_znode *znode)
{
    const struct op_link op = {.of = where_it_goes(tar_first_name(tar, znode)), .at = where_it_goes(znode)};
    return give(maker, znode, &(struct request){.kind = OP_LINK, .link = op}, op.of.path.len);
}

static int end_directory(const struct tar_maker *maker, const struct tar_znode *znode)
{
    int code = 0;
    const struct where at = where_it_goes(znode);
    const struct op_set_quota quota = {at, znode->stat.max_bytes, znode->stat.max_nodes};
    if (znode->policy.len > 0)
        code = give(maker, znode, &(struct request){.kind = OP_SET_POLICY, .set_policy = {at, znode->policy}},
                    znode->policy.len);
    if (code == 0 && (quota.max_bytes > 0 || quota.max_nodes > 0))
        code = give(maker, znode, &(struct request){.kind = OP_SET_QUOTA, .set_quota = quota}, 0);
    return code == 0 ? make_attributes(maker, znode) : code;
}

/* Whose own attributes are taken over: the top's, if it is new or to be replaced. */
static bool is_made(const struct tar_maker *maker, const struct tar_znode *znode)
{
    return *znode->path != '\0' || !maker->top_is_there || maker->replace;
}

int tar_make(const struct tar *tar, const struct tar_maker *maker)
{
    int code = 0;
    for (size_t i = 0; i < tar->count && code == 0; i++)
        if (tar->list[i].link == NULL && is_made(maker, &tar->list[i]))
            code = make_znode(maker, &tar->list[i]);
    for (size_t i = 0; i < tar->count && code == 0; i++)
        if (tar->list[i].link != NULL)
            code = make_link(maker, tar, &tar->list[i]);
    for (size_t i = tar->count; i-- > 0 && code == 0;)
        if (tar->list[i].stat.kind == KIND_DIRECTORY && is_made(maker, &tar->list[i]))
            code = end_directory(maker, &tar->list[i]);
    return code;
}
