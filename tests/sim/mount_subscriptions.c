/* Simulates the kernel's use of a view: it looks into directories, opens files, and forgets them again. */
#include "replica/view/view_read.h"
#include "tests/sim/mount.h"
#include "tests/sim/tree.h"
#include "tests/sim/view.h"

enum { PROBE_US = 300 * MS };

/* Returns a random directory or other name of tree.c's tree that the view has. Returns the root if there is none. */
static const struct node *any_name(struct mount *mount, bool directory)
{
    const struct state *tree = mount_tree(mount);
    const struct node *node, *chosen = state_node(tree, ROOT_ID);
    uint64_t count = 0;
    for (uint64_t cursor = 0; (node = state_each_name(tree, &cursor)) != NULL;)
        if (node_has_names(node) == directory &&
            (tree_has(tree, node_own_id(node)) || node_parent_id(node) == VIEW_SHELF_ID) &&
            pick(mount->cluster, ++count) == 0)
            chosen = node;
    return chosen;
}

static uint64_t znode_of(const struct node *name)
{
    struct node_stat stat;
    node_stat(name, &stat);
    return stat.id;
}

static void run_change(struct cluster *cluster, struct event *event)
{
    tree_turn(cluster->mounts[event->end - SERVERS_MAX], event->tag);
}

/* Lets another mount change the directory while it is being listed. This race would rarely happen by chance. */
static void meet_listing(struct mount *mount, uint64_t id)
{
    const struct event event = {
        .run = run_change, .end = SERVERS_MAX + (mount->index + 1) % 2, .other = ENDS_MAX, .tag = id};
    for (unsigned left = 3; left > 0; left--)
        event_add(mount->cluster, event, pick(mount->cluster, 20 * MS));
}

static void hold(struct mount *mount, enum subscription_kind kind, uint64_t id, bool probe)
{
    struct view_ask *ask = view_asks(mount->view, kind, id, probe);
    if (!ask)
        return;
    struct process *before = process_enter(&mount->process);
    client_subscribe(mount->client, kind == SUBSCRIBE_CONTENT && id % 4 != 0 ? SUBSCRIBE_FETCH : kind, id,
                     view_answered, ask);
    process_leave(before);
    if (kind == SUBSCRIBE_NAMES && chance(mount->cluster, 300))
        meet_listing(mount, id);
}

/* A mount may also subscribe to a znode that it has never received, as after a restart of its worker. A hostile mount
 * may subscribe to a znode that it may not read. */
static void look(struct mount *mount)
{
    struct cluster *cluster = mount->cluster;
    const uint64_t kind = pick(cluster, 100);
    if (kind < 15) {
        hold(mount, SUBSCRIBE_CONTENT, znode_of(any_name(mount, false)), false);
    } else if (kind < 45) {
        hold(mount, SUBSCRIBE_NAMES, znode_of(any_name(mount, true)), false);
    } else if (kind < 58) {
        hold(mount, SUBSCRIBE_NAMES, tree_any_id(cluster, true), false);
    } else if (kind < 66) {
        hold(mount, SUBSCRIBE_NODE, tree_any_id(cluster, false), false);
    } else if (kind < 70) {
        hold(mount, SUBSCRIBE_SUMS, znode_of(any_name(mount, true)), false);
    } else {
        mount->lets_go = true;
        process_wake(&mount->process, 0);
    }
}

static void run_look(struct cluster *cluster, struct event *event)
{
    struct mount *mount = cluster->mounts[event->end - SERVERS_MAX];
    for (unsigned left = chance(cluster, 150) ? 4 : 1; left > 0 && state_zxid(mount_tree(mount)) != 0; left--)
        look(mount);
    event_add(cluster, *event, spread(cluster, mount->look_us) + MS);
}

static void run_probe(struct cluster *cluster, struct event *event)
{
    hold(cluster->mounts[event->end - SERVERS_MAX], SUBSCRIBE_NODE, ROOT_ID, true);
    event_add(cluster, *event, PROBE_US);
}

void holds_begin(struct mount *mount)
{
    struct event event = {.run = run_look, .end = mount->process.end, .other = ENDS_MAX};
    mount->look_us = cluster_pause_us(mount->cluster, 100, 1500);
    event_add(mount->cluster, event, pick(mount->cluster, 1000 * MS));
    event.run = run_probe;
    event_add(mount->cluster, event, PROBE_US);
}

static bool is_unused(void *arg, uint64_t id)
{
    view_lets_go(arg, id);
    return true;
}

static bool is_closed(void *arg, uint64_t id)
{
    view_drops_content(arg, id);
    return true;
}

/* Unsubscribes from a znode. The root stays, because the programs need its names. */
static void let_go(struct mount *mount)
{
    const bool content = chance(mount->cluster, 250);
    uint64_t ids[3];
    size_t count = 0;
    for (uint64_t left = pick_between(mount->cluster, 1, 3); left > 0; left--) {
        ids[count] = znode_of(any_name(mount, !content && chance(mount->cluster, 800)));
        count += ids[count] != ROOT_ID;
    }
    if (!content && count > 0 && node_has_names(state_node(mount_tree(mount), ids[0]))) {
        mount->left = ids[0];
        if (chance(mount->cluster, 300)) /* This listing may cross the unsubscribe. */
            hold(mount, SUBSCRIBE_NAMES, ids[0], false);
    }
    if (!content)
        client_unsubscribe(mount->client, ids, count, is_unused, mount->view);
    else if (mount->content_at_open)
        client_unsubscribe_content(mount->client, ids, count, is_closed, mount->view);
}

/* A lookup asks for nothing in a directory that the view lists. */
static void use_again(struct mount *mount)
{
    const struct node *directory = mount->left ? state_node(mount_tree(mount), mount->left) : NULL;
    if (!directory || !node_has_names(directory) || node_is_partial(directory))
        return;
    view_relies(mount->view, mount->left);
    mount->left = 0;
}

void holds_idle(struct mount *mount)
{
    told_all(mount->view);
    use_again(mount);
    if (mount->lets_go)
        let_go(mount);
    mount->lets_go = false;
    if (view_needs_round(mount->view))
        hold(mount, SUBSCRIBE_NODE, ROOT_ID, false);
}
