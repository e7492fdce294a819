#include "fs/pactctl/switch/zoo_source.h"

#include <inttypes.h>
#include <poll.h>

#include "fs/pactctl/zookeeper/zk_digest.h"
#include "fs/pactctl/zookeeper/zk_quota.h"
#include "fs/pactctl/zookeeper/zk_values.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/zk/convert/convert.h"

enum { LIVE_READS = 3 }; /* The files can look damaged while ZooKeeper writes or purges them. */

enum { WRITE_LAG_MS = 200 }; /* A server may apply a transaction shortly before it writes that transaction. */

/* --- reading --- */

/* A server begins each epoch with a zxid that no transaction has. */
static bool is_behind_server(const struct switch_run *run, const struct zoo_source *source)
{
    return (uint32_t)run->served.zxid != 0 && (uint64_t)source->tree.zxid < run->served.zxid;
}

int zoo_source_read(const struct switch_run *run, struct zoo_source *source)
{
    char text[2 * PATH_MAX];
    char *snapshots = zoo_dir_files(&run->zoo_dirs[0]), *logs = zoo_dir_files(switch_log_dir(run));
    bool is_read = false;
    for (int left = run->is_trial ? LIVE_READS : 1; left > 0; left--) {
        zoo_source_free(source);
        is_read = zk_files_read(snapshots, logs, &source->files, &source->tree, text, sizeof text);
        if (is_read && left > 1 && is_behind_server(run, source))
            poll(NULL, 0, WRITE_LAG_MS);
        else if (is_read && (source->files.warning == NULL || source->files.lacks_logs))
            break;
    }
    source->epochs = zoo_dir_epochs(&run->zoo_dirs[0], (uint64_t)source->tree.zxid);
    free(snapshots);
    free(logs);
    return is_read ? EXIT_DONE : fail("%s", text);
}

void zoo_source_free(struct zoo_source *source)
{
    zk_tree_free(&source->tree);
    zk_files_free(&source->files);
}

/* --- checking --- */

/* A follower gets the snapshot of a host that went back later. ZooKeeper's ensembles never write in an epoch of pactd.
 */
static bool is_from_way_back(const struct zoo_source *source, uint64_t given_zxid)
{
    const uint64_t zxid = (uint64_t)source->tree.zxid, epoch = zxid >> 32;
    return zxid == given_zxid || (given_zxid != 0 && epoch == given_zxid >> 32 && epoch < source->epochs.current);
}

/* A server has no log yet if it has only received a leader's snapshot at the beginning of an epoch, or that of
 * to-zookeeper. */
static void check_completeness(struct switch_run *run, const struct zoo_source *source, uint64_t given_zxid)
{
    const uint64_t zxid = (uint64_t)source->tree.zxid;
    if (zxid == 0)
        findings_add(&run->findings, REFUSAL,
                     "%s has no transaction: its logs are missing, or this ZooKeeper has never served",
                     switch_log_dir(run)->path);
    else if (source->files.lacks_logs && !is_from_way_back(source, given_zxid) &&
             ((uint32_t)zxid != 0 || zxid >> 32 < source->epochs.current))
        findings_add_named(&run->findings, DOUBT, "missing-log",
                           "%s has no log, so all changes after zxid 0x%" PRIx64 " would be missing",
                           switch_log_dir(run)->path, zxid);
    else if (!source->files.lacks_logs && source->files.warning != NULL)
        findings_add_named(&run->findings, DOUBT, "damaged-log", "%s: %s", switch_log_dir(run)->path,
                           source->files.warning);
    else if (source->tree.has_cut_log)
        findings_add_named(&run->findings, DOUBT, "cut-log", "%s: the last log is cut off after zxid 0x%" PRIx64,
                           switch_log_dir(run)->path, zxid);
    if (is_behind_server(run, source))
        findings_add(&run->findings, WARNING,
                     "ZooKeeper is ahead of its files, as after a deleted log: it has served zxid 0x%" PRIx64
                     ", but the files end at 0x%" PRIx64,
                     run->served.zxid, zxid);
    if (zxid < given_zxid && source->epochs.current <= given_zxid >> 32)
        findings_add_named(&run->findings, DOUBT, "older-files",
                           "ZooKeeper's files are older than the data that to-zookeeper has taken from %s",
                           run->data_path);
    if (source->epochs.accepted == INT32_MAX)
        findings_add(&run->findings, REFUSAL, "ZooKeeper has reached the highest epoch");
}

