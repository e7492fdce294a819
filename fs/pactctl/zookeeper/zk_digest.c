#include "fs/pactctl/zookeeper/zk_digest.h"

#include <zlib.h>

enum { STAT_BYTES = 60, UTF8_CONTINUES = 0x80, UTF8_BEGINS = 0xc0 };

void zk_digest_read(struct jute_reader *reader, int64_t zxid, struct zk_tree *tree)
{
    const int32_t version = jute_read_int(reader);
    tree->digest = (uint64_t)jute_read_long(reader);
    tree->digest_zxid = version == ZK_DIGEST_VERSION && !reader->bad ? zxid : 0;
}

void zk_write_times_to_owner(struct jute_writer *out, const struct zk_znode *znode)
{
    jute_write_long(out, znode->ctime_ms);
    jute_write_long(out, znode->mtime_ms);
    jute_write_int(out, znode->version);
    jute_write_int(out, (int32_t)znode->creations);
    jute_write_int(out, znode->aversion);
    jute_write_long(out, znode->owner);
}

static uint64_t digest_after_path(const struct zk_znode *znode, uLong crc)
{
    uint8_t stat[STAT_BYTES];
    struct jute_writer out = {stat, sizeof stat, 0};
    if (strncmp(znode->path, ZK_OWN "/", strlen(ZK_OWN "/")) == 0)
        return 0;
    jute_write_long(&out, znode->czxid);
    jute_write_long(&out, znode->mzxid);
    jute_write_long(&out, znode->pzxid);
    zk_write_times_to_owner(&out, znode);
    if (znode->data.len > 0)
        crc = crc32_z(crc, znode->data.at, (size_t)znode->data.len);
    return crc32_z(crc, stat, sizeof stat);
}

uint64_t zk_digest_of(const struct zk_znode *znode)
{
    return digest_after_path(znode, crc32_z(0, (const uint8_t *)znode->path, znode->path_len));
}

/* Java encodes each character outside ASCII as a question mark. */
static uint64_t digest_in_ascii(const struct zk_znode *znode)
{
    uLong crc = 0;
    for (const uint8_t *at = (const uint8_t *)znode->path; *at != '\0'; at++)
        if (*at < UTF8_CONTINUES || *at >= UTF8_BEGINS)
            crc = crc32_z(crc, *at < UTF8_CONTINUES ? at : (const uint8_t *)"?", 1);
    return digest_after_path(znode, crc);
}

static uint64_t sum_digests(const struct zk_tree *tree, uint64_t (*digest_of)(const struct zk_znode *znode))
{
    uint64_t sum = 0;
    for (const struct zk_znode *znode = tree->by_path; znode != NULL; znode = znode->hh.next)
        sum += digest_of(znode);
    return sum;
}

bool zk_digest_matches(const struct zk_tree *tree)
{
    return sum_digests(tree, zk_digest_of) == tree->digest || sum_digests(tree, digest_in_ascii) == tree->digest;
}
