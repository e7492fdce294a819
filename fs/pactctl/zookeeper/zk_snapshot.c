#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "fs/pactctl/zookeeper/zk_digest.h"
#include "fs/pactctl/zookeeper/zk_files.h"
#include "proto/base/memory.h"

enum { MAGIC = 0x5a4b534e /* "ZKSN" */, OPEN_ACL = -1 };

static const char ends_early[] = "the snapshot is incomplete: it ends too early";

/* A snapshot stores each ACL once, and znodes refer to it by number. */
struct acl {
    int64_t number;
    struct jute_list list;
    UT_hash_handle hh;
};

static void acls_read(struct jute_reader *reader, struct acl **acls)
{
    for (int32_t count = jute_read_int(reader); count > 0 && !reader->bad; count--) {
        struct acl *acl = mem_new(sizeof *acl), *old;
        acl->number = jute_read_long(reader);
        acl->list = jute_read_acls(reader);
        HASH_REPLACE(hh, *acls, number, sizeof acl->number, acl, old);
        free(old);
    }
}

static void acls_free(struct acl *acls)
{
    struct acl *acl = acls, *next;
    HASH_CLEAR(hh, acls); /* This frees only the table. The items stay linked. */
    for (; acl != NULL; acl = next) {
        next = acl->hh.next;
        free(acl);
    }
}

/* A snapshot begins with its ACLs, so it lacks those that were first used while it was being written. The log has the
 * transactions that set them. */
static void acl_find(struct acl *acls, int64_t number, struct zk_znode *znode)
{
    struct acl *found;
    HASH_FIND(hh, acls, &number, sizeof number, found);
    znode->lacks_acl = found == NULL && number != OPEN_ACL;
    znode->acl = found != NULL ? found->list : znode->lacks_acl ? zk_closed_acl() : zk_open_acl();
}

static void stat_read(struct jute_reader *reader, struct zk_tree *tree, struct zk_znode *znode)
{
    znode->czxid = jute_read_long(reader);
    znode->mzxid = jute_read_long(reader);
    znode->ctime_ms = jute_read_long(reader);
    znode->mtime_ms = jute_read_long(reader);
    znode->version = jute_read_int(reader);
    znode->creations = (uint32_t)jute_read_int(reader);
    znode->aversion = jute_read_int(reader);
    zk_tree_own(tree, znode, jute_read_long(reader));
    znode->pzxid = jute_read_long(reader);
}

static const char *znodes_read(struct jute_reader *reader, struct acl *acls, struct zk_tree *tree)
{
    struct jute_bytes path = jute_read_bytes(reader);
    for (; !reader->bad && !(path.len == 1 && *(const char *)path.at == '/'); path = jute_read_bytes(reader)) {
        struct zk_znode *znode = zk_tree_add(tree, path);
        if (znode == NULL)
            return "the snapshot has a znode twice, or a znode without its parent";
        znode->data = jute_read_bytes(reader);
        acl_find(acls, jute_read_long(reader), znode);
        stat_read(reader, tree, znode);
    }
    return reader->bad ? ends_early : NULL;
}

/* Verifies the Adler-32 checksum of all bytes before it. */
static const char *seal_check(struct jute_reader *reader, const struct zk_file *file)
{
    const size_t len = (size_t)(reader->at - file->at);
    const int64_t sum = jute_read_long(reader);
    if (reader->bad)
        return ends_early;
    return (uint64_t)sum == adler32_z(1, file->at, len) ? NULL : "the snapshot's checksum does not match";
}

/* Since ZooKeeper 3.6, the checksum is followed by "/" and the newest zxid at the time when the snapshot was complete.
 */
static int64_t last_zxid_read(struct jute_reader *reader)
{
    jute_read_bytes(reader);
    const int64_t zxid = jute_read_long(reader);
    return reader->bad ? INT64_MAX : zxid;
}

const char *zk_snapshot_read(const struct zk_file *file, struct zk_tree *tree)
{
    struct jute_reader reader = {file->at, file->len, false};
    struct acl *acls = NULL;
    if (jute_read_int(&reader) != MAGIC)
        return "the file is not a snapshot";
    jute_read_int(&reader); /* The format version and the database id are the same in all snapshots. */
    jute_read_long(&reader);
    for (int32_t sessions = jute_read_int(&reader); sessions > 0 && !reader.bad; sessions--) {
        const int64_t id = jute_read_long(&reader);
        zk_tree_open_session(tree, id, jute_read_int(&reader));
    }
    acls_read(&reader, &acls);
    const char *wrong = znodes_read(&reader, acls, tree);
    acls_free(acls);
    if (wrong == NULL)
        wrong = seal_check(&reader, file);
    if (wrong == NULL && tree->by_path == NULL)
        wrong = "the snapshot has no root";
    tree->fuzzy_until = last_zxid_read(&reader);
    zk_digest_read(&reader, tree->fuzzy_until, tree);
    return wrong;
}
