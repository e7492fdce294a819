/* Ends an adoption (--adopt) that has taken effect, and warns of an --ensemble that has not. */
#include "replica/runtime/ensemble/roster_internal.h"
#include "replica/runtime/leader/members_internal.h"
#include "replica/runtime/loop/pipeline.h"

enum { DONE_TICKS = 2000 / TICK_MS }; /* A leader has had the time to log what it can. */

/* A leader's first entry logs the list. Once the state has an entry of this term, its list is therefore the valid
 * one. */
static void end_override(struct replica *replica)
{
    if (state_zxid(replica->state) >> 32 != zab_epoch(replica->ensemble.zab) ||
        !zab_list_settled(replica->ensemble.zab) || pipeline_lags(replica) ||
        (replica_leads(replica) && adopt_is_copy(replica)))
        return;
    replica->ensemble.roster->overrides = false;
    members_loaded(replica);
}

static void warn_of_own_address(struct replica *replica)
{
    struct roster *roster = replica->ensemble.roster;
    struct membership members;
    uint64_t zxid;
    if (members_logged(replica, &zxid).len == 0 || zxid == roster->warned_zxid || pipeline_lags(replica))
        return;
    members_now(replica, &members, &zxid);
    roster->warned_zxid = zxid;
    const struct listed *listed = membership_find(&members, replica->id);
    const struct listed *given = membership_find(&roster->given, replica->id);
    if (members.count > 1 && listed && given && members_names(listed, store_identity(replica->store)) &&
        !member_is_same_place(&listed->place, &given->place))
        report(REPORT_WARN,
               "--ensemble has replica %u at %s:%u:%u, but the ensemble's list has it at %s:%u:%u, and mounts are told "
               "that. If the replica has moved, start it with --adopt",
               replica->id, given->place.host, given->place.peer_port, given->place.client_port, listed->place.host,
               listed->place.peer_port, listed->place.client_port);
}

/* warn_of_own_address covers this replica's own entry. */
static bool has_other_addresses(const struct replica *replica, const struct membership *logged)
{
    for (size_t i = 0; i < logged->count; i++) {
        const struct listed *given = membership_find(&replica->ensemble.roster->given, logged->list[i].id);
        if (given && given->id != replica->id && !member_is_same_place(&given->place, &logged->list[i].place))
            return true;
    }
    return false;
}

static void warn_of_ignored_list(struct replica *replica)
{
    struct roster *roster = replica->ensemble.roster;
    struct membership logged;
    uint64_t zxid;
    if (roster->list_check == CHECK_NOTHING || pipeline_lags(replica) || !members_now(replica, &logged, &zxid))
        return;
    if (!adopt_keeps_voters(replica) ||
        (roster->list_check == CHECK_ADDRESSES && has_other_addresses(replica, &logged)))
        report(REPORT_WARN, "--ensemble differs from the recorded members, and is ignored. pactctl status shows the "
                            "members; pactctl member and pactctl host move change them");
    roster->list_check = CHECK_NOTHING;
}

/* While no member has a logged list, --ensemble counts by itself. A state that lags may have an address
 * from before a later move. */
static bool is_adopted(const struct replica *replica)
{
    uint64_t zxid;
    if (pipeline_lags(replica))
        return false;
    if (members_logged(replica, &zxid).len > 0)
        return adopt_is_logged(replica);
    return replica->ensemble.roster->received_zxid == 0;
}

/* A whole list must not act at a later start, when it may be outdated. An address stays wanted until it is logged. */
static void tend_adoption(struct replica *replica)
{
    struct roster *roster = replica->ensemble.roster;
    if (is_adopted(replica)) {
        roster->adoption = ADOPTS_NOTHING;
        members_adopt_done(replica);
    } else if (roster->adoption == ADOPTS_LIST && ++roster->served_ticks == DONE_TICKS) {
        members_adopt_done(replica);
        report(REPORT_WARN,
               "--adopt: the members are not yet those of --ensemble. That needs a leader with --adopt, and "
               "no running member outside the list (see pactctl member remove)");
    }
}

void adopt_tick(struct replica *replica)
{
    struct roster *roster = replica->ensemble.roster;
    if (!replica->serving)
        return;
    if (roster->overrides)
        end_override(replica);
    if (roster->adoption == ADOPTS_NOTHING) {
        warn_of_own_address(replica);
        warn_of_ignored_list(replica);
    } else if (!roster->overrides) {
        tend_adoption(replica);
    }
}
