/* Simulates changes of members. The first mount plays an operator who removes members and adds them again, as voters or
 * as observers. The checks and the faults need to know which lists of members are in effect. */
#include "tests/sim/members.h"

#include <assert.h>
#include <stdio.h>

#include "replica/runtime/leader/members.h"
#include "replica/zab/plant.h"
#include "tests/sim/mount.h"
#include "tests/sim/server_internal.h"
#include "tests/sim/wrap.h"
#include "tests/support/error_name.h"

WRAP(members_change);

/* --- lists --- */

/* `ids` has a bit for each member, which runs on the machine of its own number. */
static void list_machines(unsigned ids, struct membership *members)
{
    members->count = 0;
    for (uint32_t id = 1; id <= SERVERS_MAX; id++) {
        if (!(ids >> id & 1))
            continue;
        struct listed listed = {.id = id, .vote = MEMBER_VOTES, .any = true, .place = {.host = SERVER_HOST}};
        listed.place.peer_port = (uint16_t)id;
        listed.place.client_port = (uint16_t)(CLIENT_PORTS + id);
        membership_put(members, &listed);
    }
}

/* Until a list is logged, the list from the founders' command line applies. */
static void read_list(const struct cluster *cluster, struct bytes text, struct membership *members)
{
    if (text.len == 0) {
        list_machines(cluster->founders, members);
        return;
    }
    int code = membership_read(text, members);
    assert(code == ERR_OK);
}

static void find_voters(const struct cluster *cluster, struct bytes text, struct zab_list *list)
{
    struct membership members;
    read_list(cluster, text, &members);
    list->count = 0;
    for (size_t i = 0; i < members.count; i++) {
        const struct listed *listed = &members.list[i];
        if (listed->vote == MEMBER_VOTES)
            list->voters[list->count++] = (struct zab_voter){.id = listed->id};
    }
}

/* Returns false if the entry does not change the list of members. */
static bool changed_by(struct cluster *cluster, const struct item *item, struct zab_list *list)
{
    struct entry entry;
    if (!item->sets_members)
        return false;
    item_decode(cluster, item, &entry);
    find_voters(cluster, entry.request.set_members.list, list);
    return true;
}

bool members_list(const struct cluster *cluster, uint32_t id)
{
    struct membership members;
    read_list(cluster, check_membership(cluster), &members);
    return membership_find(&members, id);
}

bool members_vote(const struct cluster *cluster, uint32_t id)
{
    struct membership members;
    read_list(cluster, check_membership(cluster), &members);
    const struct listed *listed = membership_find(&members, id);
    return listed && listed->vote == MEMBER_VOTES;
}

/* --- the operator --- */

/* An empty replica founds an ensemble if no member reaches it and all others in its list are empty too. The lists here
 * therefore contain most of the machines. test_members.c tests short lists. */
void members_choose_list(struct server *server)
{
    struct cluster *cluster = server->cluster;
    struct server_command command = {.id = server->id};
    struct membership chosen, members;
    struct entry entry;
    const struct item *item;
    uint64_t lists = 1;
    read_list(cluster, (struct bytes){0}, &chosen);
    if (!membership_find(&chosen, server->id))
        list_machines((2u << cluster->server_count) - 2, &chosen);
    for (size_t i = 0; (item = check_entry(cluster, i)) != NULL; i++) {
        if (!item->sets_members)
            continue;
        item_decode(cluster, item, &entry);
        read_list(cluster, entry.request.set_members.list, &members);
        if (membership_find(&members, server->id) && 2 * members.count > cluster->server_count &&
            pick(cluster, ++lists) == 0)
            chosen = members;
    }
    for (size_t i = 0; i < chosen.count; i++)
        command.machines[chosen.list[i].id] = (uint8_t)chosen.list[i].id;
    server_set_command(server, &command);
}

static bool holds_promises(const struct server *server)
{
    struct server_view view;
    server_view(server, &view);
    return view.voter && !view.damaged;
}

/* An operator does not rely on a broken disk. Most of the remaining voters must still have all that they
 * acknowledged. */
static bool is_prudent(const struct cluster *cluster, const struct replica *leader, const struct op_set_members *op)
{
    struct membership members;
    uint64_t zxid;
    size_t votes = 0, lost = 0;
    if (op->change != MEMBER_REMOVE)
        return !cluster->servers[op->id - 1]->flipped;
    members_now(leader, &members, &zxid);
    for (size_t i = 0; i < members.count; i++) {
        const struct listed *listed = &members.list[i];
        const bool stays = listed->vote == MEMBER_VOTES && listed->id != op->id;
        votes += stays;
        lost += stays && !holds_promises(cluster->servers[listed->id - 1]);
    }
    return 2 * lost < votes && members.count == cluster->server_count;
}

/* A disk can be lost while the request is in flight, so is_prudent is checked when the leader receives the request. */
void __wrap_members_change(struct replica *replica, uint64_t session, const struct request *asked,
                           struct request *judged)
{
    struct cluster *cluster = server_running()->cluster;
    if (ZAB_BUG(SECOND_CHANGE))
        replica->leader.proposed_zxid = 0;
    if (cluster->options.script || (!cluster->healed && is_prudent(cluster, replica, &asked->set_members))) {
        __real_members_change(replica, session, asked, judged);
        return;
    }
    *judged = *asked;
    judged->set_members.code = ERR_BUSY;
}

