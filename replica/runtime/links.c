/* Links to the other members follow the member list. A replica's list may be stale if it was away while others moved or
 * joined, so a peer with a newer list sends it in its greeting. A replica without a leader also tries the command
 * line's list. The list from before a change is tried as long as that change may not last. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "proto/memory.h"
#include "replica/runtime/attach.h"
#include "replica/runtime/ensemble.h"
#include "replica/runtime/members.h"

enum {
    SOURCES = 4,
    LEAVE_MS = 500, /* time for a removed member to hear that its removal is committed */
    TRY_MS = 1000,  /* time spent on each of a member's possible addresses */
};

/* Where members may be, the likeliest first. */
struct sources {
    struct membership lists[SOURCES];
    size_t count;
};

void members_told(struct replica *replica, struct bytes list, uint64_t zxid)
{
    struct membership members;
    if (zxid <= replica->told_zxid || membership_read(list, &members) != ERR_OK)
        return;
    replica->told = members;
    replica->told_zxid = zxid;
}

static struct sources *collect(const struct replica *replica, uint64_t now_ms)
{
    struct sources *sources = mem_new(sizeof *sources);
    struct membership own;
    uint64_t zxid;
    const bool logged = members_now(replica, &own, &zxid);
    if (replica->told_zxid > zxid)
        sources->lists[sources->count++] = replica->told;
    sources->lists[sources->count++] = own;
    if (logged && replica->before.count > 0 && !zab_list_settled(replica->zab))
        sources->lists[sources->count++] = replica->before;
    if (logged && replica_is_alone(replica, now_ms))
        members_given(replica, &sources->lists[sources->count++]);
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

/* --- links that go --- */

static void remove_member(struct replica *replica, size_t index)
{
    struct member *member = replica->members[index];
    peers_lose(replica, member);
    mesh_remove(replica->mesh, member->id);
    free(member->address);
    free(member->peer_address);
    free(member);
    replica->members[index] = replica->members[--replica->member_count];
}

/* Returns whether the link can stay. A connected member may be at any of its addresses; one that is down must be at the
 * address whose turn it is. */
static bool is_placed(const struct member *member, const struct member_place *const *places, size_t count, size_t turn)
{
    if (count > 0 && !member->up)
        return members_is_at(member, places[turn % count]);
    for (size_t i = 0; i < count; i++)
        if (members_is_at(member, places[i]))
            return true;
    return false;
}

static void drop_members(struct replica *replica, struct sources *sources, bool news, uint64_t now_ms)
{
    for (size_t i = replica->member_count; i-- > 0;) {
        const struct member_place *places[SOURCES];
        struct member *member = replica->members[i];
        size_t count = places_of(sources, member->id, places);
        if (news && member->up && !member->greeted) { /* its list differed and may match now: greet again */
            remove_member(replica, i);
            continue;
        }
        if (is_placed(member, places, count, replica->serving ? 0 : now_ms / TRY_MS)) {
            member->leaving_ms = 0;
            continue;
        }
        if (member->leaving_ms == 0)
            member->leaving_ms = now_ms;
        if (!member->up || now_ms - member->leaving_ms >= LEAVE_MS)
            remove_member(replica, i);
    }
}

/* --- links that come --- */

static void add_member(struct replica *replica, uint32_t id, const struct member_place *place)
{
    char address[MEMBER_PLACE_BYTES], peer_address[MEMBER_PLACE_BYTES], text[256] = "";
    snprintf(address, sizeof address, "%s:%u", place->host, place->client_port);
    snprintf(peer_address, sizeof peer_address, "%s:%u", place->host, place->peer_port);
    struct member *member = peers_new(replica, id, address, peer_address);
    if (mesh_add(replica->mesh, &(struct mesh_peer){id, member->peer_address}, text, sizeof text) != ERR_OK) {
        report(REPORT_ERROR, "member %u: %s", id, text);
        remove_member(replica, replica->member_count - 1);
    } else if (*text) {
        report(REPORT_WARN, "%s", text);
    }
}

static void add_members(struct replica *replica, struct sources *sources, uint64_t now_ms)
{
    for (size_t i = 0; i < sources->count; i++)
        for (size_t k = 0; k < sources->lists[i].count; k++) {
            const struct member_place *places[SOURCES];
            uint32_t id = sources->lists[i].list[k].id;
            if (id == replica->id || peers_find(replica, id) || replica->member_count == MESH_PEERS_MAX)
                continue;
            size_t count = places_of(sources, id, places);
            assert(count > 0); /* this list has it */
            add_member(replica, id, places[replica->serving ? 0 : now_ms / TRY_MS % count]);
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

static void tell_mounts(struct replica *replica)
{
    struct attachment *attachment;
    DL_FOREACH(replica->attachments, attachment)
    attach_tell_members(replica, attachment);
}

void members_follow(struct replica *replica, uint64_t now_ms)
{
    uint64_t zxid;
    if (members_logged(replica, &zxid).len == 0 && replica->told_zxid == 0)
        return; /* the members of the command line are all there are */
    if (!replica->mesh && !peers_begin(replica))
        return;
    struct sources *sources = collect(replica, now_ms);
    const bool news = zxid != replica->followed_zxid;
    replica->followed_zxid = zxid;
    name_self(replica, &sources->lists[0]);
    drop_members(replica, sources, news, now_ms);
    add_members(replica, sources, now_ms);
    free(sources);
    if (news)
        tell_mounts(replica);
}
