#include "fs/pactctl/switch/losses.h"

#include <inttypes.h>

#include "fs/pactctl/zookeeper/zk_quota.h"
#include "fs/pactctl/zookeeper/zk_walk.h"
#include "replica/state/apply/long_name.h"
#include "replica/state/zk_origin.h"

struct loss_counts {
    struct switch_run *run;
    uint64_t max_buffer, ttls, modes, settings;
};

static bool has_own_attributes(const struct node *node)
{
    struct bytes name, value;
    return node_xattr_at(node, node_long_name(node).len > 0 ? 1 : 0, &name, &value);
}

/* These bytes begin the characters above U+FFFF. */
static bool has_supplementary_character(const char *path)
{
    return strpbrk(path, "\xf0\xf1\xf2\xf3\xf4") != NULL;
}

static void find_in_znode(void *arg, const struct zk_visit *visit)
{
    struct loss_counts *counts = arg;
    struct findings *findings = &counts->run->findings;
    const struct node_stat *stat = &visit->stat;
    counts->run->figures.znodes++;
    counts->ttls += stat->ttl_ms > 0;
    counts->modes += node_acl(visit->node).len == 0;
    counts->settings += has_own_attributes(visit->node) || node_policy(visit->node).len > 0;
    if (stat->size > counts->max_buffer)
        findings_add_named(findings, DOUBT, "jute.maxbuffer",
                           "%s: ZooKeeper and its clients need a jute.maxbuffer above %" PRIu64, visit->path,
                           stat->size);
    if (strcmp(visit->path, ZK_QUOTAS "/" ZK_QUOTA_LIMITS) == 0)
        findings_add(findings, REFUSAL, "%s: ZooKeeper cannot start with a quota for the root; remove this znode",
                     visit->path);
    if (stat->kind == KIND_SYMLINK)
        findings_add(findings, WARNING, "%s: the symlink becomes a znode with its target as data", visit->path);
    if (stat->names > 1)
        findings_add(findings, WARNING, "%s: the hard link becomes a copy", visit->path);
    if (stat->max_bytes > 0 || stat->max_nodes > 0)
        findings_add(findings, WARNING, "%s/: the quota stays only if setquota has set it, and enforceQuota is on",
                     visit->path);
    if (has_supplementary_character(visit->path))
        findings_add(findings, WARNING, "%s: ZooKeeper lists this name, but refuses it in requests", visit->path);
}

static void warn_of_count(struct switch_run *run, uint64_t count, const char *what)
{
    if (count > 0)
        findings_add(&run->findings, WARNING, "%s: %" PRIu64, what, count);
}

static void find_in_sessions(struct switch_run *run, const struct state *state)
{
    struct session_info info;
    uint64_t mounts = 0, expiring = 0, confined = 0;
    for (uint64_t id = 0; state_next_session(state, &id, &info);) {
        confined += info.client && info.principal != 0;
        if (!info.client)
            mounts++;
        else if (!session_has_derived_password(&info))
            expiring++;
        else if (!info.closing)
            switch_count_session(&run->figures, info.timeout_ms);
    }
    warn_of_count(run, expiring, "sessions that will expire, because they began without zookeeper-way-back");
    warn_of_count(run, confined, "sessions that their grants will no longer confine");
    warn_of_count(run, mounts, "sessions of mounts that end, with their locks and ephemerals");
}

void losses_find(struct switch_run *run, const struct state *state)
{
    struct loss_counts counts = {.run = run, .max_buffer = zoo_cfg_max_buffer(&run->cfg)};
    run->figures.zxid = state_zxid(state);
    if (zoo_cfg_is_unreadable(&run->cfg, "-Djute.maxbuffer"))
        findings_add(&run->findings, WARNING,
                     "the value of jute.maxbuffer cannot be read, so all data of 1 MiB or more is named");
    find_in_sessions(run, state);
    zk_walk(state, find_in_znode, &counts);
    if (counts.ttls > 0 && !zoo_cfg_is_on(&run->cfg, "extendedTypesEnabled"))
        findings_add_named(&run->findings, DOUBT, "extendedTypesEnabled",
                           "znodes have TTLs, for which %s needs extendedTypesEnabled=true", run->cfg.path);
    warn_of_count(run, counts.modes, "znodes whose modes become ACLs");
    warn_of_count(run, counts.settings, "znodes that lose their extended attributes or policies");
    warn_of_count(run, state_nodes(state) - run->figures.znodes,
                  "znodes that are left out, because no client can see them");
}
