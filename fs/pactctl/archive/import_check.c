#include "fs/pactctl/archive/import_check.h"

#include <inttypes.h>

#include "fs/pactctl/zookeeper/zk_live.h"
#include "fs/pactctl/zookeeper/zk_restore.h"
#include "proto/base/memory.h"
#include "proto/codec.h"
#include "replica/zk/convert/convert.h"

enum { WARNINGS_SHOWN = 20 };

static void warn(struct import_check *check, const char *path, const char *text)
{
    if (check->warnings++ < WARNINGS_SHOWN || check->lists_all)
        fail("warning: %s: %s", *path == '\0' ? "/" : path, text);
}

/* --- ACLs --- */

static uint32_t features_of_replica(struct import_check *check)
{
    char text[256];
    struct message message;
    if (check->has_asked)
        return check->features;
    struct arena *arena = arena_new();
    if (status_ask(check->tool, arena, &message, text, sizeof text) == EXIT_DONE &&
        message.kind == MESSAGE_STATUS_REPLY)
        check->features = message.status.zookeeper;
    arena_free(arena);
    check->has_asked = true;
    return check->features;
}

/* Returns why no client could present the id, or NULL. */
static const char *id_problem(struct import_check *check, struct bytes id)
{
    const bool sasl = bytes_begin_with(id, "sasl:");
    if (bytes_begin_with(id, "world:") || bytes_begin_with(id, "digest:") || bytes_begin_with(id, "ip:"))
        return NULL;
    if (!sasl && !bytes_begin_with(id, "x509:"))
        return "has a scheme that pactd does not support";
    const uint32_t features = features_of_replica(check);
    if ((features & (sasl ? ZOOKEEPER_SASL : ZOOKEEPER_X509)) != 0)
        return NULL;
    if ((features & ZOOKEEPER_KNOWN) == 0)
        return sasl ? "works only if pactd has --zookeeper-sasl or --zookeeper-keytab"
                    : "works only if pactd has a TLS port that checks the certificates of clients";
    return sasl ? "needs SASL, but the replica has neither --zookeeper-sasl nor --zookeeper-keytab"
                : "needs client certificates, but the replica has no TLS port that checks them";
}

static void check_acl(struct import_check *check, const char *path, struct bytes acl)
{
    for (struct acl_item item; acl_next(&acl, &item);) {
        const char *problem = id_problem(check, item.id);
        if (problem == NULL)
            continue;
        char *text = mem_format("the ACL entry %s %s", (const char *)item.id.at, problem);
        warn(check, path, text);
        free(text);
    }
}

/* --- znodes --- */

static void check_stored(struct import_check *check, const struct zk_znode *znode, const char *path, struct bytes acl)
{
    const char *name = strrchr(path, '/');
    if (name != NULL && strcmp(name, "/.pact") == 0)
        warn(check, path,
             "the name .pact is reserved, so clients and mounts cannot reach this znode or those below it");
    if (!convert_path_fits(bytes_of_text(path)))
        warn(check, path, "the path is too long for ZooKeeper's clients");
    if (zk_znode_ttl_ms(znode) > LIMIT_TTL_MS)
        warn(check, path, "the TTL is shortened to ten years");
    if (znode->lacks_acl)
        warn(check, path, "neither the snapshot nor a log has the znode's ACL, so only the super user gets access");
    check_acl(check, path, acl);
}

/* ZooKeeper keeps the quota of PATH in /zookeeper/quota/PATH/zookeeper_limits. */
static void check_quota(struct import_check *check, const struct zk_znode *znode)
{
    static const char top[] = "/zookeeper/quota";
    const char *name = strrchr(znode->path, '/');
    if (!bytes_begin_with(bytes_of_text(znode->path), "/zookeeper/quota/") || strcmp(name, "/zookeeper_limits") != 0)
        return;
    const char *of = znode->path + strlen(top);
    char *path = mem_format("%s%.*s", check->below, (int)(name - of), of);
    warn(check, path, "the quota is not copied; set it again after the import");
    free(path);
}

static void check_znode(struct import_check *check, const struct zk_znode *znode)
{
    struct request request;
    char *path;
    const char *wrong = zk_restore_below(znode, check->below, false, &path, &request);
    if (wrong != NULL) {
        check->errors++;
        fail("%s%s: %s", check->below, znode->path_len == 0 ? "/" : znode->path, wrong);
        return;
    }
    if (znode->fate != ZK_SAME)
        check_stored(check, znode, path, request.restore.create.acl);
    zk_restore_free(&request);
    free(path);
    check->znodes++;
}

int import_check_tree(struct import_check *check, const struct zk_tree *tree)
{
    const uint64_t earlier = check->warnings;
    bool is_kept_out = false;
    check->znodes = check->left_out = check->errors = 0;
    for (const struct zk_znode *znode = NULL; (znode = zk_tree_next(tree, znode)) != NULL;) {
        if (znode->fate == ZK_GONE)
            continue;
        if (!zk_is_left_out(znode))
            check_znode(check, znode);
        else if (znode->fate == ZK_NEW)
            check_quota(check, znode);
        is_kept_out |= znode->refusal != NULL && !zk_is_left_out(znode);
        check->left_out += zk_znode_is_ephemeral(znode);
    }
    if (is_kept_out)
        fail("use -a with a user that has the read and admin permissions, such as super; " ZK_WITHOUT_SASL);
    if (!check->lists_all && check->warnings > WARNINGS_SHOWN && check->warnings > earlier)
        fail("warning: %" PRIu64 " more warnings are not shown; import -n lists them all",
             check->warnings - WARNINGS_SHOWN);
    return check->errors > 0 ? EXIT_FAILED : EXIT_DONE;
}
