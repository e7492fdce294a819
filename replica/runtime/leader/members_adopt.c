/* Implements --adopt for a disk that has a logged list. If the ensemble has a leader, the list of --ensemble is logged
 * like any other change. Without a leader, the replica overrides the logged list, so that a leader can be elected and
 * log the new list. */
#include <string.h>

#include "replica/runtime/leader/members_internal.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/state/apply/apply.h"

static bool read_logged(const struct replica *replica, struct membership *members)
{
    uint64_t zxid;
    return membership_read(state_membership(replica->state, &zxid), members) == ERR_OK;
}

bool adopt_is_logged(const struct replica *replica)
{
    const struct membership *given = &replica->ensemble.roster->given;
    struct membership logged;
    if (!adopt_keeps_ids(replica) || !read_logged(replica, &logged))
        return false;
    for (size_t i = 0; i < given->count; i++)
        if (!member_is_same_place(&logged.list[i].place, &given->list[i].place))
            return false;
    return members_names(membership_find(&logged, replica->id), store_identity(replica->store));
}

/* Observers stay observers, unless nobody else is left. */
void adopt_overriding_list(const struct replica *replica, struct membership *members)
{
    struct membership logged = {0};
    size_t votes = 0;
    read_logged(replica, &logged);
    *members = replica->ensemble.roster->given;
    for (size_t i = 0; i < members->count; i++) {
        const struct listed *known = membership_find(&logged, members->list[i].id);
        if ((known && known->vote == MEMBER_OBSERVES) || votes == LIMIT_REPLICAS)
            members->list[i].vote = MEMBER_OBSERVES;
        else
            votes++;
    }
    for (size_t i = 0; votes == 0 && i < members->count && i < LIMIT_REPLICAS; i++)
        members->list[i].vote = MEMBER_VOTES;
}

uint32_t adopt_left_out(const struct replica *replica)
{
    struct membership logged = {0};
    read_logged(replica, &logged);
    for (size_t i = 0; i < replica->ensemble.member_count; i++) {
        const struct member *member = replica->ensemble.members[i];
        const struct listed *given = membership_find(&replica->ensemble.roster->given, member->id);
        if (member->greeted && member->leaving_ms == 0 && membership_find(&logged, member->id) &&
            (!given || !member_is_same_place(&given->place, &member->said.place)))
            return member->id;
    }
    return 0;
}

bool adopt_keeps_ids(const struct replica *replica)
{
    const struct membership *given = &replica->ensemble.roster->given;
    struct membership logged;
    bool same = read_logged(replica, &logged) && logged.count == given->count;
    for (size_t i = 0; same && i < given->count; i++)
        same = logged.list[i].id == given->list[i].id;
    return same;
}

/* --- the leader --- */

/* Members that stay keep their vote and their data directory. New ones join as by `pactctl member add`. */
static bool log_given(struct replica *replica, struct membership *logged)
{
    struct membership members = replica->ensemble.roster->given;
    size_t voters = 0;
    for (size_t i = 0; i < members.count; i++) {
        struct listed *listed = &members.list[i];
        const struct listed *known = membership_find(logged, listed->id);
        const struct member_place place = listed->place;
        *listed = known ? *known : (struct listed){.id = listed->id, .vote = MEMBER_JOINS, .none = true};
        listed->place = place;
        voters += listed->vote != MEMBER_OBSERVES;
    }
    return voters <= LIMIT_REPLICAS && members_log(replica, &members) == ERR_OK;
}

/* Returns the address that a member asks for, or NULL. The only member of an ensemble needs no --adopt for that. */
static const struct member_place *asked_place(struct replica *replica, const struct listed *listed, bool alone)
{
    if (listed->id == replica->id) {
        const struct listed *self = membership_find(&replica->ensemble.roster->given, replica->id);
        return self && (replica->ensemble.roster->adopts || alone) ? &self->place : NULL;
    }
    const struct member *member = peers_find(replica, listed->id);
    const bool asks = member && member->greeted && member->said.adopts && members_names(listed, member->identity);
    return asks ? &member->said.place : NULL;
}

static bool log_moves(struct replica *replica, struct membership *members)
{
    bool moved = false;
    for (size_t i = 0; i < members->count; i++) {
        struct listed there = members->list[i];
        const struct member_place *place = asked_place(replica, &there, members->count == 1);
        if (!place || member_is_same_place(place, &there.place))
            continue;
        there.place = *place;
        if (members_clash(members, &there))
            continue;
        members->list[i] = there;
        moved = true;
    }
    return moved && members_log(replica, members) == ERR_OK;
}

bool adopt_lead(struct replica *replica)
{
    struct membership members;
    if (!read_logged(replica, &members))
        return false;
    if (replica->ensemble.roster->overrides) {
        adopt_overriding_list(replica, &members);
        members_name_all(replica, &members);
        return replica->leader.proposed_zxid == 0 && members_log(replica, &members) == ERR_OK;
    }
    if (replica->ensemble.roster->adopts && !adopt_is_logged(replica) && adopt_left_out(replica) == 0 &&
        log_given(replica, &members))
        return true;
    return log_moves(replica, &members);
}

/* --- the end of an adoption --- */

void members_changed_by_request(struct replica *replica)
{
    if (replica->ensemble.roster->adopts && replica->serving && !replica->ensemble.roster->overrides) {
        members_adopt_done(replica);
        replica->ensemble.roster->adopts = false;
    }
    for (size_t i = 0; i < replica->ensemble.member_count && replica_leads(replica); i++)
        replica->ensemble.members[i]->said.adopts = false;
}
