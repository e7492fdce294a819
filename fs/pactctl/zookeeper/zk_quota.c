#include "fs/pactctl/zookeeper/zk_quota.h"

#include "proto/base/memory.h"

bool zk_quota_is(const char *path, const char *name)
{
    return strncmp(path, ZK_QUOTAS "/", strlen(ZK_QUOTAS "/")) == 0 && strcmp(strrchr(path, '/') + 1, name) == 0;
}

static long long number_after(const char *text, const char *name)
{
    const char *at = strstr(text, name);
    return at != NULL ? strtoll(at + strlen(name), NULL, 10) : -1;
}

struct zk_quota zk_quota_read(const struct zk_znode *limits)
{
    if (limits == NULL || limits->data.len <= 0)
        return (struct zk_quota){-1, -1};
    char *text = mem_copy(limits->data.at, (size_t)limits->data.len);
    const struct zk_quota quota = {number_after(text, "countHardLimit="), number_after(text, "byteHardLimit=")};
    free(text);
    return quota;
}

struct zk_quota zk_quota_of(const struct zk_tree *tree, const struct zk_znode *znode)
{
    char *path = mem_format(ZK_QUOTAS "%s/" ZK_QUOTA_LIMITS, znode->path);
    const struct zk_quota quota = zk_quota_read(zk_tree_find(tree, zk_path(path)));
    free(path);
    return quota;
}
