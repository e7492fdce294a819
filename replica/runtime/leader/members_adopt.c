/* Implements --adopt. A leader logs new addresses, or a new list, like any other change. The members find each other
 * at new addresses by themselves, so the election needs no exception for that. Only a copy of another member's data
 * directory overrides the logged list, which would give that copy no vote. The ids that vote stay even then, because
 * members that do not answer may have a leader. */
#include <string.h>

#include "replica/runtime/leader/members_internal.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/state/apply/apply.h"

static bool read_logged(const struct replica *replica, struct membership *members)
{
    uint64_t zxid;
    return membership_read(state_membership(replica->state, &zxid), members) == ERR_OK;
}

static bool has_place(struct membership *members, const struct listed *wanted)
{
    const struct listed *listed = membership_find(members, wanted->id);
    return listed && member_is_same_place(&listed->place, &wanted->place);
}

bool adopt_is_logged(const struct replica *replica)
{
    const struct membership *given = &replica->ensemble.roster->given;
    const bool is_whole = replica->ensemble.roster->adoption == ADOPTS_LIST;
    struct membership logged;
    if (!read_logged(replica, &logged) || (is_whole && logged.count != given->count))
        return false;
    for (size_t i = 0; i < given->count; i++)
        if ((is_whole || given->list[i].id == replica->id) && !has_place(&logged, &given->list[i]))
            return false;
    const struct listed *self = membership_find(&logged, replica->id);
    return self && members_names(self, store_identity(replica->store));
}

bool adopt_is_copy(const struct replica *replica)
{
    struct membership logged = {0};
    bool is_named = false;
    read_logged(replica, &logged);
    for (size_t i = 0; i < logged.count; i++) {
        if (!members_names(&logged.list[i], store_identity(replica->store)))
            continue;
        if (logged.list[i].id == replica->id)
            return false;
        is_named = true;
    }
    return is_named;
}

/* If --ensemble still has the only voter, that replica leads by itself, and can add the others. */
static bool succeeds_only_voter(const struct replica *replica, const struct membership *logged)
{
    for (size_t i = 0; i < logged->count && membership_votes(logged) == 1; i++)
        if (logged->list[i].vote == MEMBER_VOTES)
            return members_names(&logged->list[i], store_identity(replica->store)) &&
                   !membership_find(&replica->ensemble.roster->given, logged->list[i].id);
    return false;
}

bool adopt_keeps_voters(const struct replica *replica)
{
    struct membership *given = &replica->ensemble.roster->given, logged = {0};
    size_t common = 0;
    read_logged(replica, &logged);
    for (size_t i = 0; i < logged.count; i++) {
        if (membership_find(given, logged.list[i].id))
            common++;
        else if (logged.list[i].vote == MEMBER_VOTES)
            return false;
    }
    return common == given->count;
}

bool adopt_keeps_majority(const struct replica *replica)
{
    struct membership logged;
    return read_logged(replica, &logged) && (adopt_keeps_voters(replica) || succeeds_only_voter(replica, &logged));
}

void adopt_overriding_list(const struct replica *replica, struct membership *members)
{
    struct membership *given = &replica->ensemble.roster->given;
    if (!read_logged(replica, members) || succeeds_only_voter(replica, members)) {
        *members = *given;
        for (size_t i = LIMIT_REPLICAS; i < members->count; i++)
            members->list[i].vote = MEMBER_OBSERVES;
        return;
    }
    for (size_t i = 0; i < members->count; i++) {
        struct listed *listed = &members->list[i];
        const struct listed *moved = membership_find(given, listed->id);
        *listed = (struct listed){
            .id = listed->id, .vote = listed->vote, .place = (moved ? moved : listed)->place, .any = true};
    }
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
        return self && (replica->ensemble.roster->adoption != ADOPTS_NOTHING || alone) ? &self->place : NULL;
    }
    const struct member *member = peers_find(replica, listed->id);
    const bool asks = member && member->greeted && member->said.adopts && members_names(listed, member->identity);
    return asks ? &member->said.place : NULL;
}

/* Takes back one move to a port that another member has. Returns false if there is no such move. */
static bool cancel_clashing_move(struct membership *wanted, struct membership *logged)
{
    for (size_t i = 0; i < wanted->count; i++) {
        if (!has_place(logged, &wanted->list[i]) && members_clash(wanted, &wanted->list[i])) {
            wanted->list[i] = logged->list[i];
            return true;
        }
    }
    return false;
}

/* The moves are judged together, because members may have swapped their addresses. */
static bool log_moves(struct replica *replica, struct membership *logged)
{
    struct membership wanted = *logged;
    for (size_t i = 0; i < wanted.count; i++) {
        const struct member_place *place = asked_place(replica, &logged->list[i], logged->count == 1);
        if (place)
            wanted.list[i].place = *place;
    }
    while (cancel_clashing_move(&wanted, logged))
        continue;
    for (size_t i = 0; i < wanted.count; i++)
        if (!has_place(logged, &wanted.list[i]))
            return members_log(replica, &wanted) == ERR_OK;
    return false;
}

/* Founders accept only a peer with their own --ensemble. One of them can move as soon as any list is logged. */
static bool log_founders(struct replica *replica)
{
    struct membership members = replica->ensemble.roster->given;
    members_name_all(replica, &members);
    return replica->ensemble.roster->step == STEP_MEMBER && members_log(replica, &members) == ERR_OK;
}

bool adopt_lead(struct replica *replica)
{
    struct membership members;
    if (!read_logged(replica, &members))
        return replica->ensemble.roster->mover_ticks > 0 && log_founders(replica);
    if (replica->ensemble.roster->overrides) {
        adopt_overriding_list(replica, &members);
        members_name_all(replica, &members);
        return replica->leader.proposed_zxid == 0 && members_log(replica, &members) == ERR_OK;
    }
    if (replica->ensemble.roster->adoption == ADOPTS_LIST && !adopt_is_logged(replica) &&
        adopt_left_out(replica) == 0 && log_given(replica, &members))
        return true;
    return log_moves(replica, &members);
}

/* --- the end of an adoption --- */

/* A member's wish for its own address undoes no request: the list no longer names a removed or replaced member. */
void members_changed_by_request(struct replica *replica)
{
    if (replica->ensemble.roster->adoption == ADOPTS_LIST && replica->serving && !replica->ensemble.roster->overrides) {
        members_adopt_done(replica);
        replica->ensemble.roster->adoption = ADOPTS_NOTHING;
    }
}
