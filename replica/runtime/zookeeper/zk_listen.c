/* zk_listen.c - opens the ports for ZooKeeper clients. A cluster that is prepared for a switch must not take
 * ZooKeeper's port after a reboot or an abort, and show another tree there. */
#include <stdio.h>

#include "proto/net/address.h"
#include "replica/runtime/history/restore.h"
#include "replica/runtime/zookeeper/zk_internal.h"
#include "replica/state/internal.h"
#include "replica/state/zk_origin.h"
#include "replica/zk/port/port_tls.h"

/* `tls` is NULL for the plain-text port. */
static int listen_for_clients(struct zk *zk, const char *address, struct port_tls *tls, char *text, size_t text_len)
{
    struct addresses addresses;
    char why[256] = "";
    if (!address)
        return ERR_OK;
    int code = address_find(address, &addresses, text, text_len);
    if (code != ERR_OK)
        return code;
    code = zk_port_listen(zk->port, (const struct sockaddr *)&addresses.list[0].at, tls, why, sizeof why);
    if (code != ERR_OK)
        snprintf(text, text_len, "%s: %s", address, why);
    else
        report(REPORT_INFO, "ZooKeeper's clients are served %son port %u", tls ? "with TLS " : "",
               zk_port_number(zk->port, tls != NULL));
    return code;
}

static int open_client_ports(struct zk *zk, char *text, size_t text_len)
{
    const struct replica_zookeeper *options = &zk->options;
    uint32_t *features = &zk->replica->zookeeper.features;
    *features &= ~(uint32_t)ZOOKEEPER_AWAITS_SWITCH;
    *features |= ZOOKEEPER_PORT | (zk->host.policy.sasl ? ZOOKEEPER_SASL : 0u);
    if (options->tls_address && port_tls_checks_clients(options->tls))
        *features |= ZOOKEEPER_X509;
    const int code = listen_for_clients(zk, options->address, NULL, text, text_len);
    return code == ERR_OK ? listen_for_clients(zk, options->tls_address, options->tls, text, text_len) : code;
}

static bool leads_to_grant(const struct state *state, const struct node *node)
{
    for (size_t i = 0; i < state->principal_count; i++)
        for (uint32_t j = 0; j < state->principals[i].grant_count; j++)
            for (const struct node *at = state_node(state, state->principals[i].grants[j].id); at; at = at->parent)
                if (at == node)
                    return true;
    return false;
}

/* The root gets an ACL from the first client or import. A client that has left nothing behind has only tried the
 * cluster, and a switch can still replace the tree. */
static bool is_used_by_clients(const struct state *state)
{
    uint64_t cursor = 0;
    if (node_acl(state_node(state, ROOT_ID)).len == 0)
        return false;
    for (const struct node *node; (node = state_each_node(state, &cursor));)
        if (node->id != ROOT_ID && !(node_is_directory(node) && leads_to_grant(state, node)))
            return true;
    return state_bytes(state) > 0;
}

/* --zookeeper-way-back alone may also belong to a cluster that serves a tree of its own. */
static bool awaits_switch(const struct zk_policy *policy, const struct state *state)
{
    if (state_zk_origin(state)->zxid != 0)
        return false;
    return policy->awaits_switch || (policy->keeps_way_back && cluster_is_named(state) && !is_used_by_clients(state));
}

int zk_listen(struct zk *zk, char *text, size_t text_len)
{
    const struct zk_policy *policy = &zk->host.policy;
    if (policy->keeps_way_back)
        zk->replica->zookeeper.features |= ZOOKEEPER_WAY_BACK;
    if (!awaits_switch(policy, zk->replica->state))
        return open_client_ports(zk, text, text_len);
    zk->replica->zookeeper.features |= ZOOKEEPER_AWAITS_SWITCH;
    report(REPORT_INFO, "--zookeeper-%s: the ZooKeeper ports stay closed until pactctl from-zookeeper has run",
           policy->awaits_switch ? "await-switch" : "way-back");
    return ERR_OK;
}

void zk_listen_after_switch(struct zk *zk)
{
    struct replica *replica = zk->replica;
    if (!(replica->zookeeper.features & ZOOKEEPER_AWAITS_SWITCH) || state_zk_origin(replica->state)->zxid == 0 ||
        zk_is_draining(replica))
        return;
    char text[LIMIT_TEXT_BYTES] = "";
    const int code = open_client_ports(zk, text, sizeof text);
    if (code != ERR_OK)
        replica_give_up(replica, code, text);
}
