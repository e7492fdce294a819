#include "fs/pactctl/zookeeper/zk_export.h"

#include <assert.h>
#include <zlib.h>

#include "fs/pactctl/zookeeper/zk_digest.h"
#include "fs/pactctl/zookeeper/zk_quota.h"
#include "fs/pactctl/zookeeper/zk_walk.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/zk/convert/convert.h"
#include "replica/zk/convert/convert_acl.h"

enum { FORMAT = 2, DATABASE_ID = -1, RECORD_BYTES = LIMIT_FILE_BYTES + 2 * LIMIT_CLIENT_PATH_BYTES };
/* No id of pactd has this bit, and the bit is below the server's number in an id of ZooKeeper. */
#define ENDED_SESSION (UINT64_C(1) << 55)

static const struct bytes open_acl = {"\037world:anyone", sizeof "\037world:anyone"};
static const struct bytes read_acl = {"\001world:anyone", sizeof "\001world:anyone"};

/* A snapshot has each ACL once, and its znodes refer to the number. */
struct numbered_acl {
    int64_t number;
    UT_hash_handle hh;
    uint8_t list[];
};

struct exporter {
    const struct state *state;
    FILE *to;
    struct jute_writer out; /* one record */
    uint8_t *data;
    struct numbered_acl *acls;
    uLong checksum;
    uint64_t digest;
    bool is_ascii; /* The digest of other paths depends on the charset of ZooKeeper's JVM. */
};

static void end_record(struct exporter *exporter)
{
    assert(exporter->out.len <= exporter->out.size);
    exporter->checksum = adler32_z(exporter->checksum, exporter->out.at, exporter->out.len);
    fwrite(exporter->out.at, 1, exporter->out.len, exporter->to);
    exporter->out.len = 0;
}

static void end_section(struct exporter *exporter)
{
    end_record(exporter);
    jute_write_long(&exporter->out, (int64_t)exporter->checksum);
    jute_write_bytes(&exporter->out, zk_path("/"));
    end_record(exporter);
}

/* --- sessions --- */

/* Nobody may resume a mount's session or a closing one. Such a session gets another id, under which its ephemerals
 * expire and raise their events. */
static int64_t exported_id(const struct session_info *info)
{
    return (int64_t)(info->client && !info->closing ? info->id : info->id ^ ENDED_SESSION);
}

static bool is_exported(const struct session_info *info)
{
    return info->client || info->ephemerals > 0;
}

static void export_sessions(struct exporter *exporter)
{
    struct session_info info;
    int32_t count = 0;
    for (uint64_t id = 0; state_next_session(exporter->state, &id, &info);)
        count += is_exported(&info);
    jute_write_int(&exporter->out, count);
    for (uint64_t id = 0; state_next_session(exporter->state, &id, &info);) {
        if (!is_exported(&info))
            continue;
        jute_write_long(&exporter->out, exported_id(&info));
        jute_write_int(&exporter->out, (int32_t)info.timeout_ms);
        end_record(exporter);
    }
}

/* --- ACLs --- */

static int64_t number_of_acl(struct exporter *exporter, struct bytes list)
{
    struct numbered_acl *acl;
    HASH_FIND(hh, exporter->acls, list.at, list.len, acl);
    if (acl == NULL) {
        acl = mem_new(sizeof *acl + list.len);
        acl->number = HASH_COUNT(exporter->acls) + 1;
        memcpy(acl->list, list.at, list.len);
        HASH_ADD_KEYPTR(hh, exporter->acls, acl->list, list.len, acl);
    }
    return acl->number;
}

static void collect_acl(void *exporter, const struct zk_visit *visit)
{
    number_of_acl(exporter, visit->acl);
}

static void export_acls(struct exporter *exporter)
{
    number_of_acl(exporter, read_acl);
    number_of_acl(exporter, open_acl);
    zk_walk(exporter->state, collect_acl, exporter);
    jute_write_int(&exporter->out, (int32_t)HASH_COUNT(exporter->acls));
    for (const struct numbered_acl *acl = exporter->acls; acl != NULL; acl = acl->hh.next) {
        const struct bytes list = {acl->list, acl->hh.keylen};
        jute_write_long(&exporter->out, acl->number);
        jute_write_int(&exporter->out, convert_write_acl(&(struct jute_writer){0}, list, false));
        convert_write_acl(&exporter->out, list, false);
        end_record(exporter);
    }
}

static void free_acls(struct numbered_acl *acls)
{
    struct numbered_acl *acl = acls;
    HASH_CLEAR(hh, acls); /* The items stay linked. */
    while (acl != NULL) {
        struct numbered_acl *next = acl->hh.next;
        free(acl);
        acl = next;
    }
}

/* --- znodes --- */

