#include "fs/pactctl/switch/quorums.h"

#include <inttypes.h>

#include "proto/base/number.h"
#include "proto/net/address.h"
#include "replica/state/apply/apply.h"

/* Returns false if no change of the members is logged. The list may then lack its addresses, or be empty. */
static bool find_members(const struct switch_run *run, const struct stored *stored, struct membership *members)
{
    uint64_t zxid;
    const struct bytes logged = state_membership(stored->state, &zxid);
    if (logged.len > 0 && membership_read(logged, members) == ERR_OK)
        return true;
    members->count = 0;
    for (size_t i = 0; i < LIMIT_REPLICAS && stored->ids.members[i] != 0; i++)
        membership_put(members, &(struct listed){.id = stored->ids.members[i], .vote = MEMBER_VOTES});
    if (members->count == 0 && run->host != NULL)
        for (size_t i = 0; i < run->host->replica.members.count; i++)
            membership_put(members,
                           &(struct listed){.id = run->host->replica.members.list[i].id, .vote = MEMBER_VOTES});
    return false;
}

/* The members belong on the voters, so an observer is sure to have one only if all servers do. */
static void check_observers(struct switch_run *run, size_t member_count)
{
    const struct zoo_cfg *cfg = &run->cfg;
    if (member_count >= cfg->server_count)
        return;
    for (const struct zoo_server *server = cfg->servers; server < cfg->servers + cfg->server_count; server++)
        if (!server->votes && server != cfg->self)
            findings_add(&run->findings, WARNING,
                         "server.%" PRIu64 " at %s is an observer: its clients lose their server, unless that host has "
                         "a member or they know other addresses",
                         server->id, server->election.host);
}

void quorums_check_way_there(struct switch_run *run, const struct stored *stored)
{
    struct membership members;
    const struct zoo_cfg *cfg = &run->cfg;
    find_members(run, stored, &members);
    if (!cfg->self->votes)
        findings_add(&run->findings, WARNING,
                     "this ZooKeeper is an observer, so this member does not count towards the majority");
    check_observers(run, members.count);
    if (members.count == 0 || (state_zxid(stored->state) == 0 && run->host == NULL))
        return; /* The replica has promised nothing, and may get another --ensemble. */
    if (membership_votes(&members) < members.count)
        findings_add(&run->findings, REFUSAL,
                     "the cluster has members without a vote; remove them, and add them after the switch");
    else if (members.count < zoo_cfg_seat(cfg).quorum)
        findings_add(&run->findings, REFUSAL,
                     "the members must be a majority of ZooKeeper's %zu voters: that takes %u, but the cluster has %zu",
                     cfg->voter_count, zoo_cfg_seat(cfg).quorum, members.count);
    else if (members.count > cfg->server_count)
        findings_add(&run->findings, REFUSAL,
                     "each of the %zu members needs a ZooKeeper on its host, but %s has %zu; add the other members "
                     "after the switch",
                     members.count, cfg->path, cfg->server_count);
    else if (members.count < cfg->voter_count)
        findings_add(&run->findings, WARNING,
                     "the clients of the voters that are no members lose their server, and the way back will need a "
                     "zoo.cfg without those voters");
}

static bool resolve_host(const char *host, struct addresses *addresses)
{
    char text[ADDRESS_BYTES];
    snprintf(text, sizeof text, "%s:1", host);
    return address_resolve_all(text, addresses) == ERR_OK;
}

static bool are_one_host(const char *first, const char *second)
{
    struct addresses a, b;
    if (strcmp(first, second) == 0)
        return true;
    if (!resolve_host(first, &a) || !resolve_host(second, &b))
        return false;
    for (size_t i = 0; i < a.count; i++)
        for (size_t j = 0; j < b.count; j++)
            if (strcmp(a.list[i].url, b.list[j].url) == 0)
                return true;
    return false;
}

/* Removes the voting member that runs beside this server from the list. Returns false if there is none. */
static bool take_member_of(const struct zoo_server *server, struct membership *members)
{
    for (size_t i = 0; i < members->count; i++)
        if (members->list[i].vote == MEMBER_VOTES && are_one_host(members->list[i].place.host, server->election.host))
            return membership_remove(members, members->list[i].id);
    return false;
}

static size_t count_common_hosts(const struct zoo_cfg *cfg, struct membership *members, uint32_t own_id)
{
    size_t count = membership_remove(members, own_id) && cfg->self->votes;
    for (const struct zoo_server *server = cfg->servers; server < cfg->servers + cfg->server_count; server++)
        count += server != cfg->self && server->votes && take_member_of(server, members);
    return count;
}

/* Returns whether each majority of one system shares a host with each majority of the other. */
static bool majorities_meet(size_t zookeeper_voters, size_t pactd_voters, size_t common)
{
    return (zookeeper_voters / 2 + 1) + (pactd_voters / 2 + 1) > zookeeper_voters + pactd_voters - common;
}

void quorums_check_way_back(struct switch_run *run, const struct stored *stored)
{
    struct membership members;
    const struct zoo_cfg *cfg = &run->cfg;
    if (run->journal.phase == SWITCH_DONE && stored_is_unused(stored))
        return; /* pactd cannot begin without this member. */
    const bool has_changed = find_members(run, stored, &members);
    const struct listed *self = membership_find(&members, stored->ids.id);
    const size_t voters = membership_votes(&members);
    const bool votes =
        self != NULL && self->vote == MEMBER_VOTES && (stored->epochs.voter || stored->notes.roll_called);
    if (stored->notes.superseded || (cfg->self->votes && !votes))
        findings_add_named(&run->findings, DOUBT, "no-vote",
                           "%s is not the data of a voting member, and may lack acknowledged writes", run->data_path);
    if (cfg->has_custom_quorums)
        findings_add_named(&run->findings, DOUBT, "custom-quorums",
                           "%s has groups or an oracle, so ZooKeeper could begin while pactd serves", cfg->path);
    else if (!majorities_meet(cfg->voter_count, voters, (size_t)number_min(cfg->voter_count, voters)))
        findings_add(
            &run->findings, REFUSAL,
            "%s has %zu voters and pactd has %zu, so both systems could serve at once; give both the same voters",
            cfg->path, cfg->voter_count, voters);
    else if (has_changed &&
             !majorities_meet(cfg->voter_count, voters, count_common_hosts(cfg, &members, stored->ids.id)))
        findings_add_named(
            &run->findings, DOUBT, "other-voters",
            "the voters in %s are not at the addresses of pactd's voters, so both systems could serve at once",
            cfg->path);
    else if (!has_changed && !stored->notes.founders_voted && cfg->server_count > number_max(cfg->voter_count, voters))
        findings_add_named(
            &run->findings, DOUBT, "observer-member",
            "a member may be one of the observers in %s, so both systems could serve at once; give both the "
            "same voters",
            cfg->path);
}