static void changed(void *arg, const struct result *result)
{
    struct mount *mount = arg;
    trace(mount->cluster, "mount %u: a change of the members returns %s", mount->index, error_name(result->code));
    mount->cluster->outcome->counts.changes += result->code == ERR_OK;
}

static void ask_change(struct mount *mount, const struct membership *members, uint32_t id)
{
    char place[32];
    const struct listed *listed = membership_find((struct membership *)members, id);
    const int len = snprintf(place, sizeof place, SERVER_HOST ":%u:%u", id, CLIENT_PORTS + id);
    struct request request = {.kind = OP_SET_MEMBERS, .set_members = {.change = MEMBER_REMOVE, .id = id}};
    if (!listed || listed->vote == MEMBER_OBSERVES) {
        request.set_members.change = MEMBER_ADD;
        request.set_members.place = (struct bytes){place, (size_t)len};
        request.set_members.observes = !listed && chance(mount->cluster, 500);
    }
    mount_submit(mount, &request, false, changed, mount);
}

void members_turn(struct mount *mount)
{
    struct cluster *cluster = mount->cluster;
    struct membership members;
    if (cluster_is_alone(cluster))
        return;
    read_list(cluster, check_membership(cluster), &members);
    for (uint32_t id = 1; id <= cluster->server_count; id++)
        if (!membership_find(&members, id))
            ask_change(mount, &members, id);
    for (uint64_t left = pick(cluster, 4); left > 0; left--)
        ask_change(mount, &members, (uint32_t)pick_between(cluster, 1, cluster->server_count));
}

/* --- for the checks --- */

/* Returns whether this replica's disk can be lost. Every majority of the list must still contain an intact voter. */
static bool is_spared(const struct cluster *cluster, const struct zab_list *list, uint32_t id)
{
    size_t lost = 0;
    bool listed = false;
    for (size_t i = 0; i < list->count; i++) {
        lost += !holds_promises(cluster->servers[list->voters[i].id - 1]);
        listed |= list->voters[i].id == id;
    }
    return !listed || lost < (list->count - 1) / 2;
}

/* Applies is_spared to all lists that count in this log: those that may still be committed, and the last two. Until the
 * last two lists agree, a replica that starts from this log needs a majority of both. */
static bool is_spared_by_log(struct cluster *cluster, const struct items *log, uint32_t id)
{
    struct zab_list last[2] = {0};
    bool spared = true;
    for (size_t i = 0; i < log->count; i++) {
        struct zab_list list;
        if (!changed_by(cluster, log->list[i], &list))
            continue;
        last[0] = last[1];
        last[1] = list;
        if (log->list[i]->zxid > check_committed(cluster))
            spared = spared && is_spared(cluster, &list, id);
    }
    for (size_t i = 0; i < 2; i++)
        spared = spared && (last[i].count == 0 || is_spared(cluster, &last[i], id));
    return spared;
}

bool members_spare(struct cluster *cluster, uint32_t id)
{
    struct zab_list list;
    find_voters(cluster, check_membership(cluster), &list);
    bool spared = is_spared(cluster, &list, id);
    for (unsigned i = 0; i < cluster->server_count && spared; i++)
        spared = is_spared_by_log(cluster, server_log(cluster->servers[i]), id);
    return spared;
}

static bool is_majority(const struct zab_list *list, unsigned set)
{
    size_t count = 0;
    for (size_t i = 0; i < list->count; i++)
        count += set >> (list->voters[i].id - 1) & 1;
    return 2 * count > list->count;
}

bool members_suffice(struct cluster *cluster, unsigned set)
{
    struct zab_list list;
    find_voters(cluster, check_membership(cluster), &list);
    bool suffice = is_majority(&list, set);
    for (unsigned i = 0; i < cluster->server_count; i++) {
        const struct items *log = server_log(cluster->servers[i]);
        for (size_t k = 0; k < log->count && (set >> i & 1); k++)
            if (log->list[k]->zxid > check_committed(cluster) && changed_by(cluster, log->list[k], &list))
                suffice &= is_majority(&list, set);
    }
    return suffice;
}

/* A script may run a member on any machine. A replica with a damaged disk may have acknowledged the entry before the
 * damage. */
static bool member_holds(const struct cluster *cluster, uint32_t id, const struct item *item)
{
    for (unsigned i = 0; i < cluster->server_count; i++) {
        struct server_view view;
        server_view(cluster->servers[i], &view);
        if (view.id == id && (view.damaged || server_holds(cluster->servers[i], item->zxid, item->hash)))
            return true;
    }
    return false;
}

static bool is_held(struct cluster *cluster, const struct zab_list *list, const struct item *item)
{
    size_t holders = 0;
    for (size_t i = 0; i < list->count; i++)
        holders += member_holds(cluster, list->voters[i].id, item);
    return holders > list->count / 2;
}

bool members_hold(struct cluster *cluster, const struct item *item)
{
    struct zab_list list;
    find_voters(cluster, check_membership(cluster), &list);
    return is_held(cluster, &list, item) && (!changed_by(cluster, item, &list) || is_held(cluster, &list, item));
}

bool members_alone(struct cluster *cluster, uint32_t id)
{
    struct zab_list list;
    find_voters(cluster, check_membership(cluster), &list);
    return list.count == 1 && list.voters[0].id == id;
}