static void put_znode(struct exporter *exporter, const struct zk_znode *znode, struct bytes acl)
{
    struct jute_writer *out = &exporter->out;
    jute_write_bytes(out, zk_path(znode->path));
    jute_write_bytes(out, znode->data);
    jute_write_long(out, number_of_acl(exporter, acl));
    jute_write_long(out, znode->czxid);
    jute_write_long(out, znode->mzxid);
    zk_write_times_to_owner(out, znode);
    jute_write_long(out, znode->pzxid);
    end_record(exporter);
    exporter->digest += zk_digest_of(znode);
    for (size_t i = 0; i < znode->path_len; i++)
        exporter->is_ascii &= (uint8_t)znode->path[i] <= INT8_MAX;
}

static void put_builtin(struct exporter *exporter, const char *path, struct bytes acl)
{
    const struct zk_znode znode = {.path = mem_text(path), .path_len = strlen(path), .data = {"", 0}};
    if (convert_find(exporter->state, zk_path(path)) == NULL)
        put_znode(exporter, &znode, acl);
    free(znode.path);
}

static int64_t exported_owner(const struct state *state, const struct node_stat *stat)
{
    struct session_info info;
    if (stat->ephemeral_owner != 0 && state_session(state, stat->ephemeral_owner, &info))
        return exported_id(&info);
    if (stat->container)
        return ZK_OWNER_CONTAINER;
    return stat->ttl_ms > 0 ? ZK_OWNER_TTL | (int64_t)stat->ttl_ms : 0;
}

/* cversion counts creations and deletions. The next sequential name must also follow those that mounts have made. */
static uint32_t count_creations(const struct node_stat *stat)
{
    const uint32_t created = (stat->cversion + stat->children - 2 * stat->unborn_children + 1) / 2;
    return (uint32_t)number_max(created, stat->sequence);
}

static void export_znode(void *arg, const struct zk_visit *visit)
{
    struct exporter *exporter = arg;
    struct zk_stat shown;
    convert_stat(&visit->stat, &shown);
    data_read(node_data(visit->node), 0, exporter->data, (size_t)visit->stat.size);
    const struct zk_znode znode = {.path = visit->path,
                                   .path_len = visit->path_len,
                                   .data = {exporter->data, visit->stat.no_data ? -1 : shown.data_bytes},
                                   .czxid = shown.czxid,
                                   .mzxid = shown.mzxid,
                                   .pzxid = shown.pzxid,
                                   .ctime_ms = shown.ctime_ms,
                                   .mtime_ms = shown.mtime_ms,
                                   .version = shown.version,
                                   .aversion = shown.aversion,
                                   .creations = count_creations(&visit->stat),
                                   .owner = exported_owner(exporter->state, &visit->stat)};
    const bool is_unopened_root = visit->path_len == 0 && node_acl(visit->node).len == 0;
    put_znode(exporter, &znode, is_unopened_root ? open_acl : visit->acl);
    if (!zk_quota_is(visit->path, ZK_QUOTA_LIMITS))
        return;
    /* ZooKeeper counts the use of a quota at its start, but needs the znode for the result. */
    char *use = mem_format("%.*s" ZK_QUOTA_USE, (int)(visit->path_len - strlen(ZK_QUOTA_LIMITS)), visit->path);
    put_builtin(exporter, use, open_acl);
    free(use);
}

static void export_znodes(struct exporter *exporter)
{
    zk_walk(exporter->state, export_znode, exporter);
    put_builtin(exporter, ZK_OWN, open_acl);
    put_builtin(exporter, ZK_QUOTAS, open_acl);
    put_builtin(exporter, ZK_CONFIG, read_acl);
    jute_write_bytes(&exporter->out, zk_path("/"));
}

void zk_export(const struct state *state, FILE *to)
{
    const int64_t zxid = (int64_t)state_zxid(state);
    struct exporter exporter = {.state = state,
                                .to = to,
                                .out = {mem_alloc(RECORD_BYTES), RECORD_BYTES, 0},
                                .data = mem_alloc(LIMIT_FILE_BYTES),
                                .checksum = 1,
                                .is_ascii = true};
    jute_write_encoded(&exporter.out, convert_bytes(bytes_of_text("ZKSN")));
    jute_write_int(&exporter.out, FORMAT);
    jute_write_long(&exporter.out, DATABASE_ID);
    export_sessions(&exporter);
    export_acls(&exporter);
    export_znodes(&exporter);
    end_section(&exporter);
    jute_write_long(&exporter.out, exporter.is_ascii ? zxid : 0); /* 0 says that there is no digest. */
    jute_write_int(&exporter.out, ZK_DIGEST_VERSION);
    jute_write_long(&exporter.out, (int64_t)exporter.digest);
    end_section(&exporter);
    jute_write_long(&exporter.out, zxid); /* ZooKeeper reads this section from 3.9 on. */
    end_section(&exporter);
    free_acls(exporter.acls);
    free(exporter.data);
    free(exporter.out.at);
}
