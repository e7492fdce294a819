/* The links to the other members follow the member list. A replica's own list may be stale, so the replica tries other
 * addresses too. They come from a peer's newer list, from a member's introduction, and from the command line while
 * there is no leader. The list from before a change is also tried until that change is certain to last. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/runtime/ensemble/ensemble.h"
#include "replica/runtime/ensemble/roster.h"
#include "replica/runtime/leader/members_internal.h"
#include "replica/runtime/mounts/attach.h"

enum {
    SOURCES = 5,
    LEAVE_MS = 500, /* time for a removed member to hear that its removal is committed */
    /* The time spent on each of a member's possible addresses. Both ends must try the right address at the same moment,
     * so the replica with the lower id switches more slowly. */
    TRY_MS = 700,
    TRY_LONGER_MS = 1700,
};

/* Where members may be, the likeliest first. */
struct sources {
    struct membership lists[SOURCES];
    size_t count;
    struct membership *newest; /* the list that says who the members are */
    struct membership *before; /* the list whose voters are needed as well; NULL: there is none */
};

static struct membership *add_source(struct sources *sources, const struct membership *list)
{
    sources->lists[sources->count] = *list;
    return &sources->lists[sources->count++];
}

static struct sources *collect(const struct replica *replica, uint64_t now_ms)
{
    const struct roster *roster = replica->ensemble.roster;
    struct sources *sources = mem_new(sizeof *sources);
    struct membership own, callers = {0};
    uint64_t zxid;
    const bool logged = members_now(replica, &own, &zxid);
    const bool received = roster->received_zxid > zxid && !roster->overrides, moves = roster->options & ASKS_ADOPT;
    if (moves)
        add_source(sources, &roster->given);
    sources->newest = add_source(sources, received ? &roster->received : &own);
    if (received)
        add_source(sources, &own);
    if (logged && !received && replica->ensemble.before.count > 0 && !zab_list_settled(replica->ensemble.zab))
        sources->before = add_source(sources, &replica->ensemble.before);
    for (const struct caller *caller = roster->callers; caller < roster->callers + LIMIT_ENSEMBLE; caller++)
        if (caller->id != 0 && caller->wants_link)
            membership_put(&callers, &(struct listed){.id = caller->id, .place = caller->place});
    add_source(sources, &callers);
    if (logged && !moves && replica_is_alone(replica, now_ms))
        add_source(sources, &roster->given);
    return sources;
}

static size_t places_of(struct sources *sources, uint32_t id, const struct member_place *places[SOURCES])
{
    size_t count = 0;
    for (size_t i = 0; i < sources->count; i++) {
        const struct listed *listed = membership_find(&sources->lists[i], id);
        bool known = !listed;
        for (size_t k = 0; k < count && !known; k++)
            known = member_is_same_place(places[k], &listed->place);
        if (!known)
            places[count++] = &listed->place;
    }
    return count;
}

/* --- links that go and come --- */

static void remove_member(struct replica *replica, size_t index)
{
    struct member *member = replica->ensemble.members[index];
    peers_lose(replica, member);
    mesh_remove(replica->ensemble.mesh, member->id);
    free(member->address);
    free(member->peer_address);
    free(member);
    replica->ensemble.members[index] = replica->ensemble.members[--replica->ensemble.member_count];
}

static void add_member(struct replica *replica, uint32_t id, const struct member_place *place, uint64_t now_ms)
{
    char address[MEMBER_PLACE_BYTES], peer_address[MEMBER_PLACE_BYTES], text[256] = "";
    snprintf(address, sizeof address, "%s:%u", place->host, place->client_port);
    snprintf(peer_address, sizeof peer_address, "%s:%u", place->host, place->peer_port);
    struct member *member = peers_new(replica, id, address, peer_address);
    member->tried_ms = now_ms;
    if (mesh_add(replica->ensemble.mesh, &(struct mesh_peer){id, member->peer_address}, text, sizeof text) != ERR_OK) {
        report(REPORT_ERROR, "member %u: %s", id, text);
        remove_member(replica, replica->ensemble.member_count - 1);
    }
}

/* Returns whether the link to a member that has greeted can stay. A listed member is the replica at the listed address,
 * or the one with the listed data directory. Another replica with its id was replaced, and must not take its link. */
