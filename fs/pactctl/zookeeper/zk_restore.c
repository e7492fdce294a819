#include "fs/pactctl/zookeeper/zk_restore.h"

#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/zookeeper/zk_values.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/apply/apply.h"
#include "replica/state/base/acl.h"
#include "replica/state/state.h"
#include "replica/zk/convert/short_name.h"

bool zk_is_left_out(const struct zk_znode *znode)
{
    static const char own[] = "/zookeeper";
    const size_t len = sizeof own - 1;
    return zk_znode_is_ephemeral(znode) ||
           (!znode->is_below_chroot && znode->path_len >= len && memcmp(znode->path, own, len) == 0 &&
            (znode->path[len] == '\0' || znode->path[len] == '/'));
}

static struct bytes bytes_of(struct jute_bytes bytes)
{
    return (struct bytes){bytes.at, bytes.len > 0 ? (size_t)bytes.len : 0};
}

static struct lifetime lifetime_of(const struct zk_znode *znode)
{
    return (struct lifetime){.container = znode->owner == ZK_OWNER_CONTAINER,
                             .ttl_ms = number_min(zk_znode_ttl_ms(znode), LIMIT_TTL_MS)};
}

/* ZooKeeper stores only the number of children created, but the cversion that it shows also counts deletions. The root
 * counts each imported child itself, so it is given that much less. */
static uint32_t shown_cversion(const struct zk_znode *znode, bool is_root)
{
    int64_t cversion = 2 * (int64_t)znode->creations;
    for (const struct zk_znode *child = znode->children; child != NULL; child = child->next)
        if (child->fate != ZK_GONE)
            cversion -= is_root && !zk_is_left_out(child) ? 2 : 1;
    return is_root && cversion < 0 ? 0 : (uint32_t)cversion;
}

const char *zk_restore(const struct zk_znode *znode, struct where path, bool replace, struct request *request)
{
    uint8_t packed[LIMIT_ACL_BYTES];
    size_t len;
    if (znode->refusal != NULL)
        return znode->refusal;
    if (!zk_pack_acl(znode->acl, packed, &len))
        return "the ACL is longer than 16 KiB, or has a malformed entry";
    uint8_t *acl = memcpy(mem_alloc(len + path.path.len + 1), packed, len); /* The shortened path follows it. */
    *request = (struct request){.kind = OP_RESTORE};
    request->restore = (struct op_restore){
        .create = {.at = path,
                   .kind = KIND_DIRECTORY,
                   .any_kind = true,
                   .mode = zk_mode_of_acl((struct bytes){acl, len}),
                   .lifetime = lifetime_of(znode),
                   .data = bytes_of(znode->data),
                   .no_data = znode->data.len < 0,
                   .acl = {acl, len}},
        .replace = replace,
        .version = (uint32_t)znode->version,
        .aversion = (uint32_t)znode->aversion,
        .cversion = shown_cversion(znode, path.path.len == 0),
        .sequence = znode->creations,
        .btime_ns = zk_time_ns(znode->ctime_ms),
        .data_mtime_ns = zk_time_ns(znode->mtime_ms),
    };
    short_name_create(&request->restore.create, (char *)acl + len);
    const int code = request_check(request);
    if (code == ERR_OK)
        return NULL;
    zk_restore_free(request);
    return error_text(code);
}

const char *zk_restore_below(const struct zk_znode *znode, const char *below, bool replace, char **path,
                             struct request *request)
{
    *path = mem_format("%s%s", below, znode->path);
    const size_t len = strlen(*path);
    const struct where at = {ROOT_ID, {*path + (len > 0), len - (len > 0)}};
    const char *wrong = zk_restore(znode, at, replace || len == 0, request);
    if (wrong != NULL)
        free(*path);
    return wrong;
}

void zk_restore_free(struct request *request)
{
    free((void *)(uintptr_t)request->restore.create.acl.at);
}