static void check_digest(struct switch_run *run, const struct zk_tree *tree)
{
    if (tree->digest_zxid != tree->zxid || tree->zxid == 0) {
        run->figures.digest = "absent";
    } else if (zk_digest_matches(tree)) {
        run->figures.digest = "matches";
    } else {
        run->figures.digest = "differs";
        findings_add_named(&run->findings, DOUBT, "digest",
                           "the znodes do not match ZooKeeper's digest, so files are damaged or missing");
    }
}

static const char *why_unstorable(const struct zk_tree *tree, const struct zk_znode *znode, uint64_t file_limit)
{
    uint8_t acl[LIMIT_ACL_BYTES];
    size_t len;
    if (znode->parent != NULL &&
        !convert_path_is_valid((struct jute_bytes){znode->path, (int32_t)znode->path_len}, false))
        return "the path is too long or invalid, or has the reserved name .pact";
    if (znode->data.len > 0 && (uint64_t)znode->data.len > file_limit)
        return "the data is larger than the limit of a file";
    if (!zk_pack_acl(znode->acl, acl, &len))
        return "the ACL is longer than 16 KiB, or has a malformed entry";
    if (number_max(number_max((uint64_t)znode->czxid, (uint64_t)znode->mzxid), (uint64_t)znode->pzxid) >
        (uint64_t)tree->zxid)
        return "the znode is newer than the end of the logs";
    if (zk_tree_is_ephemeral(tree, znode) && znode->children != NULL)
        return "the ephemeral znode has children";
    return NULL;
}

static void check_schemes(struct switch_run *run, const char *path, struct jute_list acl)
{
    for (struct zk_acl entry; jute_next_acl(&acl, &entry);) {
        const struct bytes scheme = convert_jute(entry.who.scheme);
        if (bytes_are(scheme, "sasl"))
            run->needed_features |= ZOOKEEPER_SASL;
        else if (bytes_are(scheme, "x509"))
            run->needed_features |= ZOOKEEPER_X509;
        else if (!bytes_are(scheme, "world") && !bytes_are(scheme, "digest") && !bytes_are(scheme, "ip"))
            findings_add_named(&run->findings, DOUBT, "acl-scheme",
                               "%s: pactd has no ACL scheme %.*s, so that entry admits nobody", path, (int)scheme.len,
                               (const char *)scheme.at);
    }
}

static bool is_hidden_by_pactd(const struct zk_znode *znode)
{
    return znode->parent != NULL && strcmp(znode->parent->path, ZK_OWN) == 0 && strcmp(znode->path, ZK_QUOTAS) != 0 &&
           strcmp(znode->path, ZK_CONFIG) != 0;
}

void zoo_source_check(struct switch_run *run, const struct zoo_source *source, uint64_t given_zxid, uint64_t file_limit)
{
    const struct zk_tree *tree = &source->tree;
    check_completeness(run, source, given_zxid);
    check_digest(run, tree);
    for (const struct zk_znode *znode = tree->by_path; znode != NULL; znode = znode->hh.next) {
        const char *path = znode->parent != NULL ? znode->path : "/", *wrong = why_unstorable(tree, znode, file_limit);
        if (wrong != NULL)
            findings_add(&run->findings, REFUSAL, "%s: %s", path, wrong);
        else
            check_schemes(run, path, znode->acl);
        if (znode->lacks_acl)
            findings_add_named(&run->findings, DOUBT, "missing-acl",
                               "%s: ZooKeeper's files lack the ACL, so only the super user gets access", path);
        if (zk_znode_ttl_ms(znode) > LIMIT_TTL_MS && !zk_tree_is_ephemeral(tree, znode))
            findings_add(&run->findings, WARNING, "%s: the TTL is shortened to ten years", path);
        if (is_hidden_by_pactd(znode))
            findings_add(&run->findings, WARNING, "%s: only mounts will see this znode", path);
    }
}