static bool may_stay(const struct member *member, struct sources *sources, bool is_in_a_source)
{
    const struct listed *listed = membership_find(sources->newest, member->id);
    const struct listed *before = sources->before ? membership_find(sources->before, member->id) : NULL;
    if (!listed)
        return is_in_a_source;
    return members_is_at(member, &listed->place) || members_names(listed, member->identity) ||
           (before && members_is_at(member, &before->place));
}

/* A new list can give a member another client port, or another name for its host, while the link stays. */
static void follow_address(struct member *member, const struct listed *listed)
{
    char address[MEMBER_PLACE_BYTES];
    if (!listed ||
        !(members_is_at(member, &listed->place) || member_is_same_place(&member->said.place, &listed->place)))
        return;
    snprintf(address, sizeof address, "%s:%u", listed->place.host, listed->place.client_port);
    if (strcmp(address, member->address) == 0)
        return;
    free(member->address);
    member->address = mem_text(address);
}

/* Keeps the link to a member, or ends it, or moves it to the member's next address. */
static void tend_member(struct replica *replica, size_t index, struct sources *sources, bool news, uint64_t now_ms)
{
    const struct member_place *places[SOURCES];
    struct member *member = replica->ensemble.members[index];
    const uint32_t id = member->id;
    const size_t count = places_of(sources, id, places);
    size_t at = 0;
    while (at < count && !members_is_at(member, places[at]))
        at++;
    if (member->greeted && members_is_left_behind(replica, member, member->identity))
        ensemble_drop(replica, member, ERR_EXISTS); /* The news of the move has come after the greeting. */
    if (member->greeted && may_stay(member, sources, at < count)) {
        member->leaving_ms = 0;
        member->tried_ms = now_ms;
        follow_address(member, membership_find(sources->newest, id));
        return;
    }
    if (member->greeted && member->leaving_ms == 0)
        member->leaving_ms = now_ms;
    if (member->greeted && now_ms - member->leaving_ms < LEAVE_MS)
        return;
    const bool greets_again = news && member->up; /* Its list differed, and may match now. */
    const bool is_tried = count > 1 && now_ms - member->tried_ms >= (replica->id < id ? TRY_LONGER_MS : TRY_MS);
    if (!member->greeted && at < count && !is_tried && !greets_again && (at == 0 || member->tried_ms != 0)) {
        member->leaving_ms = 0;
        return;
    }
    const size_t next = is_tried && member->tried_ms != 0 && at + 1 < count ? at + 1 : 0;
    const bool was_left_behind = member->refused == ERR_EXISTS;
    remove_member(replica, index);
    if (count > 0)
        add_member(replica, id, places[next], now_ms);
    if (was_left_behind && peers_find(replica, id)) /* The refusal is not reported at each round of the addresses. */
        peers_find(replica, id)->refused = ERR_EXISTS;
}

static void add_members(struct replica *replica, struct sources *sources, uint64_t now_ms)
{
    for (size_t i = 0; i < sources->count; i++)
        for (size_t k = 0; k < sources->lists[i].count; k++) {
            const struct listed *listed = &sources->lists[i].list[k];
            if (listed->id != replica->id && !peers_find(replica, listed->id) &&
                replica->ensemble.member_count < MESH_PEERS_MAX)
                add_member(replica, listed->id, &listed->place, now_ms);
        }
}

/* Takes this replica's own address from the list, because the others know it by that address. */
static void name_self(struct replica *replica, struct membership *members)
{
    char address[MEMBER_PLACE_BYTES];
    const struct listed *self = membership_find(members, replica->id);
    if (!self || !members_name_self(replica))
        return;
    snprintf(address, sizeof address, "%s:%u", self->place.host, self->place.client_port);
    if (strcmp(address, replica->member_address) == 0)
        return;
    free(replica->member_address);
    replica->member_address = mem_text(address);
}

void members_follow(struct replica *replica, uint64_t now_ms)
{
    uint64_t zxid;
    if (!replica->ensemble.mesh && (!members_have_port(replica) || !peers_begin(replica)))
        return;
    struct sources *sources = collect(replica, now_ms);
    members_logged(replica, &zxid);
    const bool news = zxid != replica->ensemble.followed_zxid;
    replica->ensemble.followed_zxid = zxid;
    name_self(replica, sources->newest);
    for (size_t i = replica->ensemble.member_count; i-- > 0;)
        tend_member(replica, i, sources, news, now_ms);
    add_members(replica, sources, now_ms);
    free(sources);
    if (news)
        attach_new_members(replica);
}
