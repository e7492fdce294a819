/* Decides which znodes and sessions the new state has, and numbers the znodes. */
#include "fs/pactctl/switch/new_tree.h"

#include <assert.h>

#include "fs/pactctl/zookeeper/zk_quota.h"
#include "fs/pactctl/zookeeper/zk_values.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/base/acl_index.h"
#include "replica/state/internal.h"

/* --- znodes --- */

static struct zk_znode *add_granted_directory(struct new_tree *tree, struct kept_directory *kept)
{
    struct zk_znode *znode = zk_tree_add(tree->source, zk_path(kept->path));
    findings_add(&tree->run->findings, WARNING, "%s is added to ZooKeeper's znodes, because a grant needs it",
                 kept->path);
    if (zk_tree_is_ephemeral(tree->source, znode->parent))
        findings_add(&tree->run->findings, REFUSAL, "%s cannot be added below an ephemeral znode", kept->path);
    kept->is_added = true;
    znode->czxid = znode->mzxid = znode->pzxid = znode->parent->pzxid = tree->source->zxid;
    znode->ctime_ms = znode->mtime_ms = kept->node->attr.btime_ns / ZK_NS_PER_MS;
    znode->parent->creations++;
    return znode;
}

/* After a way back, a missing directory was deleted in ZooKeeper, and its grants end as with any deletion. */
static void place_kept_directories(struct new_tree *tree)
{
    for (struct kept_directory *kept = tree->heritage->directories; kept != NULL; kept = kept->hh.next) {
        struct zk_znode *znode = zk_tree_find(tree->source, zk_path(kept->path));
        if (znode == NULL && !tree->heritage->was_given_back)
            znode = add_granted_directory(tree, kept);
        if (znode == NULL)
            continue;
        znode->id = kept->node->id;
        znode->has_settings = true;
    }
}

static void place_quota(struct new_tree *tree, const struct zk_znode *limits)
{
    const struct zk_quota quota = zk_quota_read(limits);
    struct zk_znode *znode = zk_tree_find(tree->source, zk_path(limits->parent->path + strlen(ZK_QUOTAS)));
    if (znode == NULL || (quota.znodes < 0 && quota.bytes < 0))
        return;
    if (!zoo_cfg_is_on(&tree->run->cfg, "enforceQuota")) {
        findings_add(&tree->run->findings, WARNING, "%s: the hard quota is dropped, because enforceQuota is off",
                     znode->path);
        return;
    }
    if (quota.znodes == 0 || quota.znodes == 1 || quota.bytes == 0)
        findings_add(&tree->run->findings, WARNING, "%s: the hard quota will allow one child or one byte", znode->path);
    znode->has_settings = true;
}

/* Each ZooKeeper writes its configuration and the use of its quotas by itself, and so does pactd. */
static void place_builtin(struct new_tree *tree)
{
    for (struct zk_znode *znode = tree->source->by_path, *next; znode != NULL; znode = next) {
        next = znode->hh.next;
        if (zk_quota_is(znode->path, ZK_QUOTA_LIMITS))
            place_quota(tree, znode);
        else if (znode->children == NULL &&
                 (zk_quota_is(znode->path, ZK_QUOTA_USE) || strcmp(znode->path, ZK_CONFIG) == 0))
            zk_tree_remove(tree->source, znode);
    }
}

struct birth {
    uint64_t czxid;
    struct zk_znode *znode;
};

static int compare_births(const void *left, const void *right)
{
    const struct birth *a = left, *b = right;
    return a->czxid != b->czxid ? number_compare(&a->czxid, &b->czxid) : strcmp(a->znode->path, b->znode->path);
}

/* The table lists each parent before its children. */
static void number_znodes(struct zk_tree *source, struct state *state)
{
    assert(source->by_path != NULL);
    struct birth *births = mem_array(HASH_COUNT(source->by_path), sizeof *births);
    size_t count = 0;
    for (struct zk_znode *znode = source->by_path; znode != NULL; znode = znode->hh.next)
        births[count++] = (struct birth){(uint64_t)znode->czxid, znode};
    for (size_t i = count; i-- > 1;) {
        const struct zk_znode *znode = births[i].znode;
        znode->parent->height = (uint16_t)number_max(znode->parent->height, znode->height + 1u);
    }
    qsort(births, count, sizeof *births, compare_births);
    for (size_t i = 0; i < count; i++)
        if (births[i].znode->id == 0)
            births[i].znode->id = state->next_id++;
    free(births);
}

/* --- sessions --- */

/* A client brings its identities again when it reconnects. */
static void add_moved_session(struct state *state, int64_t id, uint32_t timeout_ms)
{
    static const char ids[] = "world:anyone";
    timeout_ms =
        (uint32_t)number_min(number_max(timeout_ms, LIMIT_SESSION_TIMEOUT_MIN_MS), LIMIT_CLIENT_TIMEOUT_MAX_MS);
    const struct session_info info = session_from_zookeeper((uint64_t)id, timeout_ms);
    struct session *session = session_new(state, &info);
    session->ids = ids_blob_new((struct bytes){ids, sizeof ids});
    session_after_change(state, session);
}

static void add_sessions(struct new_tree *tree, struct state *state)
{
    for (const struct zk_session *session = tree->source->sessions; session != NULL; session = session->hh.next) {
        add_moved_session(state, session->id, (uint32_t)session->timeout_ms);
        switch_count_session(&tree->run->figures, (uint32_t)session->timeout_ms);
    }
    for (const struct zk_znode *znode = tree->source->by_path; znode != NULL; znode = znode->hh.next) {
        if (!zk_znode_is_ephemeral(znode) || zk_tree_has_session(tree->source, znode->owner))
            continue;
        findings_add(&tree->run->findings, WARNING, "%s: the ephemeral has no session, and will be deleted",
                     znode->path);
        if (session_find(state, (uint64_t)znode->owner) == NULL)
            add_moved_session(state, znode->owner, 0);
    }
    if (state->sessions_by_id.count > LIMIT_SESSIONS)
        findings_add(&tree->run->findings, REFUSAL, "ZooKeeper has more than the %u sessions that pactd allows",
                     LIMIT_SESSIONS);
}

/* The stamp stays 0, so the first leader takes the time from its members' clocks, as in a new ensemble. */
void new_tree_plan(struct new_tree *tree)
{
    struct state *state = tree->heritage->state;
    state->zxid = state->zk_origin.zxid = (uint64_t)tree->source->zxid;
    place_builtin(tree);
    place_kept_directories(tree);
    number_znodes(tree->source, state);
    add_sessions(tree, state);
    tree->run->figures.zxid = state->zxid;
    tree->run->figures.znodes = HASH_COUNT(tree->source->by_path);
}
