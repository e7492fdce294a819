#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "fs/pactctl/zookeeper/zk_files.h"
#include "proto/base/memory.h"

enum { MAGIC = 0x5a4b534e /* "ZKSN" */, OPEN_ACL = -1 };

static const char ends_early[] = "it ends too early";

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

/* Returns false if no ACL has that number. */
static bool acl_find(struct acl *acls, int64_t number, struct jute_list *list)
{
    static const uint8_t everybody[] = "\0\0\0\x1f\0\0\0\5world\0\0\0\6anyone";
    struct acl *found;
    HASH_FIND(hh, acls, &number, sizeof number, found);
    if (found != NULL)
        *list = found->list;
    else if (number == OPEN_ACL)
        *list = (struct jute_list){1, everybody, sizeof everybody - 1};
    return found != NULL || number == OPEN_ACL;
}

static void stat_read(struct jute_reader *reader, struct zk_tree *tree, struct zk_znode *znode)
{
    znode->czxid = jute_read_long(reader);
    znode->mzxid = jute_read_long(reader);
    znode->ctime_ms = jute_read_long(reader);
    znode->mtime_ms = jute_read_long(reader);
    znode->version = jute_read_int(reader);
    znode->creations = jute_read_int(reader);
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
            return "a znode stands twice, or without its parent";
        znode->data = jute_read_bytes(reader);
        if (!acl_find(acls, jute_read_long(reader), &znode->acl) && !reader->bad)
            return "an ACL list is missing";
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
    return (uint64_t)sum == adler32_z(1, file->at, len) ? NULL : "its checksum does not match";
}

const char *zk_snapshot_read(const struct zk_file *file, struct zk_tree *tree)
{
    struct jute_reader reader = {file->at, file->len, false};
    struct acl *acls = NULL;
    if (jute_read_int(&reader) != MAGIC)
        return "it is no snapshot";
    jute_read_int(&reader); /* The format version and the database id are the same in all snapshots. */
    jute_read_long(&reader);
    for (int32_t sessions = jute_read_int(&reader); sessions > 0 && !reader.bad; sessions--) {
        jute_read_long(&reader);
        jute_read_int(&reader);
    }
    acls_read(&reader, &acls);
    const char *wrong = znodes_read(&reader, acls, tree);
    acls_free(acls);
    return wrong != NULL ? wrong : seal_check(&reader, file);
}
